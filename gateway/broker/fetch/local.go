package fetch

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/model"
)

// Led returns a partition that this node leads, with a view that may be used for responses, or nil.
func (r *Reader) Led(id msg.TopicPartition) (msg.Partition, msg.View) {
	if p, here := r.o.Directory.Partition(id); here {
		if view := p.View(); view.State().ServesAsLeader(r.o.Node, r.o.Clock.Now()) {
			return p, view
		}
	}
	return nil, nil
}

// Here reads a partition before it returns. If this node does not lead it, it returns false, and ErrLeaderMoves in the result. The
// caller has authorized the client, charges its quota, and releases the result before it waits for anything.
func (r *Reader) Here(c *auth.Client, q *Request) (result Result, led bool) {
	m := r.memoryFor(c, q)
	if result, led = r.readLog(q, m); m.frame > 0 {
		m.attach(&result)
	}
	return result, led
}

// readLog is Here, and leaves the memory of a large frame in m.
func (r *Reader) readLog(q *Request, m *memory) (result Result, led bool) {
	find := r.Led
	if q.atFollower {
		find = r.followed
	}
	p, view := find(q.id())
	if p == nil {
		return Result{Err: ErrLeaderMoves}, false
	}
	result = r.readView(view, q, m)
	if result.Err == nil && q.reportsEnd(&result) {
		if err := q.barrier.Check(r.o.Clock, p, view.State()); err != nil {
			result.fail(err)
		}
	}
	return result, true
}

func (r *Reader) readView(view msg.View, q *Request, m *memory) Result {
	state := view.State()
	if q.Start.Offset != nil {
		r.NoteRequest(q.id(), *q.Start.Offset, state)
	}
	offset, err := offsetOf(view, q, m.principal)
	result := Result{Err: err, Status: model.FetchStatus{
		TopicID: q.TopicID, Offset: offset, Next: offset, LogStart: state.LogStart, HighWatermark: state.HighWatermark,
		LastStable: state.LastStable, End: state.Readable(q.Isolation), LeaderEpoch: state.Epoch,
	}}
	if err != nil || q.MaxBytes == 0 || result.AtEnd() {
		return result
	}
	w := msg.Walk{Offset: offset, MaxBytes: q.MaxBytes, Isolation: q.Isolation, Memory: m, Consumed: true, Principal: m.principal.Name}
	if q.Excerpt > 0 {
		result.Batches, err = r.readExcerpt(view, w, q, m)
	} else {
		result.Batches, err = w.Read(view)
	}
	if errors.Is(err, msg.ErrNotReadable) && m.denied {
		err = ErrNoMemory
	}
	if err != nil {
		result.fail(err)
	}
	return result
}

// offsetOf finds the offset for a start.
func offsetOf(view msg.View, q *Request, by auth.Principal) (int64, error) {
	state, start, isolation := view.State(), &q.Start, q.Isolation
	switch {
	case start.Offset != nil && q.Replay:
		return min(max(*start.Offset, state.LogStart), state.Readable(isolation)), state.LostEnd
	case start.Offset != nil && state.CheckEnd(*start.Offset) != nil:
		return 0, state.LostEnd
	case start.Offset != nil && !state.InRange(*start.Offset):
		return 0, msg.Errorf(kerr.OffsetOutOfRange, "offset %d: the log reaches from %d to %d", *start.Offset, state.LogStart,
			state.HighWatermark)
	case start.Offset != nil:
		return *start.Offset, nil
	case start.Time != nil:
		found, err := msg.SearchAs(view, by.Name).OffsetForTime(*start.Time, isolation)
		if errors.Is(err, msg.ErrNotReadable) {
			return state.LogStart, err // a client that continues there skips nothing
		}
		if err != nil || found.Offset < 0 {
			return state.Readable(isolation), err
		}
		return found.Offset, nil
	case start.From == model.FromEarliest:
		return state.LogStart, nil
	case start.From == model.FromLatest:
		return q.barrier.Latest(state, isolation)
	}
	return 0, msg.Errorf(kerr.InvalidRequest, "from %.40q: a place needs one of offset, from (earliest or latest) and time", start.From)
}
