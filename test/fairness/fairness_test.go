//go:build e2e

package fairness

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/long"
)

const (
	smallRecord = 200
	// largeRecord exceeds what most ways read of a partition at a time.
	largeRecord = 300 << 10
	// largeGoal replaces the goal of each way for large records.
	largeGoal = 8
	// patience is how many times its goal a partition may give before the others must have caught up. They begin at different times.
	patience = 4
	// leastPercent is the part of an even share that each partition must get. Ways that take turns among nodes give less than an even
	// share to the partitions of a node that has more of them.
	leastPercent = 40
	// hangAfter is a time that only a hang reaches.
	hangAfter = 3 * time.Minute
)

// backlog is some topics whose partitions have more records than any trial consumes.
type backlog struct {
	name       string
	topics     []string
	partitions int32 // of each topic
	recordSize int
}

var backlogs = []backlog{
	{"one topic, small records", []string{"small"}, 4, smallRecord},
	{"one topic, large records", []string{"large"}, 4, largeRecord},
	{"two topics, small records", []string{"small-a", "small-b"}, 3, smallRecord},
	{"two topics, large records", []string{"large-a", "large-b"}, 3, largeRecord},
}

func TestEveryPartitionGetsItsTurn(t *testing.T) {
	long.Test(t)
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint("nodes=", nodes), func(t *testing.T) {
			t.Parallel()
			c := cluster.Start(t, cluster.Nodes(nodes), cluster.Room(0), cluster.Direct(), cluster.LogLevel("warn"),
				cluster.Set("offsets.topic.num.partitions", "3"), cluster.Set("transaction.state.log.num.partitions", "3"),
				cluster.Set("group.initial.rebalance.delay.ms", "0"))
			admin, err := client.Connect(t.Context(), kafkaURL(c), client.WithTimeout(hangAfter))
			if err != nil {
				t.Fatal(err)
			}
			defer admin.Close()
			for _, b := range backlogs {
				b.configureQueues(t, admin, ways...)
				b.fill(t, admin, b.goal(megabyteTurns))
			}
			forEach(t, ways, func(t *testing.T, w way, b backlog) {
				// Work is a round trip to every leader, so a node that a busy machine holds up also holds up the consumer.
				work := func(ctx context.Context) error {
					_, err := admin.Admin().Offsets(ctx, b.topics[0], client.Earliest())
					return err
				}
				w.judge(t, &trial{backlog: b, cluster: c, work: work})
			})
		})
	}
}

func TestEveryPartitionGetsItsTurnInMemory(t *testing.T) {
	long.Test(t)
	forEach(t, sdkWays("memory", megabyteTurns/4, func(r *trial) (client.Client, error) { return r.memory.Connect(), nil }),
		func(t *testing.T, w way, b backlog) {
			synctest.Test(t, func(t *testing.T) {
				memory := client.NewMemory()
				admin := memory.Connect()
				defer admin.Close()
				b.configureQueues(t, admin, w)
				b.fill(t, admin, b.goal(w.goal))
				work := func(context.Context) error { time.Sleep(time.Millisecond); return nil }
				w.judge(t, &trial{backlog: b, memory: memory, work: work})
			})
		})
}

func forEach(t *testing.T, ways []way, test func(*testing.T, way, backlog)) {
	for _, w := range ways {
		for _, b := range backlogs {
			if len(b.topics) == 1 || !w.oneTopic {
				t.Run(w.name+"/"+b.name, func(t *testing.T) { test(t, w, b) })
			}
		}
	}
}

func (b backlog) goal(forSmallRecords int) int {
	if b.recordSize == largeRecord {
		return largeGoal
	}
	return forSmallRecords
}

func (b backlog) places() (all []client.TopicPartition) {
	for _, topic := range b.topics {
		for p := range b.partitions {
			all = append(all, client.TopicPartition{Topic: topic, Partition: p})
		}
	}
	return all
}

// fill creates the topics, with more records than a trial with that goal takes. Their times are those of steady producers.
// Their keys are the numbers of their partitions, which streams are not told. A single replica keeps each leader on its node.
func (b backlog) fill(t *testing.T, c client.Client, goal int) {
	t.Helper()
	ctx := t.Context()
	for _, topic := range b.topics {
		if err := c.Admin().CreateTopic(ctx, topic, client.TopicConfig{Partitions: b.partitions, Replicas: 1}); err != nil {
			t.Fatal(err)
		}
	}
	publisher := c.Publisher(client.PartitionBy(client.ByPartition), client.Compress("none"), client.BatchBytes(b.recordSize+16<<10))
	value, places := fmt.Appendf(nil, "%q", bytes.Repeat([]byte("x"), b.recordSize)), b.places()
	start := time.Now().Add(-time.Hour)
	for n := range (patience + 1) * goal {
		for _, at := range places {
			publisher.PublishAsync(ctx, client.Message{Topic: at.Topic, Partition: at.Partition, Key: []byte{byte(at.Partition)},
				Value: value, Time: start.Add(time.Duration(n) * time.Millisecond)})
		}
	}
	if err := errors.Join(publisher.Flush(ctx), publisher.Close(ctx)); err != nil {
		t.Fatal(err)
	}
}

// trial is one way that consumes one backlog. It passes as soon as each partition has given goal records and a fair part of all.
type trial struct {
	backlog
	cluster *cluster.Cluster
	memory  *client.Memory
	work    func(context.Context) error

	// ctx ends with the trial.
	ctx   context.Context
	end   context.CancelCauseFunc
	group string
	goal  int

	// turn is the lock of the fields below. A mutex would stop virtual time while its holder works.
	turn chan struct{}
	// counts has the records of each partition, topic by topic.
	counts []int
	total  int
}

var errFair = errors.New("each partition has got its part")

// handle counts a record, and works on it.
func (r *trial) handle(topic string, partition int32) {
	r.turn <- struct{}{}
	defer func() { <-r.turn }()
	if r.ctx.Err() != nil {
		return
	}
	at := slices.Index(r.topics, topic)*int(r.partitions) + int(partition)
	r.counts[at]++
	r.total++
	switch {
	case slices.Min(r.counts) >= r.goal && r.smallestShare() >= leastPercent:
		r.end(errFair)
	case r.counts[at] > patience*r.goal:
		r.end(fmt.Errorf("partition %d of %s is too far ahead", partition, topic))
	case r.total%(r.goal/largeGoal) == 0:
		if err := r.work(r.ctx); err != nil {
			r.end(err)
		}
	}
}

// smallestShare is in percent of an even share.
func (r *trial) smallestShare() int {
	return 100 * slices.Min(r.counts) * len(r.counts) / max(r.total, 1)
}

// judge runs a trial.
func (w way) judge(t *testing.T, r *trial) {
	ctx, cancel := context.WithTimeout(t.Context(), hangAfter)
	defer cancel()
	r.ctx, r.end = context.WithCancelCause(ctx)
	r.group, r.goal = w.group(r.backlog), r.backlog.goal(w.goal)
	r.turn, r.counts = make(chan struct{}, 1), make([]int, len(r.places()))
	r.end(w.consume(r)) // an error after the verdict does not change it
	r.turn <- struct{}{}
	defer func() { <-r.turn }()
	t.Logf("the smallest share is %d %% of an even one: %v", r.smallestShare(), r.counts)
	if err := context.Cause(r.ctx); !errors.Is(err, errFair) {
		t.Errorf("%v: got %v records, want at least %d and %d %% of an even share from each partition", err, r.counts, r.goal, leastPercent)
	}
}

func (w way) group(b backlog) string {
	return strings.NewReplacer(" ", "-", ",", "").Replace(w.name + " " + b.name)
}

// configureQueues must precede the creation of the topics. A node that knew them and not yet the config would skip their backlogs.
func (b backlog) configureQueues(t *testing.T, c client.Client, ways ...way) {
	t.Helper()
	for _, w := range ways {
		if !w.isQueue {
			continue
		}
		if err := client.SetGroupConfigs(t.Context(), c, w.group(b), map[string]string{"share.auto.offset.reset": "earliest"}); err != nil {
			t.Fatal(err)
		}
	}
}
