// Package cluster is `troupe cluster`: it shows and checks a cluster, changes its configs, drains and removes nodes, and moves replicas.
// The view of the cluster that it shares with other commands is in clusterview.
package cluster
