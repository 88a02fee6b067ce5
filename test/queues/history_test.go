//go:build e2e

package queues

import (
	"fmt"
	"slices"
	"sync"
	"time"
)

// place is where a record is.
type place struct {
	partition int32
	offset    int64
}

// delivery is what a worker has seen and done with a record.
type delivery struct {
	worker string
	count  int
	// asked is when the fetch was sent, and got when its response came.
	asked, got time.Time
	// ended is when the worker sent outcome, or lost its connection. confirmed is when a response said that outcome holds.
	outcome          int8
	ended, confirmed time.Time
}

func (d *delivery) finishes() bool { return d.outcome == accept || d.outcome == reject }

func (d *delivery) String() string {
	at := func(t time.Time) string { return t.Format("04:05.000") }
	return fmt.Sprintf("delivery %d to %s (%s to %s; outcome %d sent %s, confirmed %s)", d.count, d.worker, at(d.asked), at(d.got),
		d.outcome, at(d.ended), at(d.confirmed))
}

// history is all that workers have seen.
type history struct {
	sync.Mutex
	deliveries map[place][]*delivery
	keys       map[place]string
	failure    error
}

// promises are what a history is checked against.
type promises struct {
	lock    time.Duration
	limit   int
	ordered bool
	// steady is set if no node has failed. A failover ends locks.
	steady bool
	// dead has the delivery count of each record with a dead letter.
	dead map[place]int
	// starts has where each log begins in the end, and deleted when a record was first known to be gone.
	starts  [partitions]int64
	deleted map[place]time.Time
}

// check returns the first promise that was broken for the records that were published, given in their order in each partition.
func (h *history) check(published []place, p promises) error {
	h.Lock()
	defer h.Unlock()
	type key struct {
		partition int32
		key       string
	}
	previous := map[key]place{}
	for _, at := range published {
		err := p.checkRecord(at, h.deliveries[at])
		k := key{at.partition, h.keys[at]}
		if before, some := previous[k]; err == nil && some && p.ordered && k.key != "" {
			err = p.checkOrder(before, h.deliveries[before], h.deliveries[at])
		}
		if previous[k] = at; err != nil {
			return fmt.Errorf("offset %d of partition %d: %w", at.offset, at.partition, err)
		}
	}
	return h.failure
}

func (p *promises) isDeleted(at place) bool { return at.offset < p.starts[at.partition] }

// checkLost compares a group's count with the deleted records. Those with an unconfirmed end may or may not be among the lost ones.
func (h *history) checkLost(got int64, p promises) error {
	h.Lock()
	defer h.Unlock()
	var least, most int64
	for partition, start := range p.starts {
		for offset := range start {
			at := place{int32(partition), offset}
			if _, dead := p.dead[at]; !dead && !slices.ContainsFunc(h.deliveries[at], (*delivery).finishes) {
				least++
			}
			if !slices.ContainsFunc(h.deliveries[at], func(d *delivery) bool { return d.finishes() && !d.confirmed.IsZero() }) {
				most++
			}
		}
	}
	if got < least || got > most {
		return fmt.Errorf("miscounted: got %d lost records, want %d to %d", got, least, most)
	}
	return nil
}

func (p *promises) checkRecord(at place, all []*delivery) error {
	has := func(outcome int8) bool {
		return slices.ContainsFunc(all, func(d *delivery) bool { return d.outcome == outcome })
	}
	switch count, dead := p.dead[at]; {
	case !dead && !has(accept) && !p.isDeleted(at):
		return fmt.Errorf("lost: got %v and no dead letter, want it accepted or dead-lettered", all)
	case dead && !has(reject) && count < p.limit:
		return fmt.Errorf("given up early: got a dead letter after %d deliveries, and %v", count, all)
	}
	shortest := p.lock * 98 / 100 // a simulated node's clock may be 1 % fast
	for _, d := range all {
		for _, later := range all {
			switch {
			case !p.deleted[at].IsZero() && later.asked.After(p.deleted[at]):
				return fmt.Errorf("delivered after its deletion: got %v", later)
			case later.count > p.limit:
				return fmt.Errorf("too many attempts: got %v", later)
			case d.finishes() && !d.confirmed.IsZero() && later.asked.After(d.confirmed):
				return fmt.Errorf("delivered after its acknowledgement: got %v after %v", later, d)
			case p.steady && later != d && later.count >= d.count && later.got.Before(d.asked.Add(shortest)) &&
				(d.ended.IsZero() || later.got.Before(d.ended) || later.count == d.count):
				return fmt.Errorf("locked twice: got %v beside %v", later, d)
			}
		}
	}
	return nil
}

// checkOrder compares the deliveries of a record with those of the one before it that has its key.
func (p *promises) checkOrder(at place, before, after []*delivery) error {
	for _, d := range after {
		finished := slices.ContainsFunc(before, func(b *delivery) bool { return b.finishes() && !b.ended.After(d.got) })
		again := slices.ContainsFunc(before, func(b *delivery) bool { return b.asked.After(d.got) })
		if again || !finished && p.dead[at] < p.limit && !p.isDeleted(at) {
			return fmt.Errorf("out of order: got %v, while offset %d with its key has %v", d, at.offset, before)
		}
	}
	return nil
}
