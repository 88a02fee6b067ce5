package keyindex

import (
	"slices"

	"github.com/troupe/troupe/actors/msg"
)

// shardCount divides an index, so that growing it and removing expired keys take milliseconds at a time.
const shardCount = 64

// Index is the key index of one partition. It is not safe for concurrent use.
type Index struct {
	node   *Node
	shards [shardCount]table
	// count is the number of entries, and peak the highest count so far. The node counts peak, since tables don't shrink.
	count, peak int64
	// start is the log start. Entries before it have expired. They may remain in the unswept shards from nextSweep on.
	start              int64
	unswept, nextSweep int
	// lastTombstone is the offset of the latest tombstone that Apply has seen, or -1.
	lastTombstone int64
}

// New returns an empty index for a log that begins at start. It must be released.
func New(node *Node, start int64) *Index { return &Index{node: node, start: start, lastTombstone: -1} }

// Release returns the index's share of its node's limit. It may be called again.
func (x *Index) Release() {
	x.node.keys.Add(-x.peak)
	*x = Index{node: x.node}
}

func (x *Index) shard(key msg.KeyHash) *table { return &x.shards[key[0]%shardCount] }

// Len returns the number of keys, including expired ones that are not removed yet.
func (x *Index) Len() int64 { return x.count }

// Expire makes the keys absent whose latest records lie before a log start.
func (x *Index) Expire(start int64) {
	if start > x.start {
		x.start, x.unswept = start, shardCount
	}
}

// Find returns the offset of a key's latest record, or msg.Absent. The result is final once the record at dependsOn is committed.
func (x *Index) Find(key msg.KeyHash) (offset, dependsOn int64) {
	if at := x.shard(key).get(key); at >= x.start {
		return at, at
	}
	return msg.Absent, x.lastTombstone
}

// Apply adds the records of an append whose first offset is base: all of them or none. It adds none if it returns a condition on a key
// that does not hold, with that key, or an error for a key that exceeds maxKeys or the node's limit.
func (x *Index) Apply(c *msg.Conditions, base, maxKeys int64) (failed *msg.Condition, key msg.KeyHash, err error) {
	var few [16]int64
	before, required, lastTombstone := few[:0], c.Required, x.lastTombstone
	for _, r := range c.Keys {
		current, _ := x.Find(r.Key)
		for ; len(required) > 0 && required[0].Record <= r.Record && failed == nil; required = required[1:] {
			if required[0].OnKey && required[0].Offset != current {
				failed = &required[0]
			}
		}
		switch offset := base + int64(r.Record); {
		case failed != nil:
		case r.Tombstone:
			x.set(r.Key, msg.Absent)
			lastTombstone = offset
		default:
			err = x.put(r.Key, offset, maxKeys, x.node.MaxKeys)
		}
		if failed != nil || err != nil {
			for i, offset := range slices.Backward(before) {
				x.set(c.Keys[i].Key, offset)
			}
			if err != nil {
				x.node.rejected.Add(1)
			}
			return failed, r.Key, err
		}
		before = append(before, current)
	}
	x.lastTombstone = lastTombstone
	return nil, msg.KeyHash{}, nil
}

// put sets the offset of a key, unless it is a new one that exceeds a limit.
func (x *Index) put(key msg.KeyHash, offset, maxKeys, maxNodeKeys int64) error {
	if x.shard(key).get(key) == msg.Absent {
		x.sweep()
		for err := x.makeRoom(maxKeys, maxNodeKeys); err != nil; err = x.makeRoom(maxKeys, maxNodeKeys) {
			if !x.sweep() {
				return err
			}
		}
	}
	x.set(key, offset)
	return nil
}

// makeRoom provides for one more key.
func (x *Index) makeRoom(maxKeys, maxNodeKeys int64) error {
	switch {
	case x.count >= maxKeys:
		return ErrPartitionFull
	case x.count < x.peak:
	case !x.node.take(maxNodeKeys):
		return ErrNodeFull
	default:
		x.peak++
	}
	return nil
}

// set sets the offset of a key, which may be msg.Absent, without a look at the limits.
func (x *Index) set(key msg.KeyHash, offset int64) {
	shard := x.shard(key)
	before := shard.count
	shard.set(key, offset)
	x.count += int64(shard.count - before)
}

// sweep removes the expired keys of one shard. It returns false if no shard can have any.
func (x *Index) sweep() bool {
	if x.unswept == 0 {
		return false
	}
	shard := &x.shards[x.nextSweep]
	x.unswept, x.nextSweep = x.unswept-1, (x.nextSweep+1)%shardCount
	before := shard.count
	shard.removeBefore(x.start)
	x.count += int64(shard.count - before)
	return true
}
