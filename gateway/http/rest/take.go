package rest

import (
	"cmp"
	"slices"

	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/http/guard"
)

const (
	// mergeBytes bounds the records that are copied to merge partitions, and what a batch may expand to meanwhile. A record or
	// a batch that needs more is sent from its partition alone, without a copy.
	mergeBytes = 16 << 20
	// recordBytes and headerBytes are the memory for the copy of a record and of a header, without their contents.
	recordBytes = 256
	headerBytes = 64
)

// allowance is what a response still has room for. The last record may exceed its bytes.
type allowance struct{ records, bytes int }

func (a *allowance) open() bool { return a.records > 0 && a.bytes > 0 }

func (a *allowance) spend(r *fetch.Record) {
	a.records, a.bytes = a.records-1, a.bytes-r.Size()
}

// covers reports whether there is room for all records of the queues.
func (a *allowance) covers(queues []*queue) bool {
	left := *a
	for _, q := range queues {
		for i := range q.records {
			left.spend(&q.records[i])
		}
	}
	return left.open()
}

// take returns the pending records in the order of their times, as far as the order within the partitions and their size allow it. The
// partitions of a partial response that has no room for all take turns instead.
// The reader is behind each record when that is visited.
func (r *reader) take(limit, maxBytes int) fetch.Records {
	return func(visit func(*fetch.Record) bool) error {
		left := allowance{limit, maxBytes}
		if len(r.pending) == 1 {
			return r.takeFrom(r.pending[0], left, visit)
		}
		defer guard.Mark(r.q.Context())()
		queues := make([]*queue, len(r.pending))
		for i, f := range r.pending {
			queues[i] = r.copyFrom(f, left, mergeBytes/len(queues))
		}
		for _, q := range queues {
			if err := r.check(q.fetched); err != nil {
				return err
			}
		}
		order := func(a, b *queue) int { return cmp.Or(cmp.Compare(a.time(), b.time()), a.index-b.index) }
		takesTurns := r.partial && !left.covers(queues) // or else a partition would wait for all older backlogs
		if takesTurns {
			first := r.turn % len(r.places)
			place := func(q *queue) int { return (q.index + len(r.places) - first) % len(r.places) }
			order = func(a, b *queue) int { return cmp.Or(a.taken-b.taken, place(a)-place(b)) }
		}
		for len(queues) > 0 && left.open() {
			q := slices.MinFunc(queues, order)
			if q.taken == 0 && (len(q.records) > 0 || left.records == limit) {
				r.turn = q.index + 1
			}
			switch {
			case len(q.records) > 0:
			case left.records == limit:
				return r.takeFrom(q.fetched, left, visit)
			case takesTurns:
				queues = slices.DeleteFunc(queues, func(other *queue) bool { return other == q })
				continue
			default:
				return nil // the next response begins with it
			}
			one := &q.records[0]
			q.taken += recordOverhead + one.Size()
			r.next[q.index], q.records = one.Offset+1, q.records[1:]
			if len(q.records) == 0 {
				if queues = slices.DeleteFunc(queues, func(other *queue) bool { return other == q }); q.complete {
					r.next[q.index] = q.Status.Next
				}
			}
			if left.spend(one); !visit(one) {
				return nil
			}
		}
		return nil
	}
}

// check returns an error if the client has lost access to the topic of a result.
func (r *reader) check(f *fetched) error { return r.q.call.CheckRead(r.places[f.index].Topic) }

// takeFrom visits records of one partition as they are decoded.
func (r *reader) takeFrom(f *fetched, left allowance, visit func(*fetch.Record) bool) error {
	more, last := true, int64(-1)
	if r.open {
		last = r.lastOffset(f)
	}
	err := f.Visit(r.q.Context(), r.next[f.index], func() error { return r.check(f) }, func(one *fetch.Record) bool {
		if r.next[f.index] = one.Offset + 1; one.Offset == last {
			r.next[f.index] = f.Status.Next
		}
		left.spend(one)
		more = visit(one) && left.open()
		return more
	})
	if err == nil && more {
		r.next[f.index] = f.Status.Next
	}
	return err
}

// lastOffset returns the offset of the last record of a result, or -1 if that is behind more than mergeBytes. In a stream, the id of
// this record is behind the transaction markers and aborted records that follow it.
func (r *reader) lastOffset(f *fetched) int64 {
	last, room := int64(-1), mergeBytes
	if !f.Peek(r.q.Context(), r.next[f.index], mergeBytes, func(one *fetch.Record) bool {
		last, room = one.Offset, room-recordBytes-len(one.Key)-len(one.Value)
		return room >= 0
	}) {
		return -1
	}
	return last
}

// queue has copies of the first records of a result. It has none if not even the first one could be copied.
type queue struct {
	*fetched
	records []fetch.Record
	// complete means that these are all records.
	complete bool
	// taken is the size of those that were visited.
	taken int
}

// time returns that of the next record, as far as it is known.
func (q *queue) time() int64 {
	if len(q.records) > 0 {
		return q.records[0].Timestamp
	}
	first, _ := q.First()
	return first
}

// copyFrom keeps as many records as a response may need, within room bytes.
func (r *reader) copyFrom(f *fetched, left allowance, room int) *queue {
	ctx, q := r.q.Context(), &queue{fetched: f}
	q.complete = f.Peek(ctx, r.next[f.index], mergeBytes, func(one *fetch.Record) bool {
		size := recordBytes + len(one.Key) + len(one.Value)
		for _, h := range one.Headers {
			size += headerBytes + len(h.Key) + len(h.Value)
		}
		if room -= size; room < 0 || !left.open() || guard.Reserve(ctx, size) != nil {
			return false
		}
		if q.records == nil {
			q.records = make([]fetch.Record, 0, max(1, min(left.records, int(f.Status.Next-one.Offset), defaultEvents)))
		}
		left.spend(one)
		q.records = append(q.records, *one)
		if !one.InPlace { // the batches are held until the response ends, but not what they expand to
			q.records[len(q.records)-1].Record = guard.Detach(one.Record)
		}
		return true
	})
	return q
}
