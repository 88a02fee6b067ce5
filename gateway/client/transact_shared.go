package client

import (
	"context"
	"maps"
	"math"
	"sync"
	"time"
)

// A commit costs more than a quick call of the handler, so such calls share a transaction while there is a backlog. A call must not harm
// the calls before it, and what has been sent in a transaction can't be taken back. So a later call is on trial, and its messages are held
// in the client:
//
//   - If it succeeds within trialTime, its messages join the transaction.
//   - If it fails within that time, they are dropped, and the earlier calls are committed.
//   - If it takes longer, perhaps because it waits for its messages or for the earlier ones, the earlier calls are committed meanwhile, and
//     it continues in a transaction of its own, with the whole timeout.
//   - The same happens at once if it publishes so much that its messages need the back pressure of the publisher's buffer.
//
// If a shared transaction fails, the next calls get one each, so that the failure is blamed on the call that causes it.

const (
	// sharingTime is the age up to which a transaction takes further calls, and maxSharingCalls how many it has at most.
	sharingTime     = 100 * time.Millisecond
	maxSharingCalls = 64
	trialTime       = 20 * time.Millisecond
	// leastSharedTimeout is the lowest timeout beside which these times don't matter.
	leastSharedTimeout = 20 * sharingTime
	// heldDivisor says which part of the size of the publisher's buffer a trial may hold beside it.
	heldDivisor = 8
)

// openTransaction is a transaction whose calls have succeeded.
type openTransaction struct {
	*Transaction
	began time.Time
	// joined has the calls after the first, which still learn the outcomes of their messages.
	joined []*Transaction
	// next has the offsets to commit.
	next map[TopicPartition]committedOffset
}

func (o *openTransaction) joinedFailure() error {
	for _, tx := range o.joined {
		if err := tx.firstFailure(); err != nil {
			return err
		}
	}
	return nil
}

// sharedError is the failure of a transaction of several calls. They are repeated, whatever it is.
type sharedError struct{ error }

func (e sharedError) Unwrap() error { return e.error }

// mayShare reports whether a transaction whose first call had so many messages may take further calls.
func (p *processor) mayShare(messages int) bool {
	if p.lonelyCalls > 0 {
		p.lonelyCalls--
		return false
	}
	cfg := &p.group.cfg
	return !cfg.boundsTransactions && messages >= cfg.maxBuffered &&
		min(p.cfg.timeout, positiveOr(p.limits.timeout, p.cfg.timeout)) >= leastSharedTimeout
}

// share adds calls to a transaction, and commits it. It waits for messages no longer than the last commit has taken.
func (p *processor) share(ctx context.Context, t *transactor, open *openTransaction) error {
	trial := &trialSender{transactionalSender: open.sender}
	for len(open.joined)+1 < maxSharingCalls && open.firstFailure() == nil && open.joinedFailure() == nil {
		batch := t.takeMore(ctx, min(p.commitTime, sharingTime-time.Since(open.began)))
		if batch == nil {
			break
		}
		trial = &trialSender{transactionalSender: open.sender, held: trial.held[:0], ended: make(chan struct{}),
			room: p.publisher.bufferBytes / heldDivisor}
		if joined, err := p.try(ctx, t, open, trial, batch); !joined {
			return err
		}
	}
	if len(open.joined) > 0 {
		p.pause /= 2
	}
	return p.commit(ctx, t, open)
}

// try makes a call on trial. Unless the call joins the open transaction, both have ended when try returns.
func (p *processor) try(ctx context.Context, t *transactor, open *openTransaction, trial *trialSender,
	batch *transactionBatch) (joined bool, _ error) {
	tx := p.group.client.newTransaction(ctx, open.owner, trial, p.cfg.timeout, true, func(error) {})
	trial.expired = tx.ctx
	trial.separate = func() {
		err := p.commit(ctx, t, open)
		if err == nil {
			err = trial.begin(tx.ctx)
		}
		trial.end(tx.ctx, err)
	}
	trial.timer = time.AfterFunc(trialTime, trial.separate)
	defer trial.stop() // if the handler panics
	result := p.call(t, tx, batch)
	if !trial.stop() {
		<-trial.ended
		p.pause = min(2*p.pause+1, maxSharingCalls) // a handler that often waits for its messages must seldom wait for a trial, too
		p.lonelyCalls = p.pause
		return false, p.finishAlone(ctx, t, tx, trial, batch, result)
	}
	if result.err == nil && (result.late || !tx.startEnding()) { // the process was paused, and the other timer was faster
		result.late, result.stalled = true, true
	}
	if result.err != nil || result.late {
		trial.end(ctx, errTransactionEnded)
		if err := p.commit(ctx, t, open); err != nil {
			t.calls.warn("the calls before a failed one could not be committed", "error", err)
		}
		return false, p.abortFailed(ctx, tx, result)
	}
	trial.end(open.ctx, nil)
	tx.finish(nil)
	open.joined = append(open.joined, tx)
	maps.Copy(open.next, batch.next)
	t.noteHandled()
	return true, nil
}

// finishAlone ends the transaction of a call that has outlasted its trial.
func (p *processor) finishAlone(ctx context.Context, t *transactor, tx *Transaction, trial *trialSender, batch *transactionBatch,
	result callResult) error {
	result.stalled = true // the earlier calls' commit has taken some of its time
	if err := p.abortFailed(ctx, tx, result); err != nil {
		return err
	}
	if trial.failure != nil {
		_ = tx.abort(ctx) // there is nothing to send
		return trial.failure
	}
	t.noteHandled()
	return p.commit(ctx, t, &openTransaction{Transaction: tx, next: batch.next})
}

// trialSender holds the messages of a call until its trial ends, and passes everything on from then on.
type trialSender struct {
	transactionalSender
	// expired ends with the call's transaction.
	expired context.Context
	// ended is closed when the held messages have been passed on, or have got failure.
	ended   chan struct{}
	failure error
	// separate gives the call a transaction of its own. It is called by timer, or by the send that stops that for lack of room.
	separate func()
	timer    *time.Timer

	mu   sync.Mutex
	held []heldMessage
	// room is the memory for further held messages.
	room   int
	ending bool
}

type heldMessage struct {
	Message
	future *Future
}

func (s *trialSender) send(ctx context.Context, m Message, f *Future) {
	s.mu.Lock()
	holds := !s.ending
	if holds {
		s.held = append(s.held, heldMessage{m, f})
		s.room -= m.memory()
		s.ending = s.room < 0
		if s.ending && s.timer.Stop() {
			go s.separate()
		}
	}
	s.mu.Unlock()
	if holds {
		return
	}
	select {
	case <-s.ended:
		s.pass(ctx, m, f)
	case <-s.expired.Done():
		f.resolve(Ack{}, context.Cause(s.expired))
	}
}

// stop reports whether it has prevented separate. No call of send waits then.
func (s *trialSender) stop() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.room = math.MaxInt
	return s.timer.Stop()
}

func (s *trialSender) pass(ctx context.Context, m Message, f *Future) {
	if s.failure != nil {
		f.resolve(Ack{}, s.failure)
		return
	}
	s.transactionalSender.send(ctx, m, f)
}

// end sends the held messages in the transaction that is open now, or fails them with err.
func (s *trialSender) end(ctx context.Context, err error) {
	s.mu.Lock()
	s.ending = true
	s.mu.Unlock()
	if err != nil {
		s.failure = sharedError{err}
	}
	for i := range s.held {
		s.pass(ctx, s.held[i].Message, s.held[i].future)
	}
	clear(s.held)
	close(s.ended)
}

// abort waits for the trial's end, before which the open transaction is that of the earlier calls.
func (s *trialSender) abort(ctx context.Context) error {
	<-s.ended
	if s.failure != nil {
		return nil
	}
	return s.transactionalSender.abort(ctx)
}
