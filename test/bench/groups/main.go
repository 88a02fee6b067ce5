// Command groups compares consumer groups on one node of Troupe and one of Apache Kafka, both with franz-go: how long a partition has no
// reader when a member joins, and how fast offsets are committed.
//
//	go run ./test/bench/groups [-rounds 3] [-scale 1]
//
// Kafka needs Java 17 and Maven.
package main

import (
	"context"
	"flag"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/bench/figures"
	"github.com/troupe/troupe/test/bench/trio"
	"github.com/troupe/troupe/test/internal/franz"
)

const (
	// heartbeat is the members' interval in both protocols.
	heartbeat = 2 * time.Second
	// warmUp is how long Kafka gets commits before the first round.
	warmUp = 25 * time.Second
)

func main() {
	var o figures.Options
	o.Flags(3, 15*time.Minute)
	withKafka := flag.Bool("kafka", true, "compare with Apache Kafka")
	o.Main("groups", func(ctx context.Context, dir string) error {
		ours, theirs, err := trio.StartPair(ctx, dir, *withKafka,
			fmt.Sprint("group.consumer.min.heartbeat.interval.ms=", heartbeat.Milliseconds()),
			fmt.Sprint("group.consumer.heartbeat.interval.ms=", heartbeat.Milliseconds()), "group.initial.rebalance.delay.ms=500")
		defer ours.Kill()
		defer theirs.Kill()
		if err != nil {
			return err
		}
		span := o.Scaled(3 * time.Second)
		troupe := contender{"Troupe", ours.Kafka[0], span}
		if !*withKafka {
			return o.Compare(ctx, "groups", troupe)
		}
		kafka := contender{"Kafka", theirs.Kafka[0], span}
		if _, err := kafka.pauses(ctx); err != nil {
			return fmt.Errorf("warming up: %w", err)
		}
		if _, err := kafka.commit(ctx, committers, o.Scaled(warmUp)); err != nil {
			return fmt.Errorf("warming up: %w", err)
		}
		return o.Compare(ctx, "groups", troupe, kafka)
	})
}

type contender struct {
	name, address string
	// span is how long commits are measured.
	span time.Duration
}

func (c contender) Title() string { return c.name }

func (c contender) Measure(ctx context.Context, add func(string, float64)) error {
	pauses, err := c.pauses(ctx)
	if err != nil {
		return err
	}
	for i, p := range protocols {
		add("a member joins, "+p.name+": pause in ms", pauses[i].Seconds()*1000)
	}
	rate, err := c.commit(ctx, 1, c.span)
	if err != nil {
		return err
	}
	add("1 group, only Troupe syncs: ms per commit", 1000/rate)
	if rate, err = c.commit(ctx, committers, c.span); err != nil {
		return err
	}
	add(fmt.Sprint(committers, " groups, only Troupe syncs: commits/s"), rate)
	return nil
}

func (c contender) connect(opts ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(c.address), kgo.MetadataMinAge(100 * time.Millisecond)}, opts...)...)
}

// createTopic returns the name of a new topic.
func createTopic(ctx context.Context, cl *kgo.Client) (string, error) {
	created, err := franz.CreateTopic(ctx, cl, partitions, 1, nil, fmt.Sprint("topic", time.Now().UnixNano()))
	return created.Topic, err
}
