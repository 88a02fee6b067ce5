// Package joining is both sides of the requests that nodes send without a link: which cluster a seed belongs to, joining that
// cluster, and the report of a node's address. coordinator/bootstrap defines them and decides what their responses mean, and
// cmd/node acts on that.
//
// Addresses are recorded only from nodes that may belong to the same cluster, and were not decommissioned.
package joining
