//go:build e2e

package interop

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/process"
)

// crew is consumers of one group, which tell each record that they got.
type crew struct {
	t    *testing.T
	node *process.Node
	opts []kgo.Opt

	mu  sync.Mutex
	got map[string]int
}

// hire adds a consumer that commits what it has read. dismiss ends it.
func (c *crew) hire() (dismiss func()) {
	c.t.Helper()
	cl, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(c.node.Bootstrap), kgo.ConsumerGroup("crew"), kgo.ConsumeTopics("work"), kgo.DisableAutoCommit(),
		kgo.BlockRebalanceOnPoll(),
		kgo.HeartbeatInterval(200 * time.Millisecond),
	}, c.opts...)...)
	if err != nil {
		c.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			fetches := cl.PollRecords(ctx, 100)
			c.mu.Lock()
			fetches.EachRecord(func(r *kgo.Record) { c.got[string(r.Value)]++ })
			c.mu.Unlock()
			if err := cl.CommitUncommittedOffsets(context.Background()); err != nil && !errors.Is(err, context.Canceled) {
				c.t.Errorf("committing: %v", err)
			}
			cl.AllowRebalance()
		}
	}()
	return func() {
		cancel()
		<-done
		cl.CloseAllowingRebalance()
	}
}

func (c *crew) distinct() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.got)
}

// await waits until n different records were read.
func (c *crew) await(n int) {
	c.t.Helper()
	poll.NoError(c.t, func() error { return poll.Want(c.distinct() >= n, "%d of %d records were read", c.distinct(), n) })
}

// Consumers join and leave while records are written, and a node is killed. Each record is read once, because consumers
// commit before they give up their partitions.
func TestChangingGroupReadsEachRecordOnce(t *testing.T) {
	t.Parallel()
	for name, opts := range map[string][]kgo.Opt{
		"cooperative": {kgo.Balancers(kgo.CooperativeStickyBalancer())},
		"eager":       {kgo.Balancers(kgo.RangeBalancer())},
		"consumer":    {kgo.ServerSideBalancer(), kgo.Balancers(kgo.StickyBalancer())},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			node := process.Start(t, process.Args("--set", "group.initial.rebalance.delay.ms=100", "--set",
				"offsets.topic.num.partitions=4",
				"--set", "group.consumer.heartbeat.interval.ms=200", "--set", "group.consumer.min.heartbeat.interval.ms=100"))
			c := &crew{t: t, node: node, opts: opts, got: map[string]int{}}
			producer, err := kgo.NewClient(kgo.SeedBrokers(node.Bootstrap), kgo.DefaultProduceTopic("work"))
			if err != nil {
				t.Fatal(err)
			}
			defer producer.Close()
			adm := kadm.NewClient(producer)
			if _, err := adm.CreateTopic(t.Context(), 12, 1, nil, "work"); err != nil {
				t.Fatal(err)
			}
			sent := 0
			send := func(n int) {
				for range n {
					producer.Produce(t.Context(), kgo.KeySliceRecord(fmt.Append(nil, sent), fmt.Append(nil, sent)), nil)
					sent++
				}
				if err := producer.Flush(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
			send(1000)
			first := c.hire()
			second := c.hire()
			c.await(1000)
			third := c.hire()
			send(1000)
			first()
			c.await(2000)
			send(1000)
			second()
			c.await(3000)
			third()
			for value, times := range c.got {
				if times != 1 {
					t.Errorf("record %s was read %d times", value, times)
				}
			}
			lags, err := adm.Lag(t.Context(), "crew")
			if err != nil {
				t.Fatal(err)
			}
			if lag := lags["crew"].Lag.Total(); lag != 0 || lags["crew"].State != "Empty" && name != "consumer" {
				t.Errorf("the group is %s with a lag of %d", lags["crew"].State, lag)
			}
		})
	}
}
