package keyindex

import (
	"fmt"
	"math"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// readBytes is how much of the log is read at a time.
const readBytes = 1 << 20

// Log is the part of a msg.View that Load needs.
type Log interface {
	Read(msg.ReadRequest) (msg.ReadResult, error)
}

// Load adds the committed records from an offset on, and returns the offset at which to continue. It stops at end, which must be the
// log's last stable offset, or after about maxBytes. All calls for an index must read the same immutable log: between two of them,
// compaction could otherwise remove the tombstone of a key that is loaded already.
//
// Only the node's limit applies, so that a partition beyond its own can still delete keys.
func (x *Index) Load(log Log, from, end int64, maxBytes int) (next int64, err error) {
	var filter record.Filter
	for from < end && maxBytes > 0 {
		got, err := log.Read(msg.ReadRequest{Offset: from, MaxBytes: readBytes, AtLeastOne: true, Isolation: msg.ReadCommitted})
		if err != nil {
			return from, err
		}
		next, err := x.loadBatches(&got, from, &filter)
		got.Release()
		if err != nil {
			return from, err
		}
		if next == from { // compaction has left nothing from here on
			return end, nil
		}
		from, maxBytes = next, maxBytes-got.Bytes
	}
	return from, nil
}

func (x *Index) loadBatches(got *msg.ReadResult, from int64, filter *record.Filter) (next int64, err error) {
	var full error
	add := func(e record.Entry) bool {
		switch {
		case e.Key == nil || e.Offset < from || full != nil:
		case e.Tombstone:
			x.set(msg.HashKey(e.Key), msg.Absent)
		default:
			full = x.put(msg.HashKey(e.Key), e.Offset, math.MaxInt64, x.node.MaxKeys+x.node.MaxKeys/2)
		}
		return false
	}
	next, aborted := from, msg.NewAbortedFilter(got.Aborted)
	for _, rest := range got.Chunks {
		for len(rest) > 0 && full == nil {
			var b record.Batch
			if b, rest, err = record.Next(rest); err == nil && !aborted.Skip(b) && b.Count() > 0 {
				err = filter.Select(b, add)
			}
			if err != nil {
				return next, fmt.Errorf("reading the keys at offset %d: %w", next, err)
			}
			next = max(next, b.LastOffset()+1)
		}
	}
	return next, full
}
