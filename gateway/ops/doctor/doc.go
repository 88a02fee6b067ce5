// Package doctor checks a cluster against the production checklist, and writes the archive for a bug report.
//
// A node describes itself (report.go, *_linux.go, recent_log.go). A client requests that from each node (examine.go), and then
// judges it (findings.go, checks_*.go) or archives it (bundle.go). Reports travel in a tagged field of Kafka's DescribeConfigs, since
// only the Kafka listeners are advertised, and since that needs neither a controller nor links between the nodes.
//
// The faults of the running cluster are not judged here: the reports have them from gateway/ops/clusterhealth. The checks add what is
// risky in a cluster that works.
//
// Whatever can't be examined is a finding, never an error. Nothing here may contain records or secrets.
package doctor
