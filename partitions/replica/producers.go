package replica

import (
	"math"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/leadership"
	"github.com/troupe/troupe/wal/invariants"
	"github.com/troupe/troupe/wal/record"
)

// producerWindow is how many of a producer's last batches are recognized when they are sent again (KIP-98: a producer
// has at most five requests in flight).
const producerWindow = 5

// producers is the state of the idempotent producers that write to a partition, in two layers. The settled layer
// follows the committed log, so it is the same on every replica and never goes back. On a leader, the pending layer
// lies over it: the batches that are proposed and not committed. It is discarded when the leader steps down, so that
// the state goes back with a log that is truncated.
type producers struct {
	settled map[int64]*producer
	// Each settled producer is in one of two lists: in idle, by settledAt, if it has no open transaction, and otherwise in
	// open, by the first offset of that transaction. Only those in idle are forgotten.
	idle, open producerList
	pending    map[int64]*pendingProducer
	spare      []*pendingProducer // removed from pending, for reuse
	unsaved    bool               // a batch or marker was settled after the state was last saved

	expiry     int64 // milliseconds after which an idle producer is forgotten (producer.id.expiration.ms)
	maxSettled int   // limit of len(settled): the producer that has been idle for the longest is forgotten first
	census     *Census
	health     leadership.Health // no producer expires by a clock that is not trusted

	nextLimitLog int64 // when a producer beyond max.producer.ids.per.partition is logged again, in milliseconds
}

// producer is the state of one producer. Its window holds n batches of its epoch, up to producerWindow, oldest first.
// The first sequence of each follows the last one of the batch before it, unless the epoch is below 0. There are none
// if the epoch is only known from a transaction marker, or from batches without sequence numbers.
type producer struct {
	id          int64
	epoch       int16
	n           uint8
	transaction transactionState
	// coordinatorEpoch is the leader epoch of the transaction coordinator that wrote the last marker, 0 if there is none.
	coordinatorEpoch int32
	window           [producerWindow]producedBatch
	// settledAt is when the last batch or marker was settled here, in milliseconds.
	settledAt int64
	// firstOffset is that of the open transaction.
	firstOffset int64
	// lastOffset is that of the last batch or marker that was settled since the replica was opened, or 0.
	lastOffset int64

	older, newer *producer
}

// pendingProducer is a producer's state after everything that is proposed. The newest batch or marker is in the frame at
// index.
type pendingProducer struct {
	producer
	index uint64
}

type producedBatch struct {
	first, last int32 // sequence numbers
	base        int64 // offset of the first record
	timestamp   int64 // the batch's max timestamp
	index       uint64
}

func newProducers(expiry int64, maxSettled int, census *Census) *producers {
	return &producers{
		census:     census,
		health:     leadership.Unmonitored{},
		expiry:     expiry,
		maxSettled: maxSettled,
	}
}

// lookup returns the newest state of a producer, or nil if it is unknown.
func (t *producers) lookup(id, now int64) *producer {
	if p := t.pending[id]; p != nil {
		return &p.producer
	}
	t.expire(now)
	return t.settled[id]
}

// check decides about a producer's batch, as Kafka's ProducerAppendInfo does. dup is the batch in the window that it
// repeats, err is why it can't be appended. If the epoch is -1, there is none, and sequences may have gaps. Only
// coordinators write batches without sequence numbers; these are checked for their epoch alone.
func (t *producers) check(b record.Batch, now int64) (dup *producedBatch, err error) {
	p := t.lookup(b.ProducerID(), now)
	if p == nil {
		return nil, nil // all its records may have been deleted, so any sequence is accepted
	}
	if b.ProducerEpoch() < p.epoch {
		return nil, msg.Errorf(kerr.InvalidProducerEpoch,
			"appending for producer %d: epoch %d is older than %d, which wrote here before; request a new producer id or epoch",
			p.id, b.ProducerEpoch(), p.epoch)
	}
	first, last := b.BaseSequence(), b.LastSequence()
	if first < 0 {
		return nil, nil
	}
	want := int32(0) // a new epoch begins anew
	if b.ProducerEpoch() == p.epoch {
		for i := range p.window[:p.n] {
			if w := &p.window[i]; w.first == first && w.last == last {
				return w, nil
			}
		}
		want = p.nextSequence()
	}
	if first != want && p.epoch >= 0 {
		return nil, outOfOrder(b, want)
	}
	if p.transaction == openTransaction && !b.Transactional() {
		return nil, msg.Errorf(kerr.InvalidTxnState,
			"appending for producer %d: it has an open transaction, and the batch is not part of it; commit or abort first", p.id)
	}
	return nil, nil
}

// hasSequence reports whether check knows which sequence a producer must continue with.
func (t *producers) hasSequence(id, now int64) bool {
	p := t.lookup(id, now)
	return p != nil && p.epoch >= 0
}

func outOfOrder(b record.Batch, want int32) error {
	return msg.Errorf(kerr.OutOfOrderSequenceNumber,
		"appending for producer %d, epoch %d: sequence %d came where %d is next; batches before it are missing",
		b.ProducerID(), b.ProducerEpoch(), b.BaseSequence(), want)
}

// nextSequence returns the sequence number that follows the window. After MaxInt32 comes 0.
func (p *producer) nextSequence() int32 {
	if last := p.lastSequence(); last != math.MaxInt32 {
		return last + 1
	}
	return 0
}

// lastSequence returns the last sequence number of the window, or -1 if that is empty.
func (p *producer) lastSequence() int32 {
	if p.n == 0 {
		return -1
	}
	return p.window[p.n-1].last
}

// add makes the batch the newest of the window. A transactional one begins a transaction if none is open.
func (p *producer) add(b record.Batch, index uint64) {
	if b.ProducerEpoch() != p.epoch {
		p.epoch, p.n = b.ProducerEpoch(), 0
	}
	if b.Transactional() && p.transaction != openTransaction {
		p.transaction, p.firstOffset = openTransaction, b.BaseOffset()
	}
	if b.BaseSequence() < 0 {
		return
	}
	if p.n == producerWindow {
		copy(p.window[:], p.window[1:])
		p.n--
	}
	p.window[p.n] = producedBatch{
		first: b.BaseSequence(), last: b.LastSequence(),
		base: b.BaseOffset(), timestamp: b.MaxTimestamp(), index: index,
	}
	p.n++
}

// propose adds a batch to the pending state. The batch is stamped with its offset, and proposed in the frame at index.
func (t *producers) propose(b record.Batch, index uint64, now int64) {
	p := t.overlay(b.ProducerID(), b.ProducerEpoch(), now)
	p.add(b, index)
	p.index = index
}

// overlay returns a producer's pending state. If there is none, it begins as a copy of the settled state.
func (t *producers) overlay(id int64, epoch int16, now int64) *pendingProducer {
	p := t.pending[id]
	if p != nil {
		return p
	}
	p = t.newPending()
	if s := t.lookup(id, now); s != nil {
		p.producer = *s
		p.older, p.newer = nil, nil
	} else {
		p.id, p.epoch = id, epoch
	}
	if t.pending == nil {
		t.pending = map[int64]*pendingProducer{}
	}
	t.pending[id] = p
	return p
}

func (t *producers) newPending() *pendingProducer {
	n := len(t.spare)
	if n == 0 {
		return &pendingProducer{}
	}
	p := t.spare[n-1]
	t.spare = t.spare[:n-1]
	*p = pendingProducer{}
	return p
}

// settle adds a batch of the committed frame at index to the settled state.
func (t *producers) settle(b record.Batch, index uint64, now int64) {
	p := t.settledState(b.ProducerID(), b.ProducerEpoch())
	was := p.transaction
	p.lastOffset = b.LastOffset()
	p.add(b, index)
	t.settleAt(p, was, index, now)
}

// settledState returns the settled state of a producer, which is new if it was unknown.
func (t *producers) settledState(id int64, epoch int16) *producer {
	p := t.settled[id]
	if p == nil {
		p = &producer{id: id, epoch: epoch}
		t.put(p)
		t.idle.push(p)
		t.census.add(1)
	}
	return p
}

// put adds a settled producer. Most partitions have none, and no map.
func (t *producers) put(p *producer) {
	if t.settled == nil {
		t.settled = map[int64]*producer{}
	}
	t.settled[p.id] = p
}

// settleAt completes a change of a producer's settled state by the frame at index. was is the state of its transaction
// before that.
func (t *producers) settleAt(p *producer, was transactionState, index uint64, now int64) {
	p.settledAt, t.unsaved = now, true
	switch {
	case was != openTransaction:
		t.idle.remove(p)
		t.link(p)
	case p.transaction != openTransaction:
		t.open.remove(p)
		t.link(p)
	}
	t.expire(now)
	if over := t.pending[p.id]; over != nil && over.index <= index {
		delete(t.pending, p.id)
		t.recycle(over)
	}
}

const maxSpareProducers = 64

func (t *producers) recycle(p *pendingProducer) {
	if len(t.spare) < maxSpareProducers {
		t.spare = append(t.spare, p)
	}
}

// rollback discards the pending state.
func (t *producers) rollback() { clear(t.pending) }

// link adds a producer to the list that its state belongs to, as the newest. If the clock has gone back, it still counts
// as the newest.
func (t *producers) link(p *producer) {
	if p.transaction == openTransaction {
		t.open.push(p)
		return
	}
	if n := t.idle.newest; n != nil {
		p.settledAt = max(p.settledAt, n.settledAt)
	}
	t.idle.push(p)
}

// expire forgets the producers that have been idle for too long, and those above the limits. Those with an open
// transaction stay.
func (t *producers) expire(now int64) {
	for p := t.idle.oldest; p != nil && (now-p.settledAt >= t.expiry && t.health.TrustsClock() || t.overLimit()); p = t.idle.oldest {
		if invariants.Enabled {
			invariants.Check(p.transaction != openTransaction, "a producer with an open transaction is never forgotten")
		}
		t.idle.remove(p)
		delete(t.settled, p.id)
		t.census.add(-1)
	}
}

// overLimit reports whether too many producers are known, here or on the whole node.
func (t *producers) overLimit() bool {
	return len(t.settled) > t.maxSettled || len(t.settled) > reservedProducers && t.census.full()
}

// leaveCensus removes the producers from the census, when the table is no longer used.
func (t *producers) leaveCensus() {
	t.census.add(-len(t.settled))
	t.census = &Census{}
}
