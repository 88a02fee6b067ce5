// Package remote is the part of a partition's log that is in object storage: its formats, and the code that reads them.
//
//	manifest ──▶ page ──▶ object: | frame frame | frame frame | footer |
//	    │        page ──▶ ...     |-- a block --|
//	    └──▶ the newest objects
//
// An object holds the record frames of a range of offsets (object.go). A manifest lists a partition's objects, the older ones in pages that
// later manifests share (manifest.go). All three are immutable, and have a key that is never used again (key.go). Each contains its own key
// and checksums, so nothing that a store returns is trusted.
//
// Consumers read blocks (read.go) and search by time (search.go) through the node's one cache (cache.go). They never block: they get a
// Miss, while a job loads what they need (cache_load.go). Jobs block only in the store, so the simulator can run them.
//
// verify.go finds what the store has lost, salvage.go what remains of an object, and rebuild.go the objects of a lost manifest.
//
// The package must not decide what is uploaded, committed or deleted.
package remote
