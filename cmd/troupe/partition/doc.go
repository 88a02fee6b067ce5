// Package partition is `troupe partition`: it describes leaders and replicas, elects leaders, and recovers partitions that have lost their
// majority.
package partition
