package importer

import (
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/wal/record"
)

// hasHole reports whether a log has lost records between an offset and the end of its next batch.
func hasHole(b record.Batch, from int64) bool {
	return b.BaseOffset() > from || !b.Control() && b.Count() <= b.LastOffsetDelta()
}

// chunkBytes is the size of the batches that a partition appends at once.
const chunkBytes = 1 << 20

// chunk holds batches to write to a partition at once: first where they belong, then the batches.
type chunk struct {
	at, end int64 // their offsets
	records []byte
}

// chunks are the next batches of a partition, in order.
type chunks struct {
	all  []chunk
	next int64 // the offset after them
	size int   // of what is about to be added, a hint
	// firstEpoch and lastEpoch are the leader epochs of the first and the last batch fetched.
	firstEpoch, lastEpoch int32
	holeEnd               int64 // the offset after the last hole in the source's offsets, or 0
	newest                int64 // the greatest timestamp
	// memory may be nil.
	memory record.Memory
}

// addFetched adds the batches of a fetch. Gaps take the place of offsets that have no visible record, and of those that the source
// has deleted.
func (c *chunks) addFetched(r *kmsg.FetchResponseTopicPartition) error {
	first, end := c.next, c.next
	c.size = len(r.RecordBatches)
	err := kafkaclient.EachBatch(r, func(b record.Batch, visible bool) (err error) {
		if b.LastOffset() < c.next {
			return nil
		}
		if b.BaseOffset() < c.next && b.Count() > 0 { // a failback may end a copy among the unused offsets of its source
			return diverged("the source has a batch with the offsets %d to %d, and the copy ends within it, at %d", b.BaseOffset(),
				b.LastOffset(), c.next)
		}
		if c.lastEpoch = b.LeaderEpoch(); end == first {
			c.firstEpoch = c.lastEpoch
		}
		if hasHole(b, end) {
			c.holeEnd = b.LastOffset() + 1
		}
		end, c.newest = b.LastOffset()+1, max(c.newest, b.MaxTimestamp())
		if !visible {
			return nil
		}
		b.RemoveProducer()
		if b.BaseOffset() < r.LogStartOffset {
			if b, err = without(b, r.LogStartOffset, c.memory); err != nil {
				return err
			}
		}
		c.fillTo(b.BaseOffset())
		c.add(b)
		return nil
	})
	if err == nil {
		c.fillTo(end)
	}
	return err
}

// without returns a batch without the records before an offset.
func without(b record.Batch, before int64, m record.Memory) (record.Batch, error) {
	f := record.Filter{Memory: m}
	defer f.Release()
	if err := f.Select(b, func(e record.Entry) bool { return e.Offset >= before }); err != nil {
		return nil, err
	}
	cut, err := f.AppendTo(nil, 0)
	return record.Batch(cut), err
}

// fillTo adds batches without records, up to an offset.
func (c *chunks) fillTo(offset int64) {
	for c.next < offset {
		c.add(record.Gap(int32(min(offset-c.next, math.MaxInt32))))
	}
}

func (c *chunks) add(b record.Batch) {
	offsets := int64(b.LastOffsetDelta()) + 1
	last := len(c.all) - 1
	if last < 0 || len(c.all[last].records)+len(b) > chunkBytes || c.next+offsets-c.all[last].at > math.MaxInt32 {
		room := make([]byte, 0, max(min(c.size, chunkBytes), len(b))+4*record.HeaderSize)
		c.all = append(c.all, chunk{at: c.next, end: c.next, records: append(room, record.Position(c.next)...)})
		last++
	}
	c.next += offsets
	c.all[last].records, c.all[last].end = append(c.all[last].records, b...), c.next
}
