package group

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

// Only partitions that a transaction's coordinator knows get a marker when the transaction ends. So before the first
// offsets of a transaction are written, that coordinator is asked: to register this partition (TransactionV2), or whether
// the producer has done so (TransactionV1). Only commits of the same producer wait for the answer.
//
// The answer is worthless if the transaction has ended meanwhile. With TransactionV1 the producer's next transaction has
// the same epoch, so late offsets could get into that: the commit fails. With TransactionV2 the question is asked again.

// registrations are the open questions to transaction coordinators.
type registrations struct {
	list []*registration // oldest first
	// wakeAt is when a question is repeated or given up next, or earlier. It is zero if there is none.
	wakeAt time.Time
}

// registration is the question whether this partition takes part in a transaction.
type registration struct {
	producer msg.Producer
	version  msg.TransactionVersion
	number   int64 // of the transaction, see msg.Marker.Number
	// question is the latest that was asked, nil if it was answered. Answers to others don't count.
	question *msg.AddToTransaction
	// retryAt is when it is asked again, until when it is given up.
	retryAt, until time.Time
	commits        []*msg.CommitOffsets // they wait, in order
}

// registered is the answer of a transaction coordinator.
type registered struct {
	question *msg.AddToTransaction
	err      error
}

// Bytes implements msg.Message.
func (registered) Bytes() int { return 0 }

// commitInTransaction handles a commit that is part of a transaction.
func (c *core) commitInTransaction(q *msg.CommitOffsets) {
	t := q.Transaction
	if q.Group == "" {
		c.answer(q, kerr.InvalidGroupID)
		return
	}
	if err := c.checkProducer(t.Producer); err != nil {
		c.answer(q, err)
		return
	}
	valid := func(o msg.CommittedOffset) bool { return o.Err == nil }
	if c.continuesTransaction(t.Producer) || !slices.ContainsFunc(q.Offsets, valid) {
		c.answer(q, c.commitPending(q))
		return
	}
	i := slices.IndexFunc(c.registrations.list, func(r *registration) bool { return r.producer == t.Producer && r.version == t.Version })
	if i >= 0 {
		r := c.registrations.list[i]
		r.commits = append(r.commits, q)
		return
	}
	r := &registration{producer: t.Producer, version: t.Version, number: msg.TransactionNumber(c.now),
		until: c.now.Add(msg.RegistrationTimeout), commits: []*msg.CommitOffsets{q}}
	c.registrations.list = append(c.registrations.list, r)
	c.ask(r)
}

// ask sends the question of a registration.
func (c *core) ask(r *registration) {
	c.wakeRegistrationsAt(r.until)
	topic, known := c.image.Topic(msg.OffsetsTopic)
	if !known { // this node's image is older than the topic
		r.question, r.retryAt = nil, c.now.Add(msg.RegistrationRetry)
		c.wakeRegistrationsAt(r.retryAt)
		return
	}
	partition := msg.GroupPartition(r.commits[0].Group, len(topic.Partitions))
	r.question = msg.NewRegistration(r.producer, r.version,
		msg.TransactionPartitionID{TopicPartition: msg.TopicPartition{Topic: topic.ID, Partition: partition}, Name: msg.OffsetsTopic},
		r.number)
	c.out.Sends = append(c.out.Sends, r.question)
}

// Receive implements statelog.Receiver.
func (c *core) Receive(m msg.Message, now time.Time) {
	c.now = now
	switch m := m.(type) {
	case registered:
		c.receiveRegistration(m)
	case horizonsRead:
		c.retention.receiveHorizons(m.question, now)
		c.unstarted.retention.receiveHorizons(m.question, now)
	case timestampsRead:
		c.lags.backlogs.receive(m.question, now)
	case logsRead:
		c.receiveLogs(m.question)
		c.receiveShareLogs(m.question)
		c.receiveJumpLogs(m.question)
		c.receiveUnstartedLogs(m.question)
	case deletionsRead:
		c.receiveDeletions(m)
	}
}

// receiveRegistration handles the answer to the question of a registration.
func (c *core) receiveRegistration(answer registered) {
	i := slices.IndexFunc(c.registrations.list, func(r *registration) bool { return r.question == answer.question })
	if i < 0 {
		return // the question was asked again, or its commits have failed
	}
	r := c.registrations.list[i]
	switch err := answer.question.RegistrationError(answer.err); {
	case err == nil:
		c.endRegistration(r, c.commitPending)
		if p, known := c.producers[r.producer.ID]; known {
			p.Number = r.number
		}
	case !msg.IsUndecided(err):
		refusal := msg.Errorf(msg.RefusalCode(err), "committing offsets: the transaction's coordinator rejected it: %v", err)
		c.endRegistration(r, func(*msg.CommitOffsets) error { return refusal })
	default:
		r.question, r.retryAt = nil, c.now.Add(msg.RegistrationRetry)
		c.wakeRegistrationsAt(r.retryAt)
	}
}

// endRegistration answers the commits of a registration, in order.
func (c *core) endRegistration(r *registration, answer func(*msg.CommitOffsets) error) {
	c.registrations.list = slices.DeleteFunc(c.registrations.list, func(other *registration) bool { return other == r })
	for _, q := range r.commits {
		c.answer(q, answer(q))
	}
}

// endRegistrations is called when a marker ends a transaction. Answers about it are worthless from now on.
func (c *core) endRegistrations(m *msg.Marker) {
	for _, r := range slices.Clone(c.registrations.list) {
		switch {
		case r.producer.ID != m.ProducerID, r.producer.Epoch > m.Epoch:
		case r.version >= msg.TransactionV2:
			c.ask(r)
		default:
			c.endRegistration(r, func(*msg.CommitOffsets) error {
				return msg.Errorf(m.LateCode(r.producer.Epoch),
					"committing offsets for producer %d: its transaction has ended; nothing was committed",
					m.ProducerID)
			})
		}
	}
}

// refuseRegistrations refuses all commits that wait.
func (c *core) refuseRegistrations(err error) {
	for _, r := range slices.Clone(c.registrations.list) {
		c.endRegistration(r, func(*msg.CommitOffsets) error { return err })
	}
}

// wakeRegistrationsAt makes sure that tickRegistrations is called at a time, or earlier.
func (c *core) wakeRegistrationsAt(at time.Time) {
	if q := &c.registrations; q.wakeAt.IsZero() || at.Before(q.wakeAt) {
		q.wakeAt = at
	}
}

// tickRegistrations repeats questions, and gives up those that were not answered in time.
func (c *core) tickRegistrations() {
	if at := c.registrations.wakeAt; at.IsZero() || c.now.Before(at) {
		return
	}
	c.registrations.wakeAt = time.Time{}
	for _, r := range slices.Clone(c.registrations.list) {
		switch {
		case !c.now.Before(r.until):
			c.endRegistration(r, func(*msg.CommitOffsets) error {
				return msg.Errorf(kerr.CoordinatorNotAvailable,
					"committing offsets: the coordinator of transaction %q could not confirm in %v that they are part of it; nothing was "+
						"committed, try again", r.producer.TransactionalID, msg.RegistrationTimeout)
			})
		case r.question != nil:
			c.wakeRegistrationsAt(r.until)
		case !c.now.Before(r.retryAt):
			c.ask(r)
		default:
			c.wakeRegistrationsAt(r.until)
			c.wakeRegistrationsAt(r.retryAt)
		}
	}
}
