// Package clusterview shows commands the nodes and partitions of a cluster. It fetches a View, resolves arguments such as TOPIC:PARTITION,
// and waits with a line of progress until the cluster has carried out a change.
package clusterview
