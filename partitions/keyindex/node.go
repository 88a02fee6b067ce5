package keyindex

import (
	"errors"
	"sync/atomic"
	"time"
)

// BytesPerKey is the most memory that a key takes in a large index, just after its tables have doubled.
const BytesPerKey = 50

// The errors for a key that exceeds a limit.
var (
	ErrPartitionFull = errors.New("its key index is full: delete keys with tombstones, or raise conditional.writes.max.keys")
	ErrNodeFull      = errors.New("the key indexes of its leader's node are full: move leaders to other nodes, or raise " +
		"conditional.writes.max.keys.per.node and --memory")
)

// Node is what the indexes of one node share: a limit, and counters. The zero Node has no limit. It is safe for concurrent use.
type Node struct {
	// MaxKeys is the number of keys from which on appends with new ones are rejected. Loading may exceed it by half, so that two full
	// nodes can take over from a third.
	MaxKeys int64

	keys, conflicts, rejected, lookups, loads, loadTime atomic.Int64
}

// Stats are the counters of a Node.
type Stats struct {
	// Keys is the number of keys that the indexes hold memory for, and MaxKeys its limit.
	Keys, MaxKeys int64
	// Conflicts counts the appends with a condition that did not hold, and Rejected those with a key that exceeded a limit.
	Conflicts, Rejected int64
	Lookups             int64
	// Loads counts the indexes that were rebuilt, and LoadTime is how long that took.
	Loads    int64
	LoadTime time.Duration
}

// Stats returns the counters.
func (n *Node) Stats() Stats {
	return Stats{Keys: n.keys.Load(), MaxKeys: n.MaxKeys, Conflicts: n.conflicts.Load(), Rejected: n.rejected.Load(),
		Lookups: n.lookups.Load(), Loads: n.loads.Load(), LoadTime: time.Duration(n.loadTime.Load())}
}

// CountConflict counts an append with a condition that does not hold.
func (n *Node) CountConflict() { n.conflicts.Add(1) }

// CountLookup counts a lookup.
func (n *Node) CountLookup() { n.lookups.Add(1) }

// CountLoad counts an index that was rebuilt.
func (n *Node) CountLoad(took time.Duration) {
	n.loads.Add(1)
	n.loadTime.Add(int64(took))
}

// take counts one more key, unless that exceeds limit.
func (n *Node) take(limit int64) bool {
	if n.keys.Add(1) > limit && n.MaxKeys > 0 {
		n.keys.Add(-1)
		return false
	}
	return true
}
