package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/test/bench/figures"
)

// joinWait is how long the workers that have records wait for the others. A member of Kafka's group may need two heartbeats.
const joinWait = 12 * time.Second

// shift is the workers of one measurement.
type shift struct {
	work
	begin        chan struct{}
	joined, done atomic.Int64

	mu        sync.Mutex
	latencies []time.Duration
}

// beginShift fills a queue, and returns when its workers have begun. The context ends when one fails, and stop ends them all.
func (w work) beginShift(ctx context.Context, c contender, queue string) (_ context.Context, s *shift, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	if err := c.fill(ctx, queue, w); err != nil {
		cancel(err)
	}
	s = &shift{work: w, begin: make(chan struct{})}
	var running sync.WaitGroup
	for range w.workers {
		running.Go(func() {
			one, err := c.join(ctx, queue, w)
			if err == nil {
				defer one.close()
				err = s.run(ctx, one)
			}
			cancel(err)
		})
	}
	await(ctx, joinWait, func() bool { return s.joined.Load() == int64(w.workers) })
	close(s.begin)
	return ctx, s, func() {
		cancel(nil)
		running.Wait()
	}
}

func await(ctx context.Context, limit time.Duration, over func() bool) {
	for began := time.Now(); !over() && time.Since(began) < limit && ctx.Err() == nil; {
		time.Sleep(2 * time.Millisecond)
	}
}

func (w work) measure(ctx context.Context, t *figures.Table, c contender, queue string, span time.Duration) error {
	ctx, s, stop := w.beginShift(ctx, c, queue)
	defer stop()
	began, cpu, before := time.Now(), c.CPUSeconds(), s.done.Load()
	if w.each > 0 {
		span *= 3
	}
	await(ctx, span, func() bool { return s.done.Load() > int64(w.backlog)*9/10 })
	records, took, cpu := float64(s.done.Load()-before), time.Since(began), c.CPUSeconds()-cpu
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	s.report(t, c.Name, records/took.Seconds(), cpu/records)
	return nil
}

// measureFailover kills the group's coordinator after its log has grown for a while, and measures the longest time in which no
// acknowledgement is confirmed.
func measureFailover(ctx context.Context, t *figures.Table, c contender, after time.Duration) error {
	const queue, observed = "failover", 20 * time.Second
	ctx, s, stop := spread.beginShift(ctx, c, queue)
	defer stop()
	await(ctx, after, func() bool { return s.done.Load() > int64(s.backlog)/2 })
	t.Add("failover: acknowledgements before it", c.Name, float64(s.done.Load()))
	if err := (shares{c.Cluster}).killCoordinator(ctx, queue); err != nil {
		return err
	}
	done, since, longest := s.done.Load(), time.Now(), time.Duration(0)
	await(ctx, observed, func() bool {
		if longest = max(longest, time.Since(since)); s.done.Load() > done {
			done, since = s.done.Load(), time.Now()
		}
		return done > int64(s.backlog)*9/10
	})
	t.Add("failover: longest pause, s", c.Name, longest.Seconds())
	return context.Cause(ctx)
}

func (s *shift) run(ctx context.Context, w worker) error {
	for first := true; ctx.Err() == nil; {
		n, err := w.take(ctx)
		if err != nil {
			return err
		} else if n == 0 {
			continue
		}
		if !first && s.each > 0 {
			s.labour(ctx, n)
		}
		sent := time.Now()
		if err := w.acknowledge(ctx); errors.Is(err, errUnconfirmed) {
			continue
		} else if err != nil {
			return err
		}
		if first {
			first = false
			s.joined.Add(1)
			select {
			case <-s.begin:
			case <-ctx.Done():
			}
			continue
		}
		if s.each == 0 {
			s.done.Add(int64(n))
		}
		s.mu.Lock()
		s.latencies = append(s.latencies, time.Since(sent))
		s.mu.Unlock()
	}
	return nil
}

// labour takes the time for n records. A sleep that is too long shortens the next.
func (s *shift) labour(ctx context.Context, n int) {
	for i, began := 1, time.Now(); i <= n && ctx.Err() == nil; i++ {
		time.Sleep(time.Until(began.Add(time.Duration(i) * s.each)))
		s.done.Add(1)
	}
}

func (s *shift) report(t *figures.Table, name string, rate, cpu float64) {
	if s.each > 0 {
		t.Add(s.Title()+": % of the ideal rate", name, 100*rate*s.each.Seconds()/float64(s.workers))
		return
	}
	t.Add(s.Title()+": records/s", name, rate)
	t.Add(s.Title()+": broker CPU µs/record", name, cpu*1e6)
	s.mu.Lock()
	defer s.mu.Unlock()
	if slices.Sort(s.latencies); len(s.latencies) > 0 {
		for _, p := range []int{50, 99} {
			t.Add(fmt.Sprintf("%s: ack p%d ms", s.Title(), p), name, s.latencies[len(s.latencies)*p/100].Seconds()*1000)
		}
	}
}
