package txn

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/statelog"
)

// addToTransaction registers partitions with a producer's transaction, or verifies that they are registered.
func (c *core) addToTransaction(q *msg.AddToTransaction) {
	t, err := c.find(q.Producer)
	if err == nil {
		err = t.checkCurrent(q.Producer)
	}
	switch {
	case err != nil:
		c.answer(q, err)
	case t.status.ending():
		c.wait(q, &t.waiting, t.busy)
	case q.VerifyOnly:
		t.verify(q)
		c.answer(q, nil)
	default:
		c.register(t, q)
	}
}

// checkCurrent returns an error unless the request is from the current producer.
func (t *transaction) checkCurrent(p msg.Producer) error {
	switch t.check(p) {
	case current:
		return nil
	case foreign:
		return msg.Errorf(kerr.InvalidProducerIDMapping, "transactional id %q has producer id %d, and the request is from producer id %d: "+
			"call initTransactions", t.id, t.producer, p.ID)
	}
	return fencedError(t, p)
}

// verify sets the error of each partition that is not registered, and learns the transaction's number in the others.
func (t *transaction) verify(q *msg.AddToTransaction) {
	for i := range q.Partitions {
		p := &q.Partitions[i]
		if p.Err = nil; t.status == ongoing && t.has(p.TopicPartition) {
			t.setNumber(p.TopicPartition, q.Number)
		} else {
			// The id is shortened, as the error repeats it for each partition.
			p.Err = msg.Errorf(kerr.TransactionAbortable, "partition %d of %s is not part of the open transaction of transactional id "+
				"%.100q: abort the transaction", p.Partition, p.Name, t.id)
		}
	}
}

func (t *transaction) setNumber(in msg.TopicPartition, number int64) {
	if number == 0 {
		return
	}
	if t.numbers == nil {
		t.numbers = map[msg.TopicPartition]int64{}
	}
	t.numbers[in] = number
}

// register adds partitions to the open transaction, or begins one with them.
func (c *core) register(t *transaction, q *msg.AddToTransaction) {
	r := registration{request: q}
	for _, p := range q.Partitions {
		if t.status == ongoing && t.has(p.TopicPartition) {
			continue
		}
		topic, known := c.image.TopicByID(p.Topic)
		if !known || !topic.Has(p.Partition) {
			// The partition may be newer than this node's image. Only a partition that was known here can later be recognised
			// as deleted.
			c.waitForTopic(q, p)
			return
		}
		r.added = append(r.added, partition{p.TopicPartition, topic.Name})
	}
	switch {
	case len(r.added) == 0:
		c.answer(q, nil)
	case t.status == ongoing && len(t.partitions) >= wideTransaction:
		c.holdRegistration(t, r)
	default:
		c.answer(q, c.storeRegistrations(t, r))
	}
}

// storeRegistrations writes one record with the partitions of all registrations. It changes nothing if that would be too large.
func (c *core) storeRegistrations(t *transaction, all ...registration) error {
	s := t.state
	if s.status != ongoing {
		s.partitions, s.started = nil, milliseconds(c.now)
	}
	before := len(s.partitions)
	s.partitions = slices.Clip(s.partitions) // so that appending copies them
	for _, r := range all {
		s.partitions, s.version = append(s.partitions, r.added...), r.request.Version
	}
	slices.SortFunc(s.partitions, comparePartitions)
	s.partitions = slices.Compact(s.partitions)
	s.status, s.metadata = ongoing, c.image.Offset()
	if size := statelog.SizeOf(recordOf(t.id, &s)); size > c.settings.maxRecord {
		return msg.Errorf(kerr.InvalidRequest, "the transaction of transactional id %q would have %d partitions, which take %d "+
			"bytes, more than max.message.bytes of %s allows: end it sooner", t.id, len(s.partitions), size, msg.TransactionsTopic)
	}
	if t.status != ongoing {
		t.abortAt = c.now.Add(t.timeout)
	}
	c.store(t, s)
	t.events.add(event{at: c.now, kind: registered, producer: s.producer, epoch: s.epoch, count: len(s.partitions) - before})
	return nil
}

// waitForTopic lets a request wait for an image that has a partition.
func (c *core) waitForTopic(q request, p msg.TransactionPartitionID) {
	c.wait(q, &c.forTopics, func() error {
		return msg.Errorf(kerr.UnknownTopicOrPartition, "partition %d of topic %s (%s) does not exist: check the topic",
			p.Partition, p.Name, p.Topic)
	})
	c.wakeAt(c.now.Add(imageInterval))
}
