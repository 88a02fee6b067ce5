package keyindex

import (
	"fmt"
	"math"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// readBytes is how much of the log is read at a time.
const readBytes = 1 << 20

// Load adds the committed records from an offset on, and returns the offset at which to continue. It stops at end, which must be the
// log's last stable offset, or after about maxBytes. All calls for an index must read the same immutable log: between two of them,
// compaction could otherwise remove the tombstone of a key that is loaded already.
//
// Only the node's limit applies, so that a partition beyond its own can still delete keys. m may be nil.
func (x *Index) Load(log msg.ReadableLog, from, end int64, maxBytes int, m record.Memory) (next int64, err error) {
	l := &loader{index: x, filter: record.Filter{Memory: m}}
	defer l.filter.Release()
	for ; from < end && maxBytes > 0 && err == nil; maxBytes -= readBytes {
		from, err = l.load(log, from)
	}
	return from, err
}

// groupSize is the number of keys whose cache misses overlap.
const groupSize = 128

// loader adds keys to an index in groups.
type loader struct {
	index  *Index
	filter record.Filter
	group  []keyAt
	// touched has no meaning (table.touch).
	touched uint32
	// full is set once a key has exceeded the node's limit.
	full error
}

// keyAt is a record's key and offset, which is msg.Absent for a tombstone.
type keyAt struct {
	key    msg.KeyHash
	offset int64
}

func (l *loader) load(log msg.ReadableLog, from int64) (next int64, err error) {
	add := func(e record.Entry) bool {
		if e.Key == nil || e.Offset < from {
			return false
		}
		if e.Tombstone {
			e.Offset = msg.Absent
		}
		if l.group = append(l.group, keyAt{msg.HashKey(e.Key), e.Offset}); len(l.group) == groupSize {
			l.flush()
		}
		return false
	}
	next = from
	for run, err := range (msg.Walk{Offset: from, MaxBytes: readBytes, Isolation: msg.ReadCommitted}).Runs(log) {
		if err == nil && len(run.Bytes) > 0 && l.full == nil {
			err = l.filter.Select(run.Bytes, add)
		}
		if err != nil {
			return from, fmt.Errorf("reading the keys at offset %d: %w", next, err)
		}
		next = run.Next
	}
	l.flush()
	return next, l.full
}

// flush adds the group to the index. In a large one nearly every key is a cache miss, and the processor overlaps those of the first loop.
func (l *loader) flush() {
	x := l.index
	for i := range l.group {
		l.touched += x.shard(l.group[i].key).touch(l.group[i].key)
	}
	for _, k := range l.group {
		switch {
		case l.full != nil:
		case k.offset == msg.Absent:
			x.set(k.key, msg.Absent)
		default:
			l.full = x.put(k.key, k.offset, math.MaxInt64, x.node.MaxKeys+x.node.MaxKeys/2)
		}
	}
	l.group = l.group[:0]
}
