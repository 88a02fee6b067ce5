package group

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/statelog"
	"github.com/troupe/troupe/wal/invariants"
	"github.com/troupe/troupe/wal/record"
)

// Offsets that are committed in a transaction are pending until the transaction ends. They are written as transactional
// batches of the producer, without sequence numbers. A marker follows, which is a control batch, and then they are
// committed or forgotten:
//
//	offset   0      1      2      3         4
//	         t/0=5  t/0=7  t/1=3  t/0=6     commit
//	                P      P                P           P: the producer
//
// At the end t/1 is at 3, and t/0 at 6: of all committed offsets, the one that was written last counts, whenever its
// transaction ended.

// producer is what is known of a transactional producer that has written to this partition.
type producer struct {
	id int64
	// KnownProducer is what the log knows, too. It refuses earlier epochs.
	msg.KnownProducer
	// active is when the last batch or marker was written, in milliseconds.
	active int64
	// transactionalID is "" if another coordinator has registered the transaction: the log does not have it.
	transactionalID string
	// groups are those with pending offsets of this producer.
	groups map[string]bool
}

// producerOf returns the state of a producer, which is new if it was unknown.
func (c *core) producerOf(id int64) *producer {
	p, known := c.producers[id]
	if !known {
		p = &producer{id: id, groups: map[string]bool{}}
		c.producers[id] = p
	}
	return p
}

// checkProducer returns an error if a producer's epoch is over.
func (c *core) checkProducer(t msg.Producer) error {
	if p, known := c.producers[t.ID]; known && t.Epoch < p.Epoch {
		return msg.Errorf(kerr.InvalidProducerEpoch, "committing offsets for producer %d: epoch %d is older than %d, which it has now",
			t.ID, t.Epoch, p.Epoch)
	}
	return nil
}

// continuesTransaction reports whether a producer has an open transaction of this epoch here.
func (c *core) continuesTransaction(t msg.Producer) bool {
	p, known := c.producers[t.ID]
	return known && p.InTransaction && p.Epoch == t.Epoch
}

// commitPending stores offsets that become visible when their transaction is committed. The transaction coordinator knows
// that this partition takes part in it.
func (c *core) commitPending(q *msg.CommitOffsets) error {
	if err := c.checkProducer(q.Transaction.Producer); err != nil {
		return err
	}
	g, err := c.transactionalCommitter(q)
	if err != nil {
		return err
	}
	var records []record.Record
	for i := range q.Offsets {
		o := &q.Offsets[i]
		v, valid := c.acceptOffset(q, o)
		if !valid {
			continue
		}
		at := namedPartition{o.Topic, o.Partition}
		p := c.producerOf(q.Transaction.Producer.ID)
		p.begin(q.Transaction.Producer, c.now.UnixMilli())
		g.setPending(p, at, v)
		records = append(records, offsetRecord(g.id, at, v))
	}
	c.writePending(q.Transaction.Producer.ID, records)
	c.forgetUnused(g)
	return nil
}

// begin notes a batch of a transaction.
func (p *producer) begin(t msg.Producer, now int64) {
	p.Epoch, p.InTransaction, p.active = t.Epoch, true, now
	if t.TransactionalID != "" {
		p.transactionalID = t.TransactionalID
	}
}

// pendingBatch is the approximate maximum size of a batch of pending offsets.
const pendingBatch = 256 << 10

// writePending writes records as part of a producer's open transaction.
func (c *core) writePending(producer int64, records []record.Record) {
	for len(records) > 0 {
		size, n := 0, 0
		for n < len(records) && (n == 0 || size+statelog.SizeOf(records[n]) <= pendingBatch) {
			size += statelog.SizeOf(records[n])
			n++
		}
		if invariants.Enabled {
			invariants.AtLeast(len(c.producers[producer].groups), 1, "offsets of a transaction wait for its marker")
		}
		b := record.Build(records[:n], c.now)
		b.StampProducer(producer, c.producers[producer].Epoch, -1)
		b.StampTransaction()
		c.out.WriteBatch(b)
		records = records[n:]
	}
}

// writeMarkers ends transactions. Their pending offsets are committed, or forgotten.
func (c *core) writeMarkers(q *msg.WriteMarkers) {
	for i := range q.Markers {
		m := &q.Markers[i]
		var known *msg.KnownProducer
		if p := c.producers[m.ProducerID]; p != nil {
			known = &p.KnownProducer
		}
		repeated, err := m.Check(known)
		if m.Err = err; err != nil {
			continue
		}
		c.endRegistrations(m)
		if repeated {
			continue
		}
		marker := record.Marker{ProducerID: m.ProducerID, ProducerEpoch: m.Epoch, Commit: m.Commit, CoordinatorEpoch: m.CoordinatorEpoch}
		c.out.WriteBatch(record.BuildMarker(marker, c.now))
		if m.Commit {
			c.notePendingJumps(m.ProducerID)
		}
		c.endTransaction(marker, c.now.UnixMilli())
	}
	c.answer(q, nil)
}

// endTransaction applies a marker. The latest committed offset of a partition is the one that was written last.
func (c *core) endTransaction(m record.Marker, now int64) {
	p := c.producerOf(m.ProducerID)
	for _, id := range slices.Sorted(maps.Keys(p.groups)) {
		g := c.groups[id]
		pending := g.pending[p.id]
		delete(g.pending, p.id)
		for _, at := range pending.partitions(nil) {
			v, _ := pending.get(at)
			if old, some := g.offsets.get(at); m.Commit && (!some || old.position < v.position) {
				g.offsets.set(at, v)
				g.measureCommit(at, v)
			}
		}
		c.forgetUnused(g)
	}
	clear(p.groups)
	p.Epoch, p.CoordinatorEpoch, p.InTransaction, p.active = m.ProducerEpoch, m.CoordinatorEpoch, false, now
}

// forgetProducers forgets producers without a transaction that have been inactive for longer than the partition itself
// remembers them.
func (c *core) forgetProducers() {
	for id, p := range c.producers {
		if !p.InTransaction && c.now.UnixMilli()-p.active > 2*c.settings.producerExpiry.Milliseconds() {
			delete(c.producers, id)
		}
	}
}
