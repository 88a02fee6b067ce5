// Package objectstore is a node's access to the store of tiered storage. It makes sure that the store is the cluster's before anything
// uses it, and keeps checking that it works.
//
// check.go reads the cluster's marker, or proposes one. claims.go finds out whether a restored cluster and its original protect each
// other's objects, read_only.go keeps a rehearsal from writing, and replace.go makes another store the cluster's.
package objectstore
