package search

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/reading"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/wal/record"
)

const (
	// fetchBytes is the size of a fetch. Without a filter it is not more than a lane has room for.
	fetchBytes = 1 << 20
	// windowBytes is about how much is read backwards at once. It is less than a fetch, which usually suffices then.
	windowBytes = 800 << 10
	// firstStep is how many offsets are read backwards at first, since the records may be large.
	firstStep = 100
)

// chunk is what a lane has searched since its last chunk.
type chunk struct {
	lane int
	hits []Hit
	// leftOut has the records that the filter could not judge, and deleted the offsets that were gone when the lane reached them.
	leftOut LeftOut
	deleted int64
	// next is where to go on: behind a record or, with the newest first, before it.
	next int64
	// at is the time that the search has reached at next. shuffled is set if the records were not in the order of time.
	at       int64
	shuffled bool
	// total is how many offsets there are to search in all. Only the first chunk has it, and end, the next offset of the partition.
	total, end int64
	// uncommitted is how many offsets follow end, from the start of an open transaction on.
	uncommitted int64
	first       bool
	done        bool
	err         error
}

// lane searches a partition, on a goroutine of its own.
type lane struct {
	*search
	index     int
	partition int32
	// more has a token when the records of the last chunk were passed on.
	more chan struct{}
}

// run searches with a reservation of its own, which is empty whenever the lane waits for the search.
func (l *lane) run(ctx context.Context) {
	reserved := l.limits.memory.For(l.Client.Principal)
	defer reserved.Release()
	ctx = budget.NewContext(ctx, &reserved)
	if err := l.scan(ctx); err != nil && ctx.Err() == nil {
		l.send(ctx, &chunk{next: -1, done: true, err: err})
	}
}

// scan searches the partition. A record or a schema that breaks a decoder must not end the node, as a panic on this goroutine would.
func (l *lane) scan(ctx context.Context) (err error) {
	defer func() {
		if reason := recover(); reason != nil {
			err = fmt.Errorf("searching partition %d: %v", l.partition, reason)
		}
	}()
	if l.Newest {
		return l.backwards(ctx)
	}
	return l.forwards(ctx)
}

// send passes on a chunk, and waits until its records are needed. It returns false if the search has ended.
func (l *lane) send(ctx context.Context, c *chunk) bool {
	c.lane = l.index
	select {
	case l.chunks <- c:
	case <-ctx.Done():
		return false
	}
	if len(c.hits) == 0 || c.done {
		return true
	}
	select {
	case <-l.more:
		return true
	case <-ctx.Done():
		return false
	}
}

// backwards searches from the end, or from the lane's position.
func (l *lane) backwards(ctx context.Context) error {
	status, err := l.fetch(ctx, &model.FetchRequest{Start: model.Start{From: model.FromLatest}, MaxRecords: -1}, nil)
	if err != nil {
		return err
	}
	to, from := status.End, status.LogStart
	if at := positionOf(l.Positions, l.index); at >= 0 {
		to = min(to, at)
	}
	first := &chunk{first: true, next: to, end: status.End, uncommitted: max(0, status.HighWatermark-status.End)}
	if since := positionOf(l.Since, l.index); since >= 0 {
		first.deleted, from = max(0, from-since), max(from, since)
	} else {
		first.deleted = max(0, from-to) // the least: an earlier search's start is not known
	}
	first.total, first.done = max(0, to-from), to <= from
	if !l.send(ctx, first) {
		return nil
	}
	step := int64(firstStep)
	if l.Filter.All() {
		step = min(step, int64(l.Limit))
	}
	for to > from {
		w := l.newWindow(max(from, to-step), to)
		start := w.from
		w.from = from // batches are read as a whole, so records before the window count, too
		for at := start; at < to; {
			next, logStart, err := l.fill(ctx, w, at)
			if err != nil {
				return err
			}
			if logStart > 0 {
				w.deleted += max(0, start-from)
			}
			at, from = next, max(from, logStart)
		}
		c := &chunk{next: start, at: w.at, shuffled: w.shuffled, deleted: w.deleted}
		if w.seen > 0 {
			c.next = min(start, w.first)
		}
		if w.full {
			c.next, c.at = w.kept[0].Offset, w.kept[0].Timestamp
		}
		c.hits, c.leftOut = w.hits()
		to, c.done = c.next, c.next <= from
		if !l.send(ctx, c) {
			return nil
		}
		step = l.nextStep(step, w)
	}
	return nil
}

func (l *lane) newWindow(from, to int64) *window {
	return &window{filter: l.Filter, partition: l.partition, from: from, to: to, limit: l.Limit, newest: l.Newest,
		keep: l.Keep, room: l.room, notBefore: l.Start.Time, until: l.Until}
}

// fill adds the records of one fetch to a window, and returns the offset after them, which is after at. logStart is set if the records
// at that offset were deleted meanwhile.
func (l *lane) fill(ctx context.Context, w *window, at int64) (next, logStart int64, _ error) {
	add := func(r *record.Record) bool { return w.add(ctx, r) }
	status, err := l.fetch(ctx, &model.FetchRequest{Start: model.Start{Offset: &at}}, add)
	switch {
	case errors.Is(err, kerr.OffsetOutOfRange) && status.LogStart > at:
		w.deleted += min(status.LogStart, w.to) - at
		return status.LogStart, status.LogStart, nil
	case err == nil && status.End <= at: // the log has become shorter
		w.deleted += w.to - at
		return w.to, 0, nil
	}
	return status.Next, 0, cmp.Or(err, w.err)
}

// nextStep returns how many offsets the next window has, so that it takes about windowBytes, or what there is room for.
func (l *lane) nextStep(step int64, w *window) int64 {
	if w.bytes == 0 {
		return 4 * step
	}
	return max(1, min(8*step, int64(w.seen)*int64(min(windowBytes, l.fetchSize()))/int64(w.bytes)))
}

// fetchSize returns how much to fetch at once. Without a filter, all of it has to be kept.
func (l *lane) fetchSize() int {
	if l.Filter.All() {
		return min(fetchBytes, l.room)
	}
	return fetchBytes
}

// forwards searches up to the end that the partition has at the beginning.
func (l *lane) forwards(ctx context.Context) error {
	start := l.Start
	if at := positionOf(l.Positions, l.index); at >= 0 {
		start = model.Start{Offset: &at}
	}
	status, err := l.fetch(ctx, &model.FetchRequest{Start: start, MaxRecords: -1}, nil)
	if errors.Is(err, kerr.OffsetOutOfRange) {
		wanted := start.Offset
		status, err = l.fetch(ctx, &model.FetchRequest{Start: model.Start{From: model.FromEarliest}, MaxRecords: -1}, nil)
		if wanted != nil && *wanted > status.Offset {
			status.Offset = status.End // it lies behind the end
		}
	}
	if err != nil {
		return err
	}
	at, end := status.Offset, status.End
	first := &chunk{first: true, next: at, total: max(0, end-at), end: end, done: at >= end, uncommitted: max(0, status.HighWatermark-end)}
	if start.Offset != nil {
		first.deleted = max(0, at-*start.Offset)
	}
	if !l.send(ctx, first) {
		return nil
	}
	for at < end {
		w := l.newWindow(at, end)
		next, _, err := l.fill(ctx, w, at)
		if err != nil {
			return err
		}
		next = min(next, end)
		if w.full {
			next = w.last + 1
		}
		c := &chunk{next: next, at: w.at, shuffled: w.shuffled, done: next >= end, deleted: w.deleted}
		c.hits, c.leftOut = w.hits()
		if at = next; !l.send(ctx, c) {
			return nil
		}
	}
	return nil
}

// fetch reads from the partition when it is the lane's turn.
func (l *lane) fetch(ctx context.Context, q *model.FetchRequest, visit func(*record.Record) bool) (model.FetchStatus, error) {
	q.Isolation, q.TopicID = model.IsolationCommitted, l.TopicID
	if q.MaxRecords == 0 {
		q.MaxBytes, q.MaxRecords = l.fetchSize(), math.MaxInt32 // only the size counts
	}
	return l.retry(ctx, func() (model.FetchStatus, error) {
		done, err := l.limits.turn(ctx, l.Client.Principal, l.reading)
		if err != nil {
			return model.FetchStatus{}, err
		}
		defer done()
		return l.Fetch.step(ctx, l.partition, *q, visit)
	})
}

// retry repeats a fetch while the client has used up its quota, and for a while after other retriable errors.
func (s *search) retry(ctx context.Context, fetch func() (model.FetchStatus, error)) (model.FetchStatus, error) {
	for retries := 0; ; retries++ {
		status, err := fetch()
		action, pause := reading.Judge(err)
		if action == reading.Retry {
			retries = 0
		} else if action != reading.Wait || retries == reading.Retries {
			return status, err
		}
		if !clock.Sleep(ctx, s.Clock, pause) {
			return status, ctx.Err()
		}
	}
}

func positionOf(positions []int64, index int) int64 {
	if index < len(positions) {
		return positions[index]
	}
	return -1
}
