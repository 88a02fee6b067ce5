// Command streams compares the Go library for stream processing with Kafka Streams, on one node of Troupe. Each works through the same
// backlog in a process of its own: on one thread, exactly once, with its state in memory, a commit every 100 ms and a result for each
// record. One job counts the records of each key in windows of a minute, and one joins them with a table.
//
//	go run ./test/bench/streams [-rounds 3] [-scale 1]
//
// Rates count from the first commit of a result to the last, and CPU time is that of the application. Kafka Streams needs a JDK and Maven.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/bench/figures"
	"github.com/troupe/troupe/test/bench/trio"
)

const (
	stream, table, partitions = "events", "rows", 4
	// The stream has backlog records at scale 1, and 10,000 of them are a second of event time.
	backlog, keys, eventGap = 2_000_000, 100_000, 100 * time.Microsecond
	// A job ends after span if it has not finished. Before the first round, the JVM does each job for warmUp.
	span, warmUp = 4 * time.Second, 15 * time.Second
)

func main() {
	if len(os.Args) == 3 && os.Args[1] == applicationArgument {
		log.Fatal(serve(os.Args[2]))
	}
	var o figures.Options
	o.Flags(3, 15*time.Minute)
	withKafka := flag.Bool("kafka", true, "compare with Kafka Streams")
	o.Main("streams", func(ctx context.Context, dir string) error { return run(ctx, o, dir, *withKafka) })
}

func run(ctx context.Context, o figures.Options, dir string, withKafka bool) error {
	binary, err := trio.Build(ctx, dir)
	if err != nil {
		return err
	}
	node, err := trio.Launch(dir, binary, 1, "group.initial.rebalance.delay.ms=0")
	defer node.Kill()
	if err != nil {
		return err
	}
	cl, err := kgo.NewClient(kgo.SeedBrokers(node.Kafka...), kgo.MetadataMinAge(100*time.Millisecond),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		return err
	}
	defer cl.Close()
	ours := &contender{name: "Go library", address: node.Kafka[0], admin: kadm.NewClient(cl), records: int64(backlog * o.Scale), span: span}
	theirs := new(*ours)
	theirs.name, theirs.span = "Kafka Streams", o.Scaled(warmUp)
	if err := node.AwaitNodes(ctx); err != nil {
		return err
	}
	if err := fill(ctx, cl, int(ours.records), max(1, int(keys*o.Scale))); err != nil {
		return fmt.Errorf("filling the inputs: %w", err)
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	if err := ours.start(ctx, self, applicationArgument); err != nil {
		return err
	}
	defer ours.kill()
	if !withKafka {
		return o.Compare(ctx, "streams", ours)
	}
	java, err := compileJava(ctx, dir)
	if err != nil {
		return err
	}
	if err := theirs.start(ctx, java...); err != nil {
		return err
	}
	defer theirs.kill()
	if err := theirs.Measure(ctx, func(string, float64) {}); err != nil {
		return fmt.Errorf("warming up: %w", err)
	}
	theirs.span = span
	return o.Compare(ctx, "streams", ours, theirs)
}

// fill writes a row for each key, and a stream that begins after the rows.
func fill(ctx context.Context, cl *kgo.Client, records, keys int) error {
	created, err := kadm.NewClient(cl).CreateTopics(ctx, partitions, 1, nil, stream, table)
	if err := errors.Join(err, created.Error()); err != nil {
		return err
	}
	epoch := time.Now().Add(-time.Hour)
	return trio.ProduceAll(ctx, cl, keys+records, func(i int) *kgo.Record {
		topic, key, at := table, i, epoch
		if i >= keys {
			topic, key, at = stream, rand.IntN(keys), epoch.Add(time.Second+time.Duration(i-keys)*eventGap)
		}
		// The product scatters the keys, so that a store does not get them in order.
		return &kgo.Record{Topic: topic, Key: fmt.Appendf(nil, "%016x", uint64(key)*0x9e3779b97f4a7c15),
			Value: fmt.Appendf(nil, "%016x%016x", rand.Uint64(), rand.Uint64()), Timestamp: at}
	})
}
