package consume

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/member"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/quota"
	"github.com/troupe/troupe/wal/record"
)

// fetch answers a fetch, or keeps it until there are records.
func (r *reader) fetch(now time.Time, q *fetchRequest) {
	if q.until.IsZero() {
		q.until = now.Add(time.Duration(max(0, min(q.WaitMillis, model.MaxWaitMillis))) * time.Millisecond)
	}
	p, view := r.c.ledPartition(r.id)
	if p == nil {
		q.Refuse(msg.ErrStopped)
		return
	}
	if r.c.conn.Pending() > maxPending && q.lookup == nil {
		q.fail(msg.Errorf(kerr.ThrottlingQuotaExceeded, QueueFull))
		return
	}
	if pause := r.c.o.Quotas.Pause(q.client(), quota.Consumed); pause > 0 && q.lookup == nil {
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

// sendRead sends the records for a fetch. passedOn means that a largeRead sends them, and ends the fetch.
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
	defer r.step.release()
	r.out.sent = 0
	defer r.out.charge(r.c.o.Quotas, q.client())
	records := q.MaxRecords
	if records == 0 {
		records = model.MaxBatch
	}
	for run, err := range msg.Runs(&read, s.Offset, runBytes) {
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
	r.step = step{memory: r.c.o.Expansion.For(of)}
	return member.Decoding{Reserve: r.step.reserve}
}

// sendLarge sends the records of a batch in the background, and then the status.
func (r *reader) sendLarge(q *fetchRequest, b record.Batch, limit int, o outgoing, s *model.FetchStatus) (passedOn bool, err error) {
	l := r.c.readLarge(q.principal(), q.from, r.at.Topic, b, func(l *largeRead) {
		out := sender{conn: q.conn}
		var err error
		s.Messages, s.Next, err = l.send(&out, s.Next, limit, o, q.reply)
		out.charge(r.c.o.Quotas, q.client())
		s.Error = model.ErrorOf(err)
		q.end(s)
	})
	if l == nil {
		return false, errNoMemory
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
