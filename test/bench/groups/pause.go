package main

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/troupe/troupe/test/bench/trio"
)

const (
	// The partitions divide evenly among the members, and among one more.
	partitions, members = 12, 3
	// trickle is the interval between two records of a partition, and so the shortest pause that can be measured.
	trickle = 50 * time.Millisecond
	// phases is the number of groups with each protocol. A pause depends on the time until the next heartbeat, so their joins are
	// spread over its interval.
	phases = 4
)

var protocols = []struct {
	name string
	opts []kgo.Opt
}{
	{"cooperative-sticky", []kgo.Opt{kgo.Balancers(kgo.CooperativeStickyBalancer())}},
	{"KIP-848", []kgo.Opt{kgo.Balancers(kgo.StickyBalancer()), kgo.ServerSideBalancer()}}, // the uniform assignor
}

// pauses returns for each protocol the mean of its groups' longest pauses.
func (c contender) pauses(ctx context.Context) ([]time.Duration, error) {
	cl, err := c.connect(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	topic, err := createTopic(ctx, cl)
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	go func() {
		for tick := time.Tick(trickle); ctx.Err() == nil; <-tick {
			err := trio.ProduceAll(ctx, cl, partitions, func(i int) *kgo.Record { return &kgo.Record{Topic: topic, Partition: int32(i)} })
			if err != nil {
				stop(fmt.Errorf("feeding the partitions: %w", err))
			}
		}
	}()
	var all errgroup.Group
	var mu sync.Mutex
	means := make([]time.Duration, len(protocols))
	for i, p := range protocols {
		for phase := range time.Duration(phases) {
			all.Go(func() error {
				pause, err := c.pause(ctx, phase*heartbeat/phases, append([]kgo.Opt{kgo.ConsumeTopics(topic),
					kgo.HeartbeatInterval(heartbeat), kgo.ConsumerGroup(fmt.Sprintf("%s-%s-%d", topic, p.name, phase))}, p.opts...))
				mu.Lock()
				defer mu.Unlock()
				means[i] += pause / phases
				return err
			})
		}
	}
	if err := all.Wait(); context.Cause(ctx) == nil {
		return means, err
	}
	return nil, context.Cause(ctx)
}

// pause starts a group, and adds a member some time after it is balanced. It returns the longest time in which a partition was not
// consumed, until the group is balanced again.
func (c contender) pause(ctx context.Context, after time.Duration, opts []kgo.Opt) (time.Duration, error) {
	var w watch
	for member := 1; member <= members+1; member++ {
		if member > members {
			if _, err := w.awaitBalance(ctx, members); err != nil {
				return 0, err
			}
			time.Sleep(after)
		}
		cl, err := c.connect(opts...)
		if err != nil {
			return 0, err
		}
		defer cl.Close()
		go w.consume(ctx, cl, member)
	}
	return w.awaitBalance(ctx, members+1)
}

// watch records when each partition of a group was last consumed, and by which member.
type watch struct {
	mu      sync.Mutex
	member  [partitions]int
	last    [partitions]time.Time
	longest time.Duration
}

func (w *watch) consume(ctx context.Context, cl *kgo.Client, member int) {
	for fetches := cl.PollFetches(ctx); ctx.Err() == nil && !fetches.IsClientClosed(); fetches = cl.PollFetches(ctx) {
		w.mu.Lock()
		now := time.Now()
		for r := range fetches.RecordsAll() {
			w.longest = max(w.longest, now.Sub(w.last[r.Partition]))
			w.member[r.Partition], w.last[r.Partition] = member, now
		}
		w.mu.Unlock()
	}
}

// awaitBalance waits until n members consume equally many partitions. It returns the longest pause since its last call.
func (w *watch) awaitBalance(ctx context.Context, n int) (longest time.Duration, err error) {
	err = trio.Await(ctx, "a balanced group", func(context.Context) error {
		w.mu.Lock()
		defer w.mu.Unlock()
		counts := map[int]int{}
		for _, m := range w.member {
			if counts[m]++; m == 0 || counts[m] > partitions/n {
				return fmt.Errorf("got the members %v for the partitions, want %d with equal parts", w.member, n)
			}
		}
		longest, w.longest = w.longest, 0
		return nil
	})
	return longest, err
}
