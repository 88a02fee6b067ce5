package replica

import (
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/invariants"
	"github.com/troupe/troupe/wal/record"
)

// transactionState says whether a producer has a transaction in this partition.
type transactionState uint8

const (
	// noTransaction: as far as is known, the producer never had a transaction here.
	noTransaction transactionState = iota
	// openTransaction: a transactional batch is in the log, and the marker that ends its transaction is not.
	openTransaction
	// endedTransaction: a marker was written after the producer's last batch.
	endedTransaction
)

// inTransaction reports whether a producer has an open transaction of this epoch.
func (t *producers) inTransaction(id int64, epoch int16, now int64) bool {
	p := t.lookup(id, now)
	return p != nil && p.transaction == openTransaction && p.epoch == epoch
}

// checkMarker decides about a marker, as msg.Marker.Check says.
func (c *Core) checkMarker(m *msg.Marker, now int64) (repeated bool, err error) {
	p := c.producers.lookup(m.ProducerID, now)
	if p == nil {
		return m.Check(nil)
	}
	return m.Check(&msg.KnownProducer{
		Epoch: p.epoch, CoordinatorEpoch: p.coordinatorEpoch, InTransaction: p.transaction == openTransaction,
		Number: c.registrations.number(p),
	})
}

// end applies a marker to a producer's state.
func (p *producer) end(m record.Marker) {
	if m.ProducerEpoch != p.epoch {
		p.epoch, p.n = m.ProducerEpoch, 0
	}
	p.transaction, p.coordinatorEpoch = endedTransaction, m.CoordinatorEpoch
}

// proposeMarker adds a marker to the pending state. It was proposed in the frame at index.
func (t *producers) proposeMarker(m record.Marker, index uint64, now int64) {
	p := t.overlay(m.ProducerID, m.ProducerEpoch, now)
	if invariants.Enabled {
		invariants.AtLeast(m.ProducerEpoch, p.epoch, "a marker never ends a transaction of a later epoch")
	}
	p.end(m)
	p.index = index
}

// settleMarker adds a marker of the committed frame at index to the settled state. It returns the first offset of the
// transaction that the marker ends, or -1 if none was open.
func (t *producers) settleMarker(m record.Marker, offset int64, index uint64, now int64) (first int64) {
	p := t.settledState(m.ProducerID, m.ProducerEpoch)
	p.lastOffset = offset
	was := p.transaction
	first = -1
	if was == openTransaction {
		first = p.firstOffset
	}
	p.end(m)
	t.settleAt(p, was, index, now)
	return first
}
