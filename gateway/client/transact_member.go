package client

import (
	"context"
	"errors"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/gateway/client/order"
)

// transactor is the member of Transact. It reads ahead as any member does, and hands out the messages of all partitions together. It passes
// rebalances on only between transactions, so a transaction never has messages of a partition that was given up.
type transactor struct {
	*member
	// assigning is set during OnAssigned, in which the application may seek.
	assigning atomic.Bool

	// The member's mu guards the fields below.
	transacting bool
	// running has the messages of the current call.
	running []*order.Entry[queued]
	// rebalances counts the callbacks that run or wait. No transaction begins before they have returned.
	rebalances int
	// removed is set when a commit has shown that the member's partitions are lost.
	removed bool
}

// transactionBatch is what a call handles.
type transactionBatch struct {
	entries []*order.Entry[queued]
	// next has the offsets to commit.
	next map[TopicPartition]committedOffset
}

func newTransactor(ctx context.Context, g *group, timeout time.Duration, calls *handlerCalls) *transactor {
	cfg := g.cfg
	cfg.transactionTimeout, cfg.readCommitted, cfg.manualCommit = timeout, true, true
	cfg.maxBuffered = 2 * min(cfg.maxBuffered, math.MaxInt/2) // for the current transaction and the next
	t := &transactor{member: newMember(ctx, g, cfg, order.InBatches, 0, calls)}
	t.cfg.drain, t.subscription.listener = nil, t
	if onAssigned := cfg.onAssigned; onAssigned != nil {
		t.cfg.onAssigned = func(ctx context.Context, partitions []TopicPartition) {
			t.assigning.Store(true)
			defer t.assigning.Store(false)
			onAssigned(ctx, partitions)
		}
	}
	return t
}

// take waits for the next batch, which needs a call of finish. It returns nil when the membership ends.
func (t *transactor) take(ctx context.Context) *transactionBatch {
	t.mu.Lock()
	defer t.mu.Unlock()
	for ; ctx.Err() == nil && t.err == nil; t.changed.Wait() {
		if t.rebalances > 0 || !t.checkLease() {
			continue
		}
		if batch := t.collect(); len(batch.next) > 0 {
			t.transacting, t.running = true, batch.entries
			return batch
		}
		t.noteStarved()
	}
	return nil
}

// takeMore returns the messages for another call in the current transaction, or nil if none arrive in time, or if the transaction
// should end.
func (t *transactor) takeMore(ctx context.Context, patience time.Duration) *transactionBatch {
	deadline := time.Now().Add(patience)
	defer time.AfterFunc(patience, t.wakeWaiters).Stop()
	t.mu.Lock()
	defer t.mu.Unlock()
	for ; patience >= 0 && ctx.Err() == nil && t.err == nil && t.rebalances == 0 && t.checkLease(); t.changed.Wait() {
		if batch := t.collect(); len(batch.entries) > 0 {
			t.running = batch.entries
			return batch
		}
		if time.Until(deadline) <= 0 {
			break
		}
		t.noteStarved()
	}
	return nil
}

// noteHandled makes room for the messages after those of a call that has succeeded. Nothing but a transaction commits them, and if that
// fails, the membership ends.
func (t *transactor) noteHandled() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, e := range t.running {
		t.queue.Done(e)
	}
	t.pace.handled += len(t.running)
	t.running = nil
	t.resumeReading(t.capacity - 1)
}

func (t *transactor) noteCommitted(next map[TopicPartition]committedOffset) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for tp, o := range next {
		t.queue.Committed(partitionOf(tp), o.Offset)
		t.checkGap(tp, t.assignments[tp]) // no partition is given up during a transaction
	}
}

// collect takes the messages of a call from the queue, and adds the offsets of partitions that have only got markers. The caller
// holds mu.
func (t *transactor) collect() *transactionBatch {
	batch, counts := &transactionBatch{next: map[TopicPartition]committedOffset{}}, t.divide()
	var waiting, served []TopicPartition
	for _, tp := range t.turns {
		p := partitionOf(tp)
		if n := counts[tp]; n > 0 {
			batch.entries, batch.next[tp] = append(batch.entries, t.queue.Take(p, n)...), committedOffset{Offset: t.queue.OffsetAfter(p, n)}
			served = append(served, tp)
			continue
		}
		if next, ok := t.queue.Committable(p); ok {
			batch.next[tp] = committedOffset{Offset: next}
		}
		waiting = append(waiting, tp)
	}
	t.turns = append(waiting, served...)
	return batch
}

// backlogsPerTransaction is about how many partitions with a backlog share a transaction. Each costs the coordinator an offset.
const backlogsPerTransaction = 64

// divide returns how many messages each partition has in the next call. The partitions whose turn it is get one message after the
// other, each until its next one does not fit. The caller holds mu.
func (t *transactor) divide() map[TopicPartition]int {
	room, counts := t.room(), map[TopicPartition]int{}
	for parts := t.chooseParts(); len(parts) > 0; {
		open := parts[:0]
		for _, p := range parts {
			if p.taken < len(p.waiting) && room.admit(p) {
				open = append(open, p)
			} else {
				counts[p.TopicPartition] = p.taken
			}
		}
		parts = open
	}
	return counts
}

// chooseParts returns the partitions whose turn it is. The caller holds mu.
func (t *transactor) chooseParts() (parts []*transactionPart) {
	left := t.group.cfg.maxBuffered
	leastPart := max(1, left/backlogsPerTransaction)
	for _, tp := range t.turns {
		if left <= 0 {
			break
		}
		if waiting := t.queue.Peek(partitionOf(tp)); len(waiting) > 0 {
			parts, left = append(parts, &transactionPart{TopicPartition: tp, waiting: waiting}), left-min(len(waiting), leastPart)
		}
	}
	return parts
}

// room returns the limits of a call. They are those of one fetch, however much was read ahead, since a handler's time is limited.
func (t *transactor) room() transactionRoom {
	room := transactionRoom{messages: t.group.cfg.maxBuffered, memory: maxPartitionMemory, compressed: int(t.cfg.maxBytes),
		perPartition: math.MaxInt}
	if _, limitsPartitions := t.group.client.backend.(*kafkaBackend); limitsPartitions {
		room.perPartition = partitionFetchBytes
	}
	return room
}

// finish records the outcome of a transaction. A failure ends the membership.
func (t *transactor) finish(err error) {
	if err != nil {
		t.fail(err)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	defer t.changed.Broadcast()
	t.transacting = false
	if err != nil {
		_, fromHandler := errors.AsType[handlerError](err)
		t.removed = !fromHandler && errors.Is(err, ErrUnknownMember)
		for _, e := range t.running {
			t.queue.Abandon(e)
		}
	}
}

func (t *transactor) partitionsAssigned(partitions []TopicPartition) {
	if len(partitions) == 0 {
		return
	}
	t.beginRebalance()
	defer t.endRebalance()
	t.mu.Lock()
	failed := t.err != nil
	t.mu.Unlock()
	if !failed { // or else the next session gets them
		t.member.partitionsAssigned(partitions)
	}
}

func (t *transactor) partitionsRevoked(partitions []TopicPartition) { t.giveUp(partitions, false) }
func (t *transactor) partitionsLost(partitions []TopicPartition)    { t.giveUp(partitions, true) }

func (t *transactor) giveUp(partitions []TopicPartition, lost bool) {
	if len(partitions) == 0 {
		return
	}
	t.beginRebalance()
	defer t.endRebalance()
	t.mu.Lock()
	partitions = slices.DeleteFunc(partitions, func(tp TopicPartition) bool { return t.assignments[tp] == nil })
	lost = lost || t.removed
	t.mu.Unlock()
	if lost {
		t.member.partitionsLost(partitions)
	} else {
		t.member.partitionsRevoked(partitions)
	}
}

// beginRebalance waits for the current transaction, and holds the next one back until endRebalance.
func (t *transactor) beginRebalance() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.rebalances++
	for t.transacting {
		t.changed.Wait()
	}
}

func (t *transactor) endRebalance() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.rebalances--
	t.changed.Broadcast()
}
