// Package kinds lists the kinds of state that a cluster has, and says for each way of copying whether it is carried, or why not. The
// manual's table (docs/reference/copies.md) is generated from it, and commands quote it for what they leave behind.
//
// How a link or an import reads, compares, writes and deletes a kind is in gateway/mirror/importer/carriers.go.
//
// testdata/rows.txt assigns each topic config, group config, metadata record and coordinator record to a kind. A test fails until a new
// one is there, and another one until a kind that links carry has a carrier.
package kinds
