package consume

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/expand"
	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/broker/member"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/quota"
	"github.com/troupe/troupe/wal/record"
)

// fetch answers a fetch, or keeps it until there are records.
func (r *reader) fetch(now time.Time, q *fetchRequest) {
	if q.until.IsZero() {
		q.until = now.Add(time.Duration(max(0, min(q.WaitMillis, model.MaxWaitMillis))) * time.Millisecond)
	}
	p, view := r.c.o.Broker.Reader().Led(r.id)
	if p == nil {
		q.Refuse(msg.ErrStopped)
		return
	}
	if r.c.conn.Pending() > maxPending {
		q.fail(msg.Errorf(kerr.ThrottlingQuotaExceeded, QueueFull))
		return
	}
	if pause := r.c.o.Quotas.Pause(q.client(), quota.Consumed); pause > 0 {
		q.fail(QuotaError(pause))
		return
	}
	isolation := msg.ReadUncommitted
	if q.Isolation == model.IsolationCommitted {
		isolation = msg.ReadCommitted
	}
	offset, end, err := offsetOf(view, &q.Start, isolation)
	if q.TopicID != (msg.TopicID{}) && q.TopicID != r.id.Topic {
		err = msg.Errorf(kerr.UnknownTopicID, "reading partition %d of %s: the topic was deleted and created again", r.at.Partition,
			r.at.Topic)
	}
	state := view.State()
	s := &model.FetchStatus{
		TopicID: r.id.Topic, Offset: offset, Next: offset, LogStart: state.LogStart, HighWatermark: state.HighWatermark,
		LastStable: state.LastStable, End: end,
		LeaderEpoch: state.Epoch, Error: model.ErrorOf(err),
	}
	switch {
	case err != nil || q.MaxRecords < 0:
	case offset < end:
		if passedOn, err := r.sendRead(q, view, isolation, s); passedOn {
			return
		} else if err != nil {
			s.Error = model.ErrorOf(err)
		}
	case q.until.After(now) && q.mayWait():
		q.Start = model.Start{Offset: &offset} // for "latest", the records committed from now on
		q.seen, q.seenStable = state.HighWatermark, state.LastStable
		r.waiting = append(r.waiting, q)
		return
	}
	q.end(s)
}

// sendRead sends the records for a fetch. passedOn means that an expand.Large sends them, and ends the fetch.
func (r *reader) sendRead(q *fetchRequest, view msg.View, isolation msg.Isolation, s *model.FetchStatus) (passedOn bool, err error) {
	room := q.MaxBytes
	if room <= 0 {
		room = model.DefaultMaxBytes
	}
	room = min(room, model.MaxWindowBytes)
	read, err := r.c.read(q.principal(), q.lent, view, s.Offset, room, isolation)
	if err != nil {
		return false, err
	}
	defer read.Release()
	decoding := r.beginStep(q.principal())
	defer r.step.Release()
	r.out.sent = 0
	defer r.out.charge(r.c.o.Quotas, q.client())
	records := q.MaxRecords
	if records == 0 {
		records = model.MaxBatch
	}
	for run, err := range msg.Runs(&read, s.Offset, fetch.RunBytes) {
		if err != nil {
			return false, err
		}
		switch {
		case records <= 0:
			return false, nil
		case q.Format == model.FormatBatches: // also an empty run: it has the offset to continue at
			r.out.send(q.reply, &outgoing{place: r.at, run: run})
			records -= run.Count
			s.Next, s.Messages = run.Next, s.Messages+1
		case len(run.Bytes) == 0:
			s.Next = run.Next
		default:
			o := outgoing{place: r.at, bare: q.Format == model.FormatBare}
			n, next, err := r.out.sendRecords(&run, &decoding, s.Next, records, o, q.reply)
			records -= n
			if s.Next, s.Messages = next, s.Messages+n; err == nil {
				continue
			}
			if large := asLarge(err); large == nil {
				return false, err
			} else if s.Messages == 0 {
				return r.sendLarge(q, large, records, o, s)
			}
			return false, nil // the next fetch begins there
		}
	}
	return false, nil
}

// beginStep starts to decode a read with the memory of a principal. The caller releases r.step.
func (r *reader) beginStep(of auth.Principal) member.Decoding {
	r.step = r.c.o.Broker.Decoder().Step(of)
	return member.Decoding{Reserve: r.step.Reserve}
}

// sendLarge sends the records of a batch in the background, and then the status.
func (r *reader) sendLarge(q *fetchRequest, b record.Batch, limit int, o outgoing, s *model.FetchStatus) (passedOn bool, err error) {
	l := r.c.o.Broker.Decoder().Go(q.principal(), func() error { return r.check(q) }, b, func(l *expand.Large) {
		out := sender{conn: q.conn}
		var err error
		s.Messages, s.Next, err = r.c.sendLarge(l, &out, s.Next, limit, o, q.reply)
		out.charge(r.c.o.Quotas, q.client())
		s.Error = model.ErrorOf(err)
		q.end(s)
	})
	if l == nil {
		return false, fetch.ErrNoMemory
	}
	return true, nil
}

// retryWaiting retries all waiting fetches.
func (r *reader) retryWaiting(now time.Time) {
	all := r.waiting
	r.waiting = nil
	for _, q := range all {
		r.fetch(now, q)
	}
}

// expire answers the fetches that have reached their time limits.
func (r *reader) expire(now time.Time) {
	all := r.waiting
	r.waiting = nil
	for _, q := range all {
		if q.until.After(now) {
			r.waiting = append(r.waiting, q)
		} else {
			r.fetch(now, q)
		}
	}
}

// check returns an error if the client of a fetch is known, and may not read the topic.
func (r *reader) check(q *fetchRequest) error {
	return rights.Consume.Check(r.c.o.Authority, q.from, r.at.Topic)
}

// recheck rejects the waiting fetches of clients that may no longer read the topic.
func (r *reader) recheck() {
	r.waiting = slices.DeleteFunc(r.waiting, func(q *fetchRequest) bool {
		err := r.check(q)
		if err != nil {
			q.fail(err)
		}
		return err != nil
	})
}

// offsetOf finds the offset for a start position, and the offset up to which there is something to read.
func offsetOf(view msg.View, start *model.Start, isolation msg.Isolation) (offset, end int64, err error) {
	state := view.State()
	end = state.HighWatermark
	if isolation == msg.ReadCommitted {
		end = state.LastStable
	}
	switch {
	case start.Offset != nil && state.CheckEnd(*start.Offset) != nil:
		return 0, end, state.LostEnd
	case start.Offset != nil:
		if *start.Offset < state.LogStart || *start.Offset > state.LogEnd {
			return 0, end, msg.Errorf(kerr.OffsetOutOfRange, "offset %d: the log reaches from %d to %d", *start.Offset, state.LogStart,
				state.HighWatermark)
		}
		return *start.Offset, end, nil
	case start.Time != nil:
		found, err := view.OffsetForTime(*start.Time, isolation)
		if err != nil || found.Offset < 0 {
			return end, end, err
		}
		return found.Offset, end, nil
	case start.From == model.FromEarliest:
		return state.LogStart, end, nil
	case start.From == model.FromLatest:
		return end, end, state.CheckEnd(state.HighWatermark)
	}
	return 0, end, msg.Errorf(kerr.InvalidRequest, "from %.40q: a place needs one of offset, from (earliest or latest) and time",
		start.From)
}
