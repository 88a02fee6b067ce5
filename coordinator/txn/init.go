package txn

import (
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
)

// initTransactions gives a transactional id the next epoch, or another producer id when the epochs are used up. That
// fences every earlier producer. An open transaction is aborted first, and the request waits for its markers.
//
// A producer that continues after an error sends its id and epoch (KIP-360). It gets the next epoch only if no other
// producer has used the transactional id since.
func (c *core) initTransactions(q *msg.InitTransactions) {
	if err := c.checkInit(q); err != nil {
		c.answer(q, err)
		return
	}
	t, known := c.transactions[q.Producer.TransactionalID]
	if !known {
		c.create(q)
		return
	}
	continues := q.Producer.ID != noID
	claim := t.check(q.Producer)
	switch {
	case continues && claim != current && (claim != previous || t.status == ongoing):
		c.answer(q, fencedError(t, q.Producer))
	case t.status == ongoing:
		reason := initialisedAgain
		if continues {
			reason = continuedByProducer
		}
		if c.end(t, ending{version: versionOfCoordinator, reason: reason}) {
			c.wait(q, &t.waiting, t.busy)
		} else {
			c.waitForProducerID(q)
		}
	case t.status.ending():
		c.wait(q, &t.waiting, t.busy)
	default:
		c.nextEpoch(t, q, continues, claim)
	}
}

// checkInit checks a request without looking at the state.
func (c *core) checkInit(q *msg.InitTransactions) error {
	p := q.Producer
	switch {
	case p.TransactionalID == "":
		return msg.Errorf(kerr.InvalidRequest, "the request has no transactional id")
	case len(p.TransactionalID) > math.MaxInt16:
		return msg.Errorf(kerr.InvalidRequest, "the transactional id has %d bytes, more than the limit of %d", len(p.TransactionalID),
			math.MaxInt16)
	case (p.ID == noID) != (p.Epoch == noEpoch):
		return msg.Errorf(kerr.InvalidRequest, "the request has producer id %d and epoch %d: send both or neither (-1)", p.ID, p.Epoch)
	case q.Timeout < time.Millisecond || q.Timeout > c.settings.maxTimeout:
		return msg.Errorf(kerr.InvalidTransactionTimeout, "the transaction timeout is %v: choose more than 0 and at most %v "+
			"(transaction.max.timeout.ms)", q.Timeout, c.settings.maxTimeout)
	}
	return nil
}

// create adds a transactional id that has no state here. The producer may have had an id before, but it has expired.
func (c *core) create(q *msg.InitTransactions) {
	if limit := c.settings.maxIDs; limit > 0 && len(c.transactions) >= limit {
		c.answer(q, msg.Errorf(kerr.PolicyViolation, "creating transactional id %.255q: its coordinator has the %d ids that "+
			"max.transactional.ids.per.coordinator allows; reuse ids, or raise the limit", q.Producer.TransactionalID, limit))
		return
	}
	hasRoom := func(s configs.StateShare, part int) bool { return configs.CountCovered(s, c.transactions) < part }
	if s, exceeded := c.settings.shares.Exceeded(q.Producer.TransactionalID, c.settings.maxIDs, hasRoom); exceeded {
		c.answer(q, msg.Errorf(kerr.PolicyViolation, "creating transactional id %.255q: %s", q.Producer.TransactionalID,
			s.Explain("max.transactional.ids.per.coordinator")))
		return
	}
	id, ok := c.takeProducerID()
	if !ok {
		c.waitForProducerID(q)
		return
	}
	t := &transaction{id: q.Producer.TransactionalID}
	c.transactions[t.id] = t
	c.initialise(t, q, state{producer: id, previous: noID, previousEpoch: noEpoch})
}

// nextEpoch changes the epoch of a transactional id without an open transaction.
func (c *core) nextEpoch(t *transaction, q *msg.InitTransactions, continues bool, claim claim) {
	s := t.state
	switch {
	case continues && claim == previous:
		// The producer did not get the answer to its last request. It has the next epoch already.
	case s.epoch >= lastEpoch:
		id, ok := c.takeProducerID()
		if !ok {
			c.waitForProducerID(q)
			return
		}
		s.producer, s.previous, s.epoch, s.previousEpoch = id, s.producer, 0, s.epoch
	default:
		s.epoch, s.previousEpoch = s.epoch+1, s.epoch
	}
	if !continues {
		s.previousEpoch = noEpoch // the producer with that epoch is another one
	}
	c.initialise(t, q, s)
}

// initialise stores a state without a transaction, and answers.
func (c *core) initialise(t *transaction, q *msg.InitTransactions, s state) {
	s.status, s.next, s.started, s.partitions, s.timeout = empty, noID, time.Time{}, nil, q.Timeout.Truncate(time.Millisecond)
	c.store(t, s)
	t.events.add(event{at: c.now, kind: initialised, producer: s.producer, epoch: s.epoch})
	q.NewID, q.NewEpoch = s.producer, s.epoch
	c.answer(q, nil)
}

func (c *core) waitForProducerID(q request) {
	c.wait(q, &c.forProducerID, func() error {
		return msg.Errorf(kerr.CoordinatorLoadInProgress, "there is no new producer id yet: try again")
	})
}

// fencedError refuses a producer with an old epoch.
func fencedError(t *transaction, p msg.Producer) error {
	id, epoch := t.identity()
	return msg.Errorf(kerr.ProducerFenced, "transactional id %q has producer id %d with epoch %d now, and the request is from producer id "+
		"%d with epoch %d: close this producer, as another one has taken over", t.id, id, epoch, p.ID, p.Epoch)
}

// busy refuses a request that would have to wait for the previous transaction to end.
func (t *transaction) busy() error {
	return msg.Errorf(kerr.ConcurrentTransactions, "the previous transaction of transactional id %q is still ending, as %d partitions "+
		"have not confirmed it: try again", t.id, t.unconfirmed)
}
