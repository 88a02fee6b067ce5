package main

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/bench/figures"
	"github.com/troupe/troupe/test/bench/trio"
)

const (
	// trickle is the interval between two records of a partition, and so the shortest gap that can be measured.
	trickle = 200 * time.Millisecond
	// quiet is how long no partition may move before a group counts as settled. It is longer than two heartbeats.
	quiet = 5 * time.Second
	// patience limits how long a group may take to settle, and to take over the partitions of a dead member.
	patience = time.Minute
)

// pause measures how long consumption stops when a member joins, leaves or dies.
type pause struct {
	name                string
	members, partitions int
	opts                []option
}

// whileFed returns a measurement that does another one with a new topic, whose partitions all get records.
func (p pause) whileFed(measure measurement) measurement {
	return func(ctx context.Context, t *figures.Table, c *trio.Cluster, topic string) error {
		if err := create(ctx, c, topic, p.partitions); err != nil {
			return err
		}
		defer remove(ctx, c, topic)
		feeding, stop := context.WithCancel(ctx)
		var feed sync.WaitGroup
		var failed error
		feed.Go(func() { failed = p.feed(feeding, c, topic) })
		err := measure(ctx, t, c, topic)
		stop()
		feed.Wait()
		if failed != nil {
			return failed
		}
		return err
	}
}

// feed sends a record to every partition each trickle, until ctx ends.
func (p pause) feed(ctx context.Context, c *trio.Cluster, topic string) error {
	cl, err := client(c, kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))
	if err != nil {
		return err
	}
	defer cl.Close()
	var failed atomic.Pointer[error]
	for tick := time.NewTicker(trickle); ctx.Err() == nil; <-tick.C {
		for i := range p.partitions {
			cl.Produce(context.WithoutCancel(ctx), &kgo.Record{Partition: int32(i), Value: []byte("drop")}, func(_ *kgo.Record, err error) {
				if err != nil {
					failed.Store(&err)
				}
			})
		}
	}
	if err := cl.Flush(context.WithoutCancel(ctx)); err != nil {
		return err
	}
	if err := failed.Load(); err != nil {
		return fmt.Errorf("feeding the partitions: %w", *err)
	}
	return nil
}

// kill waits until the group is settled, kills one member, and waits until others consume its partitions.
func (p pause) kill(ctx context.Context, t *figures.Table, c *trio.Cluster, topic string) error {
	w := newWatch(p.partitions)
	var crew []*member
	defer func() {
		for _, m := range crew {
			m.close()
		}
	}()
	for i := range p.members {
		m, err := join(c, topic, topic, i, w, p.opts)
		if err != nil {
			return err
		}
		crew = append(crew, m)
	}
	if err := until(ctx, "the group to settle", func() bool { return w.settled(p.members, quiet) }); err != nil {
		return err
	}
	ready := w.ready()
	err := p.visit(ctx, t, c.Name, w, func() (leave func(), err error) {
		guest, err := join(c, topic, topic, p.members, w, p.opts)
		return func() { guest.client.LeaveGroup(); guest.close() }, err
	})
	if err != nil {
		return err
	}
	w.calm()
	before := w.state()
	victim := crew[before[0].member]
	victim.die()
	killed := time.Now()
	err = until(ctx, "the others to take over", func() bool { return p.takenOver(w.state(), victim.number, killed) })
	if err != nil {
		return err
	}
	time.Sleep(quiet) // the rebalance may also interrupt other partitions
	p.tell(t, c.Name, w, ready, before, victim)
	return nil
}

// visit measures how long partitions have no reader while another member joins, and while it leaves again.
func (p pause) visit(ctx context.Context, t *figures.Table, contender string, w *watch, join func() (leave func(), err error)) error {
	w.calm()
	time.Sleep(quiet / 2)
	t.Add(p.name+": longest gap at rest, ms", contender, float64(w.calm().Milliseconds()))
	leave, err := join()
	if err != nil {
		return err
	}
	err = until(ctx, "the group to settle with another member", func() bool { return w.settled(p.members+1, quiet) })
	joined := w.calm()
	leave()
	if err == nil {
		err = until(ctx, "the group to settle after a member has left", func() bool { return w.settled(p.members, quiet) })
	}
	if err == nil {
		t.Add(p.name+": longest gap when a member joins, ms", contender, float64(joined.Milliseconds()))
		t.Add(p.name+": longest gap when a member leaves, ms", contender, float64(w.calm().Milliseconds()))
	}
	return err
}

// takenOver reports whether every partition is consumed again, and none by the dead member.
func (p pause) takenOver(now []consumption, dead int, killed time.Time) bool {
	for _, n := range now {
		if n.member == dead || n.last.Before(killed) {
			return false
		}
	}
	return true
}

func (p pause) tell(t *figures.Table, contender string, w *watch, ready time.Duration, before []consumption, victim *member) {
	var again time.Time
	var gap time.Duration
	moved := 0
	for i, now := range w.state() {
		if before[i].member == victim.number {
			if now.taken.After(again) {
				again = now.taken
			}
			continue
		}
		gap = max(gap, now.longest)
		if now.member != before[i].member {
			moved++
		}
	}
	add := func(what string, v float64) { t.Add(p.name+": "+what, contender, v) }
	add(fmt.Sprintf("%d members start to all consumed as it stays, s", p.members), ready.Seconds())
	add("detection to all of the dead member's consumed again, ms", float64(again.Sub(victim.expires()).Milliseconds()))
	add("others' longest gap, ms", float64(gap.Milliseconds()))
	add("others that moved", float64(moved))
}

func until(ctx context.Context, what string, is func() bool) error {
	for begun := time.Now(); ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
		if is() {
			return nil
		}
		if time.Since(begun) > patience {
			return fmt.Errorf("waited %s for %s", patience, what)
		}
	}
	return ctx.Err()
}
