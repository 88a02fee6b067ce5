package consume

import (
	"cmp"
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
		q.until = now.Add(q.read.Wait)
	}
	reads := r.c.o.Broker.Reader()
	if err := r.admit(q); err != nil {
		r.fail(q, err)
		return
	}
	recreated := q.read.CheckTopicID(q.TopicID)
	if recreated != nil {
		q.read.MaxBytes = 0 // the client gets the offsets of the new topic
	}
	result, _ := reads.Here(q.from, &q.read) // it has an error if the leader has just moved
	s, err, passedOn := &result.Status, cmp.Or(recreated, result.Err), false
	switch q.read.Wait = q.until.Sub(now); {
	case recreated == nil && result.Loading():
		if passedOn = r.await(q, &result); passedOn && q.hasTurn && !msg.MissOf(err).Unsynced {
			q.loading = err
			q.giveUpTurn()
		}
	case fetch.IsLeaderChange(err):
		passedOn = r.passToNextLeader(q)
	case err != nil || q.read.MaxBytes == 0:
	case !result.AtEnd():
		passedOn, err = r.sendRead(q, &result)
	case q.read.Wait > 0:
		passedOn = r.await(q, &result)
	}
	if !passedOn {
		s.Error = model.ErrorOf(err)
		q.end(s)
	}
}

// fail ends a fetch with an error, or with the deletion of its topic if that is the cause, unless it continues at the next leader.
func (r *reader) fail(q *fetchRequest, err error) {
	err = r.c.o.Broker.Reader().Explain(&q.read, err)
	if !fetch.IsLeaderChange(err) || !r.passToNextLeader(q) {
		q.fail(err)
	}
}

// admit returns why a fetch can't be served now.
func (r *reader) admit(q *fetchRequest) error {
	if p, _ := r.c.o.Broker.Reader().Led(r.id); p == nil && !r.inRack {
		return fetch.ErrLeaderMoves
	}
	if r.c.conn.Pending() > maxPending {
		return msg.Errorf(kerr.ThrottlingQuotaExceeded, "the leader has more than 8 MiB of records queued for sending: try again")
	}
	if pause := r.c.o.Quotas.Pause(q.client(), quota.Consumed); pause > 0 {
		r.c.o.Broker.Activity().Sender([]byte(q.reply)).Throttled(r.c.o.Clock.Now(), pause)
		return QuotaError(pause)
	}
	return nil
}

// await keeps a fetch until the broker ends its wait. It returns false if the fetch must not wait.
func (r *reader) await(q *fetchRequest, seen *fetch.Result) bool {
	wait := r.c.o.Broker.Reader().Await(q.from, &q.read, seen, func(err error) {
		_ = r.ref.Post(fetchWoken{q, err}) // an error means that the reader has stopped, and rejects the fetch
	})
	if wait != nil {
		q.stop, r.waiting = func() { wait.Stop() }, append(r.waiting, q)
	}
	return wait != nil
}

// resume goes on with a fetch whose wait has ended.
func (r *reader) resume(now time.Time, w fetchWoken) {
	i := slices.Index(r.waiting, w.fetch)
	if i < 0 {
		return // the reader was restarted
	}
	copy(r.waiting[1:], r.waiting[:i]) // a record wakes them in order, so the front is the short side
	r.waiting[0], r.waiting = nil, r.waiting[1:]
	if w.err != nil {
		r.fail(w.fetch, w.err)
	} else if w.fetch.loading != nil {
		r.fail(w.fetch, w.fetch.loading) // it comes again with its next turn
	} else {
		r.fetch(now, w.fetch)
	}
}

// sendRead sends and releases the records for a fetch. passedOn means that an expand.Large sends them, and ends the fetch.
func (r *reader) sendRead(q *fetchRequest, result *fetch.Result) (passedOn bool, err error) {
	defer result.Release()
	read, s := *result, &result.Status
	s.Next = s.Offset // from here on, it follows what is sent
	decoding := r.beginStep(q.principal())
	defer r.step.Release()
	r.out.sent = 0
	defer r.out.charge(r.c.o.Quotas, q.client())
	records := q.MaxRecords
	if records == 0 {
		records = model.MaxBatch
	}
	for run, err := range read.Runs() {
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
			o := outgoing{place: r.at, bare: q.Format == model.FormatBare, ascii: r.c.wantsASCII(q.HeaderEncoding)}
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
	// The batch is charged until it is known what was sent of it, or else all fetches that one record wakes would find the quota unused.
	quotas, deposit := r.c.o.Quotas, float64(len(b))
	quotas.Charge(q.client(), quota.Consumed, deposit)
	l := r.c.o.Broker.Decoder().Go(q.principal(), func() error { return r.check(q) }, b, func(l *expand.Large) {
		out := sender{conn: q.conn, pace: r.c.pace}
		var err error
		s.Messages, s.Next, err = sendLarge(l, &out, s.Next, limit, o, q.reply)
		out.charge(quotas, q.client())
		quotas.Refund(q.client(), quota.Consumed, deposit)
		s.Error = model.ErrorOf(err)
		q.end(s)
	})
	if l == nil {
		quotas.Refund(q.client(), quota.Consumed, deposit)
		return false, fetch.ErrNoMemory
	}
	return true, nil
}

// check returns an error if the client of a fetch is known, and may not read the topic.
func (r *reader) check(q *fetchRequest) error {
	return rights.Consume.Check(r.c.o.Authority, q.from, r.at.Topic)
}
