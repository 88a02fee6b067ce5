package partitions

import "github.com/troupe/troupe/wal/objects"

// ObjectStore is a node's object storage, such as *objects.Bound.
type ObjectStore interface {
	objects.Store
	// Verified reports whether the node has found the cluster's marker in it. Until then, no local file is dropped.
	Verified() bool
}
