package replica

import (
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/invariants"
	"github.com/troupe/troupe/wal/record"
)

// When a transaction ends, only the partitions that its coordinator knows get a marker. If a batch was appended in any
// other partition, its transaction would stay open there, and read_committed consumers would wait for ever. So before the
// first batch of a transaction, this partition asks the coordinator: to register the partition (TransactionV2), or
// whether the producer has registered it (TransactionV1). Meanwhile the producer's batches are set aside. Others are
// not delayed.
//
// An answer is worthless if the transaction has ended since it was given. A producer of TransactionV1 keeps its epoch, so
// its late batch could get into its next transaction, or stay open after that: it fails if a marker came in between.
// With TransactionV2 every transaction has its own epoch, so the check of the epoch is enough.
//
// For the same reason a late marker could end the next transaction of TransactionV1. So these have numbers, which the
// coordinator learns with the question (msg.Marker.Number).

const (
	// setAsideLimit is how many bytes are set aside in one partition, and setAsideOverhead what each request counts in
	// addition to its batches.
	setAsideLimit    = 8 << 20
	setAsideOverhead = 512
)

// registrations are a leader's open questions to transaction coordinators, and the answers that are not used yet.
type registrations struct {
	byProducer map[int64]*registration
	list       []*registration         // oldest first
	questions  []*msg.AddToTransaction // to be sent
	bytes      int                     // of everything that is set aside
	// numbers has the number of each registered transaction until its marker comes, by producer id.
	numbers map[int64]int64
}

// registration is the question whether this partition takes part in a producer's transaction.
type registration struct {
	producer msg.Producer
	version  msg.TransactionVersion
	began    time.Time
	// question is the latest that was asked, nil if it was answered. Answers to others don't count.
	question *msg.AddToTransaction
	retryAt  time.Time
	appends  []*msg.Append // set aside, in order
	// confirmed: the next batch may begin the transaction.
	confirmed bool
	// lowest is the lowest sequence number that was set aside. If its batch was refused, the producer sends it again, and
	// the ones after it must not be appended before.
	lowest int32
}

// undecided reports whether batches are set aside until there is an answer.
func (r *registration) undecided() bool { return len(r.appends) > 0 }

// waiting reports whether any batches are set aside.
func (q *registrations) waiting() bool { return q.bytes > 0 }

func (q *registrations) remove(r *registration) {
	delete(q.byProducer, r.producer.ID)
	i := slices.Index(q.list, r)
	q.list = slices.Delete(q.list, i, i+1)
}

// take returns what a registration has set aside.
func (q *registrations) take(r *registration) []*msg.Append {
	taken := r.appends
	for _, a := range taken {
		q.bytes -= a.Bytes() + setAsideOverhead
	}
	r.appends = nil
	return taken
}

// expire forgets answers that nobody has used.
func (q *registrations) expire(now time.Time) {
	for _, r := range slices.Clone(q.list) {
		if !r.undecided() && now.Sub(r.began) > time.Minute {
			q.remove(r)
		}
	}
}

// awaitsRegistration deals with a producer's request if this partition may not be part of its transaction yet: it sets the
// request aside, refuses it, or answers it as a duplicate. It returns false if the request can be appended like any other, or
// be refused.
func (c *Core) awaitsRegistration(a *msg.Append, now time.Time) bool {
	b := a.Batches[0]
	if !b.Transactional() || c.producers.inTransaction(b.ProducerID(), b.ProducerEpoch(), now.UnixMilli()) {
		return false
	}
	r := c.registrations.byProducer[b.ProducerID()]
	if r != nil && r.undecided() && r.producer.Epoch == b.ProducerEpoch() {
		c.setAside(r, a)
		return true
	}
	dup, err := c.admit(a, now.UnixMilli(), now)
	if dup != nil { // the caller's own admit may not find it: the census changes on other goroutines, and the producer may be forgotten
		c.answerDuplicate(a, dup)
		return true
	}
	if err == nil {
		err = c.checkBegin(b, r, a.Transaction.Version, now.UnixMilli())
	}
	if err != nil { // the caller's own admit may succeed: the disk's room and the lease change on other goroutines
		c.refuse(a, err)
		return true
	}
	if r != nil && r.producer.Epoch < b.ProducerEpoch() {
		c.endRegistration(r, errFenced(r))
		r = nil
	}
	if r != nil && r.confirmed {
		return false
	}
	if r == nil {
		r = c.newRegistration(a)
	}
	r.began = now
	c.ask(r)
	c.setAside(r, a)
	return true
}

// useRegistration is called for a request that is about to be appended. If that begins a transaction, the coordinator's
// confirmation is used up.
func (c *Core) useRegistration(a *msg.Append, now int64) {
	if a.Transaction == nil || !a.Batches[0].Transactional() {
		return
	}
	b := a.Batches[0]
	if c.producers.inTransaction(b.ProducerID(), b.ProducerEpoch(), now) {
		return
	}
	r := c.registrations.byProducer[b.ProducerID()]
	invariants.Check(r != nil && r.confirmed && r.producer.Epoch == b.ProducerEpoch(),
		"a partition is registered before it has records of a transaction")
	if r != nil {
		c.registrations.remove(r)
	}
}

// checkBegin returns why a batch can't be the first one of its transaction here, or nil. r is the registration of its
// producer, or nil.
func (c *Core) checkBegin(b record.Batch, r *registration, v msg.TransactionVersion, now int64) error {
	switch {
	case r != nil && b.ProducerEpoch() < r.producer.Epoch:
		return msg.Errorf(kerr.InvalidProducerEpoch, "appending for producer %d: epoch %d is older than %d, which it has now",
			b.ProducerID(), b.ProducerEpoch(), r.producer.Epoch)
	case r != nil && b.ProducerEpoch() == r.producer.Epoch && b.BaseSequence() > r.lowest:
		return outOfOrder(b, r.lowest)
	case b.BaseSequence() != 0 && v >= msg.TransactionV2 && c.producers.lookup(b.ProducerID(), now) == nil:
		return outOfOrder(b, 0)
	}
	return nil
}

func (c *Core) setAside(r *registration, a *msg.Append) {
	q := &c.registrations
	r.lowest = min(r.lowest, a.Batches[0].BaseSequence())
	if size := a.Bytes() + setAsideOverhead; q.bytes+size <= setAsideLimit {
		r.appends = append(r.appends, a)
		q.bytes += size
		return
	}
	c.refuse(a, msg.Errorf(kerr.NotEnoughReplicas,
		"appending to partition %s of %s: too many batches wait for the coordinators of transactions; nothing was appended, try again",
		c.ID, c.Topic))
}

func (c *Core) newRegistration(a *msg.Append) *registration {
	b, q := a.Batches[0], &c.registrations
	r := &registration{
		producer: msg.Producer{TransactionalID: a.Transaction.TransactionalID, ID: b.ProducerID(), Epoch: b.ProducerEpoch()},
		version:  a.Transaction.Version, lowest: b.BaseSequence(),
	}
	if q.byProducer == nil {
		q.byProducer = map[int64]*registration{}
	}
	q.byProducer[r.producer.ID] = r
	q.list = append(q.list, r)
	return r
}

func (c *Core) ask(r *registration) {
	r.question = msg.NewRegistration(r.producer, r.version, msg.TransactionPartitionID{TopicPartition: c.ID, Name: c.Topic},
		msg.TransactionNumber(r.began))
	c.registrations.questions = append(c.registrations.questions, r.question)
}

// Registered handles the answer to one of Ready's Registrations.
func (c *Core) Registered(question *msg.AddToTransaction, err error, now time.Time) {
	r := c.registrations.byProducer[question.Producer.ID]
	if r == nil || r.question != question {
		return // its batches have failed
	}
	r.question = nil
	switch err = question.RegistrationError(err); {
	case err == nil:
		r.confirmed = true
		c.registrations.setNumber(r.producer.ID, question.Number)
		c.queue.pushFront(c.registrations.take(r))
	case !msg.IsUndecided(err):
		c.endRegistration(r, msg.Errorf(msg.RefusalCode(err),
			"appending to partition %s of %s: the transaction's coordinator rejected it: %v",
			c.ID, c.Topic, err))
	case now.Sub(r.began) < msg.RegistrationTimeout:
		r.retryAt = now.Add(msg.RegistrationRetry)
	default:
		c.giveUpRegistration(r, err)
	}
}

// giveUpRegistration fails what is set aside. Producers retry NOT_ENOUGH_REPLICAS without a look at the metadata.
func (c *Core) giveUpRegistration(r *registration, err error) {
	r.question = nil
	for _, a := range c.registrations.take(r) {
		c.refuse(a, msg.Errorf(kerr.NotEnoughReplicas,
			"appending to partition %s of %s: the coordinator of transaction %q could not confirm in %v that the partition takes part in "+
				"it (%v); nothing was appended, try again", c.ID, c.Topic, r.producer.TransactionalID, msg.RegistrationTimeout, err))
	}
}

// tickRegistrations repeats questions, and gives up those that were not answered in time.
func (c *Core) tickRegistrations(now time.Time) {
	if !c.registrations.waiting() {
		return
	}
	for _, r := range c.registrations.list {
		switch {
		case !r.undecided():
		case now.Sub(r.began) >= msg.RegistrationTimeout:
			c.giveUpRegistration(r, errors.New("no response"))
		case r.question == nil && !now.Before(r.retryAt):
			c.ask(r)
		}
	}
}

// setNumber sets the number of a producer's transaction, or removes it if that is 0.
func (q *registrations) setNumber(producer, number int64) {
	if number == 0 {
		delete(q.numbers, producer)
		return
	}
	if q.numbers == nil {
		q.numbers = map[int64]int64{}
	}
	q.numbers[producer] = number
}

// number returns the number of a producer's open transaction.
func (q *registrations) number(p *producer) int64 {
	if n, registered := q.numbers[p.id]; registered {
		return n
	}
	return msg.InheritedNumber(p.firstOffset)
}

// failLate fails batches that wait, and belong to the transaction that a marker ends.
func (c *Core) failLate(m *msg.Marker) {
	c.registrations.setNumber(m.ProducerID, 0)
	if r := c.registrations.byProducer[m.ProducerID]; r != nil && r.endedBy(m) {
		c.endRegistration(r, errEnded(m, r.producer.Epoch))
	}
	if m.Version >= msg.TransactionV2 {
		return // their epoch is too old now
	}
	late := func(b record.Batch) bool {
		return b.Transactional() && b.ProducerID() == m.ProducerID && b.ProducerEpoch() == m.Epoch
	}
	for _, a := range c.queue.takeIf(func(a *msg.Append) bool { return slices.ContainsFunc(a.Batches, late) }) {
		c.refuse(a, errEnded(m, m.Epoch))
	}
}

// endedBy reports whether a marker makes the answer to a registration worthless.
func (r *registration) endedBy(m *msg.Marker) bool {
	return m.Epoch > r.producer.Epoch || m.Epoch == r.producer.Epoch && m.Version < msg.TransactionV2
}

func (c *Core) endRegistration(r *registration, err error) {
	for _, a := range c.registrations.take(r) {
		c.refuse(a, err)
	}
	c.registrations.remove(r)
}

// failRegistrations fails everything that is set aside, and forgets the answers: another leader may write markers now.
func (c *Core) failRegistrations(err error) {
	for _, r := range c.registrations.list {
		for _, a := range r.appends {
			c.refuse(a, err)
		}
	}
	c.registrations = registrations{}
}

func errEnded(m *msg.Marker, epoch int16) error {
	return msg.Errorf(m.LateCode(epoch), "appending for producer %d: its transaction has ended; nothing was appended", m.ProducerID)
}

func errFenced(r *registration) error {
	return msg.Errorf(kerr.InvalidProducerEpoch,
		"appending for producer %d: epoch %d is over, as it came with a later one; nothing was appended", r.producer.ID, r.producer.Epoch)
}
