// Package top says who causes the load of a cluster, for `troupe top` and the console.
//
// gather.go requests the report of each node (gateway/broker/activity), sum.go adds them up, and findings.go names the usual mistakes.
// snapshot.go has the result. Callers authorize: it needs Describe on the cluster.
package top
