package importer

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/wal/record"
)

// cursor reads the committed records of a log in order.
type cursor struct {
	log  partitionLog
	from int64 // the first offset to decode
	// start is the log start as last seen, and next the offset after the fetched batches.
	start, next int64
	// caughtUp is set if the last fetch has reached the last stable offset.
	caughtUp bool
	// hole is the first offset from which the log has lost records, or never.
	hole int64
	// aborted counts the records of aborted transactions that were fetched.
	aborted int64

	batches []record.Batch // fetched, and not decoded yet
	records []summary
	// memory is only held while a batch is decoded: a fetch from this node may wait for the same budget.
	memory Memory
	// decoded, if set, gets each whole record, before peek returns its summary.
	decoded func(*record.Record)
}

// never is beyond every offset. As the end for peek, it stands for wherever the log ends when the cursor gets there.
const never = math.MaxInt64

func newCursor(log partitionLog, from int64, m Memory) *cursor {
	return &cursor{log: log, from: from, next: from, hole: never, memory: m}
}

// shortLog is the error for a log that ends before the offset that it should reach.
type shortLog struct{ end, want int64 }

func (s *shortLog) Error() string {
	return fmt.Sprintf("the log ends at offset %d, want at least %d", s.end, s.want)
}

// peek returns the next record, or nil if there is none before end.
func (c *cursor) peek(ctx context.Context, end int64) (*summary, error) {
	for len(c.records) == 0 {
		var err error
		switch {
		case len(c.batches) > 0:
			err = c.decode(ctx)
		case c.next >= end || end == never && c.caughtUp:
			return nil, nil
		default:
			err = c.fetch(ctx, end)
		}
		if err != nil {
			return nil, err
		}
	}
	if c.records[0].offset >= end {
		return nil, nil
	}
	return &c.records[0], nil
}

// skip moves past the record that peek has returned.
func (c *cursor) skip() { c.records = c.records[1:] }

// drain visits the remaining records until visit returns false, or the cursor has caught up with the log.
func (c *cursor) drain(ctx context.Context, visit func(*summary) bool) error {
	c.caughtUp = false
	for {
		r, err := c.peek(ctx, never)
		if r == nil || !visit(r) {
			return err
		}
		c.skip()
	}
}

// findHole reports whether the log has lost records between the cursor and end.
func (c *cursor) findHole(ctx context.Context, end int64) (bool, error) {
	for c.hole == never && c.next < end && (end != never || !c.caughtUp) {
		if err := c.fetch(ctx, end); err != nil {
			return false, err
		}
	}
	return c.hole < end, nil
}

// A batch with more than leastSummaries records is decoded in up to decodePasses parts, so that their summaries take about as much
// memory as the batch does.
const leastSummaries, decodePasses = 4096, 16

// decode summarizes the next records of the first batch.
func (c *cursor) decode(ctx context.Context) error {
	var reserve record.Reserve
	if m := c.memory.begin(ctx); m != nil {
		defer m.Release()
		reserve = m.Reserve
	}
	b, from := c.batches[0], max(c.from, c.start)
	for r, err := range b.RecordsIf(reserve, func(offset int64, _ int) bool { return offset >= from }) {
		if err != nil {
			return fmt.Errorf("reading the batch at offset %d: %w", b.BaseOffset(), err)
		}
		if len(c.records) > max(leastSummaries, int(b.Count())/decodePasses) {
			c.from = r.Offset
			return nil
		}
		if c.decoded != nil {
			c.decoded(&r)
		}
		c.records = append(c.records, summarize(&r))
	}
	c.batches = c.batches[1:]
	return nil
}

// fetch replaces the batches by the next ones.
func (c *cursor) fetch(ctx context.Context, end int64) error {
	c.batches = nil
	r, err := c.log.fetch(ctx, c.next)
	if errors.Is(err, kerr.OffsetOutOfRange) {
		return c.relocate(ctx, end)
	}
	if err != nil {
		return err
	}
	before := c.next
	err = kafkaclient.EachBatch(r, func(b record.Batch, visible bool) error {
		if b.LastOffset() < c.next {
			return nil
		}
		if hasHole(b, c.next) {
			c.hole = min(c.hole, c.next)
		}
		if c.next = b.LastOffset() + 1; visible {
			c.batches = append(c.batches, b)
		} else if !b.Control() {
			c.aborted += int64(b.Count())
		}
		return nil
	})
	c.start, c.caughtUp = r.LogStartOffset, c.next >= r.LastStableOffset
	if err == nil && c.next == before && (end != never || !c.caughtUp) {
		return c.relocate(ctx, end)
	}
	return err
}

// relocate finds out why a fetch has brought nothing, and skips records that retention has deleted.
func (c *cursor) relocate(ctx context.Context, end int64) error {
	start, last, err := c.log.bounds(ctx)
	if end == never {
		end = c.next
	}
	switch {
	case err != nil:
		return err
	case last < end:
		return &shortLog{last, end}
	case start <= c.next:
		return fmt.Errorf("got no committed records at offset %d, though the log ends at %d", c.next, last)
	}
	c.start, c.next, c.hole = start, start, min(c.hole, c.next)
	return nil
}

// has moves to an offset ahead, and reports whether the log has a record there.
func (c *cursor) has(ctx context.Context, offset int64) (bool, error) {
	r, err := c.first(ctx, offset, offset+1)
	return r != nil, err
}

// first moves to an offset ahead, and returns the first record from there on, or nil if there is none before end.
func (c *cursor) first(ctx context.Context, from, end int64) (*summary, error) {
	c.from, c.next = max(c.from, from), max(c.next, from)
	for {
		r, err := c.peek(ctx, end)
		if r == nil || r.offset >= from {
			return r, err
		}
		c.skip()
	}
}
