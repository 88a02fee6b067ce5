// Package bootstrap decides how a node becomes a member of a cluster, and what the identity of its data directory allows. It has no files
// and no sockets: cmd/node/datadir reads and writes the identity, cmd/node/joining sends the requests, and cmd/node passes the answers
// to this package.
//
//	Identity    whose a data directory is, and to which cluster it belongs
//	Search      what an empty node does next: found a cluster with its seeds, join theirs, or wait
//	Standing    what another node's answer means for a member: current, decommissioned, replaced, left behind
//
// A cluster is founded once. Each rule here preserves that for seeds that are wiped, cut off, or started with different lists of seeds.
// It also holds for names with several addresses (seeds.go), provided that they are complete or include a member.
package bootstrap
