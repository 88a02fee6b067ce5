//go:build e2e

//troupe:simulated
//troupe:race

package delays

import (
	"context"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/sim"
)

// uncommitted returns all records of the target, as a consumer with Kafka's defaults gets them.
func uncommitted(t *testing.T, c client.Client) (all []client.Message) {
	t.Helper()
	for m, err := range c.Consumer(target, client.From(client.Earliest()), client.UntilEnd()).Messages(t.Context()) {
		check(t, err)
		all = append(all, m)
	}
	return all
}

// keyed returns a message whose key is the first letter of its value.
func keyed(value string, delay time.Duration) client.Message {
	m := delayed(value, delay)
	m.Key = m.Value[:1]
	return m
}

func limitTarget(t *testing.T, c client.Client, bytes string) {
	check(t, c.Admin().SetTopicConfigs(t.Context(), target, map[string]string{"max.message.bytes": bytes}))
}

func TestARejectedRecordHoldsBackOnlyItsKeyUntilItIsAcceptedOrDeleted(t *testing.T) {
	sim.Test(t, 1, func(t *testing.T, s *sim.Scenario) {
		c, pad := s.Client(), strings.Repeat("x", 1000)
		createTopics(t, c, target, 1, 1)
		for _, value := range []string{"c1" + pad, "a0", "a1" + pad, "b1", "a2", "c2", "a3" + pad + pad, "a4"} {
			s.Publish(keyed(value, 5*time.Second))
		}
		var want []string
		arrive := func(more ...string) {
			t.Helper()
			want = append(want, more...)
			time.Sleep(12 * time.Second)
			if got := values(uncommitted(t, c)); !slices.Equal(got, want) {
				t.Fatalf("got %.3q, want %.3q", got, want)
			}
		}
		limitTarget(t, c, "500")
		arrive("a0", "b1")
		s.Cluster(func(c *sim.Cluster) { c.Restart(1) })
		s.Publish(keyed("a5", time.Second), keyed("b2", time.Second))
		arrive("b2")
		check(t, client.DeleteMessages(t.Context(), c, map[client.TopicPartition]int64{{Topic: staging}: 1}))
		arrive("c2")
		limitTarget(t, c, "1500")
		arrive("a1"+pad, "a2")
		limitTarget(t, c, "5000")
		arrive("a3"+pad+pad, "a4", "a5")
		check(t, emptied(t.Context(), c, staging))
	}, sim.Nodes(1))
}

func TestMoreRejectedRecordsThanHoldsAreDeliveredOnceAndSpreadWithoutKeys(t *testing.T) {
	sim.Test(t, 1, func(t *testing.T, s *sim.Scenario) {
		c := s.Client()
		createTopics(t, c, target, 3, 1)
		s.Publish(slices.Repeat([]client.Message{delayed("x", 5*time.Second)}, 90)...)
		limitTarget(t, c, "62")
		time.Sleep(20 * time.Second)
		limitTarget(t, c, "5000")
		s.Await(time.Minute, func() error { return emptied(t.Context(), c, staging) })
		all, counts := uncommitted(t, c), make([]int, 3)
		for _, m := range all {
			counts[m.Partition]++
		}
		if len(all) != 90 || slices.Min(counts) < 15 {
			t.Errorf("got %v records by partition, want about 30 in each, and 90 in all", counts)
		}
	}, sim.Nodes(1))
}

func TestPlannedHandoversAbortNoDelivery(t *testing.T) {
	sim.Test(t, max(*seeds/2, 1), func(t *testing.T, s *sim.Scenario) {
		c, l := s.Client(), newLedger()
		createTopics(t, c, target, 2, 1)
		time.Sleep(3 * time.Second)
		s.Cluster(func(c *sim.Cluster) {
			c.Move(target, 0, 1)
			c.Move(target, 1, 3)
			c.Move(staging, 0, 2)
		})
		time.Sleep(5 * time.Second)
		p := c.Publisher()
		for n := range 4 {
			s.Cluster(func(c *sim.Cluster) { c.SlowDisk(3, 2*time.Second) }) // so that the round outlasts the handover
			for range 7 {
				l.publish(t.Context(), p, -time.Hour) // due by every node's clock
			}
			time.Sleep(100 * time.Millisecond)
			s.Cluster(func(c *sim.Cluster) {
				c.SlowDisk(3, 0)
				c.Move(staging, 0, 1+n%2)
			})
			time.Sleep(5 * time.Second)
			got, err := c.Admin().Topic(t.Context(), staging)
			if err != nil || got.Partitions[0].Leader != int32(1+n%2) {
				t.Errorf("got %v (%v), want node %d to lead", got, err, 1+n%2)
			}
		}
		check(t, p.Flush(t.Context()))
		s.Await(5*time.Minute, func() error { return emptied(t.Context(), c, staging) })
		check(t, l.verify(t, uncommitted(t, c)))
	}, sim.Nodes(simulatedNodes), sim.Seed(*firstSeed))
}

func TestACreatedQueueGetsEarlierAndDelayedJobsAndKeepsItsFailures(t *testing.T) {
	sim.Test(t, 1, func(t *testing.T, s *sim.Scenario) {
		for _, c := range []client.Client{s.Client(), client.NewMemory().Connect()} {
			for range 2 {
				check(t, client.CreateQueue(t.Context(), c, target, client.QueueConfig{Ordered: true}))
			}
			for _, m := range []client.Message{keyed("b", 20*time.Second), keyed("a", 0)} {
				_, err := c.Publisher().Publish(t.Context(), m)
				check(t, err)
			}
			work := func(during time.Duration) {
				ctx, cancel := context.WithTimeout(t.Context(), during)
				defer cancel()
				check(t, client.RunWorker(ctx, c, target, []string{target}, func(context.Context, client.Job) error { return io.EOF }))
			}
			work(5 * time.Second)
			check(t, holds(t, c, "dlq."+target)())
			work(40 * time.Second)
			check(t, holds(t, c, "dlq."+target, "a", "b")())
			c.Close()
		}
	}, sim.Nodes(1))
}
