package txn

import (
	"math"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

// endTransaction commits or aborts a producer's transaction.
//
// A producer of TransactionV2 gets a new epoch with every answer, so its old epoch means that it repeats a request:
//
//	                        old epoch                        current epoch
//	Ongoing                 fenced                           ends the transaction
//	Empty                   fenced                           abort: new epoch; commit: invalid
//	ending or ended         same outcome: answered again     while ending: waits
//	                        other outcome: invalid           ended: abort: new epoch; commit: invalid
//
// A producer of TransactionV1 keeps its epoch, so a request without an open transaction repeats the last one.
func (c *core) endTransaction(q *msg.EndTransaction) {
	t, err := c.find(q.Producer)
	if err != nil {
		c.answer(q, err)
		return
	}
	claim := t.check(q.Producer)
	repeats := q.Version < msg.TransactionV2 && claim == current || q.Version >= msg.TransactionV2 && claim == previous
	switch {
	case q.Commit && c.hold != nil && t.status == ongoing && claim == current:
		c.wait(q, &c.hold.commits, t.busy)
	case t.status == ongoing && claim == current:
		if !c.end(t, ending{commit: q.Commit, version: q.Version, reason: requested}) {
			c.waitForProducerID(q)
			return
		}
		c.answerEnd(q, t, nil)
	case repeats && claim == previous && q.Commit && (t.status == prepareAbort || t.status == completeAbort):
		c.answer(q, msg.ErrAbortedBeforeCommit)
	case repeats && t.status != ongoing && t.status != empty:
		if t.status.commits() != q.Commit {
			c.answerEnd(q, t, stateError(t, q))
			return
		}
		c.answerEnd(q, t, nil)
	case claim != current:
		c.answer(q, t.checkCurrent(q.Producer))
	case t.status.ending():
		c.wait(q, &t.waiting, t.busy)
	case q.Commit || q.Version < msg.TransactionV2:
		c.answer(q, stateError(t, q))
	default:
		c.abortNothing(t, q)
	}
}

// answerEnd answers with the id and epoch of the producer's next transaction.
func (c *core) answerEnd(q *msg.EndTransaction, t *transaction, err error) {
	if err == nil {
		q.NewID, q.NewEpoch = t.identity()
	}
	c.answer(q, err)
}

func stateError(t *transaction, q *msg.EndTransaction) error {
	what := "abort"
	if q.Commit {
		what = "commit"
	}
	return msg.Errorf(kerr.InvalidTxnState, "can't %s the transaction of transactional id %q, which is in state %s", what, t.id, t.status)
}

// abortNothing gives a producer of TransactionV2 a new epoch that aborts without a transaction: it can't know whether its
// first batch has begun one.
func (c *core) abortNothing(t *transaction, q *msg.EndTransaction) {
	s := t.state
	s.started = milliseconds(c.now)
	if !c.advance(&s) {
		c.waitForProducerID(q)
		return
	}
	s.status, s.version, s.metadata = completeAbort, q.Version, 0
	s.complete()
	c.store(t, s)
	t.events.add(event{at: c.now, kind: abortedNothing, producer: s.producer, epoch: s.epoch})
	c.answerEnd(q, t, nil)
}

// abortTransaction aborts the open transaction of a transactional id on an operator's request.
func (c *core) abortTransaction(q *msg.AbortTransaction) {
	t, known := c.transactions[q.TransactionalID]
	if !known {
		c.answer(q, notFound(q.TransactionalID))
		return
	}
	switch err := q.CheckStart(t.started); {
	case err != nil:
		c.answer(q, err)
	case t.status == prepareAbort:
		c.answer(q, nil)
	case t.status != ongoing:
		c.answer(q, msg.Errorf(kerr.InvalidTxnState, "transactional id %q has no open transaction: it is in state %s", t.id, t.status))
	case !c.end(t, ending{version: versionOfCoordinator, reason: abortedByOperator}):
		c.waitForProducerID(q)
	default:
		c.answer(q, nil)
	}
}

// ending is how and why a transaction ends.
type ending struct {
	commit  bool
	version msg.TransactionVersion
	reason  eventKind
}

// end decides the outcome of an open transaction. The markers follow when the decision is committed. It changes nothing
// and returns false if a new producer id is needed first.
//
// The coordinator itself ends transactions as TransactionV2 does: the new epoch fences the producer.
func (c *core) end(t *transaction, e ending) bool {
	s := t.state
	if e.version >= msg.TransactionV2 && !c.advance(&s) {
		return false
	}
	if e.reason == abortedByOperator || e.reason == initialisedAgain {
		s.previousEpoch = noEpoch // the producer must not go on
	}
	s.version, s.status = e.version, prepareAbort
	if e.commit {
		s.status = prepareCommit
	}
	c.store(t, s)
	c.countEnded(e)
	t.events.add(event{at: c.now, kind: e.reason, commit: e.commit, producer: s.producer, epoch: s.epoch})
	c.requestMarkers(t)
	return true
}

// advance increments the epoch. If a producer must not have the new one, it takes the producer id that follows.
func (c *core) advance(s *state) bool {
	if s.epoch >= lastEpoch {
		id, ok := c.takeProducerID()
		if !ok {
			return false
		}
		s.next = id
	}
	s.previousEpoch = s.epoch
	if s.epoch < math.MaxInt16 {
		s.epoch++
	}
	return true
}

// complete ends the state of a transaction whose markers are all written.
func (s *state) complete() {
	s.previous = s.producer
	s.producer, s.epoch = s.identity()
	s.next, s.partitions = noID, nil
}

// finishEnded completes the transactions whose markers are all written, and handles the requests that waited for that.
func (c *core) finishEnded() {
	ended := c.markers.ended
	c.markers.ended = nil
	for _, t := range ended {
		s := t.state
		s.complete()
		s.status += completeCommit - prepareCommit
		c.store(t, s)
		t.events.add(event{at: c.now, kind: completed, commit: s.status.commits()})
		t.markers = nil
		if c.hold != nil && s.status.commits() {
			c.hold.committing--
			c.confirmHold()
		}
		c.resumeAll(&t.waiting)
	}
}
