package main

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// joinWait is how long the workers that have had records wait for the others. With batches, the first ones may hold all locks.
const joinWait = 3 * time.Second

// fetchWait is short, because franz-go fetches ahead, and an acknowledgement would wait behind a fetch that waits for locks.
const fetchWait = 10 * time.Millisecond

// fetchBytes has room for a worker's batch. With the default of 50 MiB, each of Kafka's fetches takes about 10 ms on a large backlog.
const fetchBytes = 128 << 10

// crew is the workers of a group.
type crew struct {
	load
	begin        chan struct{}
	joined, done atomic.Int64
}

// work returns the records per second whose acknowledgements are confirmed. The clock starts when the workers have joined.
func (c contender) work(ctx context.Context, l load) (rate float64, _ error) {
	group := fmt.Sprint("group", time.Now().UnixNano())
	if err := c.startAtEarliest(ctx, group); err != nil {
		return 0, err
	}
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	w := &crew{load: l, begin: make(chan struct{})}
	for range l.workers {
		running.Go(func() { stop(w.run(ctx, c.address, group)) })
	}
	await(ctx, time.Hour, func() bool { return w.joined.Load() > 0 })
	await(ctx, joinWait, func() bool { return w.joined.Load() == int64(l.workers) })
	began, before := time.Now(), w.done.Load()
	close(w.begin)
	await(ctx, c.span, func() bool { return w.done.Load() > int64(c.backlog)*9/10 })
	return float64(w.done.Load()-before) / time.Since(began).Seconds(), context.Cause(ctx)
}

func await(ctx context.Context, limit time.Duration, over func() bool) {
	for began := time.Now(); !over() && time.Since(began) < limit && ctx.Err() == nil; {
		time.Sleep(2 * time.Millisecond)
	}
}

func (c contender) startAtEarliest(ctx context.Context, group string) error {
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.address))
	if err != nil {
		return err
	}
	defer cl.Close()
	request := kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.auto.offset.reset", Value: new("earliest")}}}}}
	response, err := request.RequestWith(ctx, cl)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(response.Resources[0].ErrorCode)
}

// run is a worker with its own connection. It takes records, acknowledges them and waits for the confirmation, in turn.
func (w *crew) run(ctx context.Context, address, group string) error {
	var failed atomic.Bool
	opts := []kgo.Opt{kgo.SeedBrokers(address), kgo.ShareGroup(group), kgo.ConsumeTopics(topic), kgo.ShareMaxRecords(int32(w.batch)),
		kgo.FetchMaxWait(fetchWait), kgo.FetchMaxBytes(fetchBytes),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			if results.Error() != nil {
				failed.Store(true)
			}
		})}
	if w.batch == 1 {
		opts = append(opts, kgo.ShareMaxRecordsStrict())
	}
	cl, err := kgo.NewClient(opts...)
	if err != nil {
		return err
	}
	defer cl.Close()
	for first := true; ; {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		cl.MarkAcks(kgo.AckAccept)
		if err := cl.FlushAcks(ctx); err != nil {
			return err
		}
		if failed.Swap(false) || fetches.NumRecords() == 0 { // unconfirmed records are delivered again
			continue
		}
		w.done.Add(int64(fetches.NumRecords()))
		if first {
			first = false
			w.joined.Add(1)
			select {
			case <-w.begin:
			case <-ctx.Done():
			}
		}
	}
}
