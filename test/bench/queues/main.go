// Command queues compares work queues on this machine, in one run: share groups on Troupe and on Apache Kafka, both with franz-go, and
// a JetStream work queue that syncs each write.
//
// Workers drain a backlog of 100-byte records from one partition or stream. Each has its own connection, and takes records, works on
// them, acknowledges them and waits for the confirmation, in turn. The clock starts when all have had records, or after joinWait.
//
//	go run ./test/bench/queues [-nodes 1] [-rounds 3] [-contenders troupe,kafka,jetstream] [-only single] [-scale 1]
//
// Kafka needs Java 17 and Maven, and is warmed up first.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/test/bench/figures"
	"github.com/troupe/troupe/test/bench/trio"
)

// contender is a cluster with queues.
type contender struct {
	*trio.Cluster
	// fill creates a queue with n records.
	fill func(ctx context.Context, queue string, n int) error
	// join connects a worker that takes up to w.batch records at a time.
	join func(ctx context.Context, queue string, w work) (worker, error)
}

type worker interface {
	// take waits for records, and returns their number, which may be 0.
	take(ctx context.Context) (int, error)
	// acknowledge accepts them, and waits for the confirmation.
	acknowledge(ctx context.Context) error
	close()
}

// work is one measurement.
type work struct {
	workers, batch, backlog int
	// each is the time that a worker needs for a record.
	each time.Duration
}

func (w work) Title() string {
	switch {
	case w.each > 0:
		return fmt.Sprintf("%d workers, %v per record", w.workers, w.each)
	case w.batch == 1:
		return fmt.Sprintf("%d workers, single records", w.workers)
	}
	return fmt.Sprintf("%d workers, batches", w.workers)
}

var works = []work{{1, 500, 400_000, 0}, {20, 500, 400_000, 0}, {200, 500, 400_000, 0}, {1, 1, 30_000, 0}, {20, 1, 30_000, 0},
	{200, 1, 30_000, 0}, {20, 500, 30_000, 10 * time.Millisecond}}

func main() {
	trio.BecomeJetStreamNode()
	var o figures.Options
	o.Flags(3, 40*time.Minute)
	nodes := flag.Int("nodes", 1, "the nodes of each cluster, which all have a replica")
	names := flag.String("contenders", "troupe,kafka,jetstream", "what to compare")
	o.Main("queues", func(ctx context.Context, dir string) error {
		var all []contender
		for name := range strings.SplitSeq(*names, ",") {
			c, err := start(ctx, dir, name, *nodes)
			if c.Cluster != nil {
				defer c.Kill()
			}
			if err != nil {
				return fmt.Errorf("starting %s: %w", name, err)
			}
			all = append(all, c)
		}
		return run(ctx, o, all)
	})
}

func run(ctx context.Context, o figures.Options, all []contender) error {
	t, span, queues := figures.Table{}, time.Duration(o.Scale*float64(3*time.Second)), 0
	defer t.Print(os.Stdout)
	measure := func(t *figures.Table, c contender, w work) error {
		queues++
		if err := w.measure(ctx, t, c, fmt.Sprint("queue", queues), span); err != nil {
			return fmt.Errorf("%s on %s: %w", w.Title(), c.Name, err)
		}
		return nil
	}
	if at := slices.IndexFunc(all, func(c contender) bool { return c.Name == "kafka" }); at >= 0 {
		for _, w := range []work{works[0], works[1], works[4]} {
			if err := measure(&figures.Table{}, all[at], w); err != nil {
				return err
			}
		}
	}
	return figures.Each(o, works, func(_ int, w work) error {
		for _, c := range all {
			if err := measure(&t, c, w); err != nil {
				return err
			}
		}
		return nil
	})
}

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

func (w work) measure(ctx context.Context, t *figures.Table, c contender, queue string, span time.Duration) error {
	if err := c.fill(ctx, queue, w.backlog); err != nil {
		return err
	}
	ctx, stop := context.WithCancelCause(ctx)
	s := &shift{work: w, begin: make(chan struct{})}
	var running sync.WaitGroup
	defer running.Wait()
	defer stop(nil)
	for range w.workers {
		running.Go(func() {
			one, err := c.join(ctx, queue, w)
			if err == nil {
				defer one.close()
				err = s.run(ctx, one)
			}
			stop(err)
		})
	}
	await := func(limit time.Duration, over func() bool) {
		for began := time.Now(); !over() && time.Since(began) < limit && ctx.Err() == nil; {
			time.Sleep(2 * time.Millisecond)
		}
	}
	await(joinWait, func() bool { return s.joined.Load() == int64(w.workers) })
	began, cpu, before := time.Now(), c.CPUSeconds(), s.done.Load()
	close(s.begin)
	if w.each > 0 {
		span *= 3
	}
	await(span, func() bool { return s.done.Load() > int64(w.backlog)*9/10 })
	records, took, cpu := float64(s.done.Load()-before), time.Since(began), c.CPUSeconds()-cpu
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	s.report(t, c.Name, records/took.Seconds(), cpu/records)
	return nil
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
		if err := w.acknowledge(ctx); err != nil {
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
