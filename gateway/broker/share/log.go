package share

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/queue"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/wal/record"
)

const (
	// windowBytes is how much of a log is read at a time. A partition caches keptWindows of these.
	windowBytes = 256 << 10
	keptWindows = 6
	// stepBytes is how much one request has read ahead, before others get their turn.
	stepBytes = 4 * windowBytes
	// loadWait is how long object storage may keep fetches beyond their wait, before it is reported as the partition's problem.
	loadWait = 4 * time.Second
)

// cache is what a partition keeps of its log.
type cache struct {
	// windows has those used last at the end.
	windows []*window
	excerpt excerpt
}

func (c *cache) size() int {
	n := cap(c.excerpt.Batch)
	for _, w := range c.windows {
		n += w.size
	}
	return n
}

// window has the batches to deliver from one offset to before another.
type window struct {
	from, to int64
	batches  []batch
	size     int
}

type batch struct {
	record.Batch
	// offsets are those of some of its records, if compaction has removed others: all from listedFrom to before listedTo.
	offsets              []int64
	listedFrom, listedTo int64
}

func (b *batch) isWhole() bool { return b.Count() == b.LastOffsetDelta()+1 }

// errLater means that the partition is stirred when there may be memory, its log may be readable, or a transaction has ended.
var errLater = errors.New("the log can't be read at the moment")

// frameMemory implements msg.FrameMemory, for a frame and the copy of it that a window has.
type frameMemory struct{ budget.Reservation }

func (m *frameMemory) ReserveFrame(bytes int) bool { return m.GrowAtOnce(2 * bytes) }

// windowAt returns the window with an offset of the log.
func (a *actor) windowAt(p *partition, view msg.View, offset int64) (*window, error) {
	for i, w := range slices.Backward(p.cache.windows) {
		if w.from <= offset && offset < w.to {
			p.cache.windows = append(slices.Delete(p.cache.windows, i, i+1), w)
			return w, nil
		}
	}
	if state := view.State(); state.Readable(a.config.Isolation) <= offset && offset < state.HighWatermark {
		return nil, errLater // it was read before the group became read_committed, and its transaction is still open
	}
	memory := &frameMemory{a.o.Memory.For(p.principal)}
	defer memory.Release()
	walk := msg.Walk{Offset: offset, MaxBytes: windowBytes, Isolation: a.config.Isolation, Later: true, Memory: memory,
		RunBytes: windowBytes, Consumed: true, Principal: p.principal.Name}
	w := &window{from: offset, to: offset}
	for run, err := range walk.Runs(view) {
		if errors.Is(err, msg.ErrNotReadable) {
			if miss := msg.MissOf(err); miss != nil && p.isStalledBy(miss, a.now) {
				p.problem, p.unread = err.Error(), false
				a.wake(a.now.Add(10 * tickSpacing)) // not retrySoon, which keeps fetches beyond their wait
				return nil, errLater
			}
			break
		}
		if err != nil {
			return nil, err
		}
		run.Bytes = bytes.Clone(run.Bytes)
		for b := range run.Batches() { // Runs has parsed them
			w.batches = append(w.batches, batch{Batch: b})
		}
		w.to, w.size = run.Next, w.size+len(run.Bytes)
	}
	if w.to == offset {
		if a.retrySoon(p); view.State().Idle {
			a.awaitLog(p, offset)
		}
		return nil, errLater
	}
	if p.problem, p.missedSince = "", (time.Time{}); len(p.cache.windows) == keptWindows {
		p.cache.windows = slices.Delete(p.cache.windows, 0, 1)
	}
	p.cache.windows = append(p.cache.windows, w)
	return w, nil
}

// isStalledBy notes a miss, and reports whether object storage fails, or has delivered nothing for loadWait.
func (p *partition) isStalledBy(miss *msg.Miss, now time.Time) bool {
	if p.missedSince.IsZero() {
		p.missedSince = now
	}
	return miss.Failure != nil || now.Sub(p.missedSince) >= loadWait
}

// after returns the batches that end at or after an offset.
func (w *window) after(offset int64) []batch {
	at, _ := slices.BinarySearchFunc(w.batches, offset, func(b batch, offset int64) int { return cmp.Compare(b.LastOffset(), offset) })
	return w.batches[at:]
}

// batchAt returns the batch that covers an offset, or nil if the log has none to deliver.
func (a *actor) batchAt(p *partition, view msg.View, offset int64) (*batch, error) {
	if state := view.State(); offset < state.LogStart || offset >= state.HighWatermark {
		return nil, nil
	}
	w, err := a.windowAt(p, view, offset)
	if err != nil {
		return nil, err
	}
	if rest := w.after(offset); len(rest) > 0 && rest[0].BaseOffset() <= offset {
		return &rest[0], nil
	}
	return nil, nil
}

// has reports whether a batch has a record at an offset that it covers. If that can't be found out, the client has to.
func (a *actor) has(p *partition, b *batch, offset int64) bool {
	if b.isWhole() {
		return true
	}
	if (offset < b.listedFrom || offset >= b.listedTo) && a.listOffsets(p, b, offset) != nil {
		return true
	}
	_, found := slices.BinarySearch(b.offsets, offset)
	return found
}

// listOffsets notes which records a batch has from an offset on. The list is about as large as the batch, at most, or has leastListed.
func (a *actor) listOffsets(p *partition, b *batch, from int64) error {
	const leastListed, offsetBytes = 4096, 8
	var offsets []int64
	to := b.LastOffset() + 1
	err := a.visit(p, b.Batch, func(e record.Entry) {
		if len(offsets) == max(leastListed, len(b.Batch)/offsetBytes) {
			to = min(to, e.Offset)
		} else if e.Offset >= from {
			offsets = append(offsets, e.Offset)
		}
	})
	if err == nil {
		b.offsets, b.listedFrom, b.listedTo = offsets, from, to
	}
	return err
}

// readAhead adds records to the queue, until it has enough for a demand, or about that many bytes are read.
func (a *actor) readAhead(p *partition, view msg.View, d queue.Demand, enough int) error {
	state := view.State()
	p.queue.Trim(state.LogStart)
	for read := 0; p.queue.Next() < state.Readable(a.config.Isolation) && p.queue.Wants(d) && !p.isCrowded(); {
		if ready := p.queue.Counts().Ready; read >= stepBytes && ready == 0 {
			p.unread = true
			a.stir(p)
			return errLater
		} else if read >= max(min(enough, stepBytes), 1) && ready > 0 {
			break
		}
		size, err := a.addBatch(p, view)
		if read += size; err != nil {
			return err
		}
	}
	return state.CheckEnd(p.queue.Next())
}

// restore reads the records of a loaded state, and reports whether it has all.
func (a *actor) restore(p *partition, view msg.View) bool {
	p.queue.Trim(view.State().LogStart)
	for read := 0; p.queue.Restoring(); {
		size, err := a.addBatch(p, view)
		switch read += size; {
		case errors.Is(err, errLater):
			return false
		case err != nil:
			a.close(p, err)
			return false
		case read >= stepBytes && p.queue.Restoring():
			a.stir(p)
			return false
		}
	}
	return true
}

// addBatch adds the records of the next batch to the queue, and returns its size.
func (a *actor) addBatch(p *partition, view msg.View) (size int, _ error) {
	q := p.queue
	w, err := a.windowAt(p, view, q.Next())
	if err != nil {
		return 0, err
	}
	rest := w.after(q.Next())
	if len(rest) == 0 {
		q.Skip(w.to)
		return windowBytes - min(w.size, windowBytes-1), nil // what it has left out had to be read
	}
	b, room := &rest[0], true
	last := b.LastOffset()
	add := func(offset int64, key queue.Key) { room = room && !p.isCrowded() && q.Add(offset, key, offset == last) }
	if q.NeedsKeys() || !b.isWhole() {
		err = a.visit(p, b.Batch, func(e record.Entry) { add(e.Offset, queue.KeyOf(e.Key)) })
	}
	if errors.Is(err, errLater) || err != nil && !b.isWhole() {
		return 0, err
	} else if err != nil || !q.NeedsKeys() && b.isWhole() { // members fail to decode it, too, which leads to dead letters
		for offset := max(b.BaseOffset(), q.Next()); room && offset <= last; offset++ {
			add(offset, 0)
		}
	}
	if room {
		q.Skip(last + 1)
	}
	return len(b.Batch), nil
}

var filters = sync.Pool{New: func() any { return new(record.Filter) }}

// withFilter calls f with a filter, and with the memory to decode a batch.
func (a *actor) withFilter(p *partition, b record.Batch, f func(*record.Filter) error) error {
	memory := a.newDecoding(p)
	if err := memory.begin(); err != nil {
		a.retrySoon(p)
		return err
	}
	defer memory.Release()
	filter := filters.Get().(*record.Filter)
	filter.Memory = memory
	err := f(filter)
	filter.Release()
	filter.Memory = nil
	filters.Put(filter)
	if errors.Is(err, errLater) {
		a.retrySoon(p)
	}
	if err != nil {
		return fmt.Errorf("reading partition %d of %s at offset %d: %w", p.id.Partition, p.topic, b.BaseOffset(), err)
	}
	return nil
}

// visit calls f for each record of a batch.
func (a *actor) visit(p *partition, b record.Batch, f func(record.Entry)) error {
	return a.withFilter(p, b, func(filter *record.Filter) error {
		return filter.Select(b, func(e record.Entry) bool {
			f(e)
			return false
		})
	})
}
