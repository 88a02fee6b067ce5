// Command queues compares share groups on one node of Troupe and one of Apache Kafka, both with franz-go. Each load is a new group, which
// works on the same backlog of 100-byte records in one partition.
//
//	go run ./test/bench/queues [-rounds 3] [-scale 1]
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
	topic = "jobs"
	// warmUp is how long Kafka gets each load before the first round.
	warmUp = 10 * time.Second
)

// load has workers that each take up to batch records at a time.
type load struct {
	row            string
	workers, batch int
}

var loads = []load{{"1 worker, single records", 1, 1}, {"20 workers, single records", 20, 1}, {"3 workers, batches of 500", 3, 500}}

func main() {
	var o figures.Options
	o.Flags(3, 15*time.Minute)
	withKafka := flag.Bool("kafka", true, "compare with Apache Kafka")
	o.Main("queues", func(ctx context.Context, dir string) error {
		ours, theirs, err := trio.StartPair(ctx, dir, *withKafka, "offsets.topic.num.partitions=4",
			"share.coordinator.state.topic.num.partitions=4",
			"share.coordinator.state.topic.replication.factor=1", "share.coordinator.state.topic.min.isr=1",
			"group.share.min.heartbeat.interval.ms=500", "group.share.heartbeat.interval.ms=1000",
			"group.share.partition.max.record.locks=4000") // enough for all workers, also for what they fetch ahead
		defer ours.Kill()
		defer theirs.Kill()
		if err != nil {
			return err
		}
		backlog, span := int(3e6*o.Scale), o.Scaled(3*time.Second)
		troupe := contender{"Troupe", ours.Kafka[0], backlog, span}
		if err := troupe.fill(ctx); err != nil {
			return fmt.Errorf("filling the queue of Troupe: %w", err)
		}
		if !*withKafka {
			return o.Compare(ctx, "queues", troupe)
		}
		kafka := contender{"Kafka", theirs.Kafka[0], backlog, span}
		if err := kafka.fill(ctx); err != nil {
			return fmt.Errorf("filling the queue of Kafka: %w", err)
		}
		cold := kafka
		cold.span = o.Scaled(warmUp)
		if err := cold.Measure(ctx, func(string, float64) {}); err != nil {
			return fmt.Errorf("warming up: %w", err)
		}
		return o.Compare(ctx, "queues", troupe, kafka)
	})
}

type contender struct {
	name, address string
	backlog       int
	// span is how long a load is measured, unless the backlog runs out.
	span time.Duration
}

func (c contender) Title() string { return c.name }

func (c contender) Measure(ctx context.Context, add func(string, float64)) error {
	for _, l := range loads {
		rate, err := c.work(ctx, l)
		if err != nil {
			return fmt.Errorf("%s: %w", l.row, err)
		}
		add(l.row+", only Troupe syncs: records/s", rate)
	}
	return nil
}

// fill writes batches of 16 KiB, as Java's producer does by default.
func (c contender) fill(ctx context.Context) error {
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.address), kgo.ProducerBatchMaxBytes(16<<10),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		return err
	}
	defer cl.Close()
	if _, err := franz.CreateTopic(ctx, cl, 1, 1, nil, topic); err != nil {
		return err
	}
	value := make([]byte, 100)
	return trio.ProduceAll(ctx, cl, c.backlog, func(int) *kgo.Record { return &kgo.Record{Topic: topic, Value: value} })
}
