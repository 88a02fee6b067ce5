package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/bench/trio"
	"github.com/troupe/troupe/test/internal/kafka"
)

// copier is a contender. It copies one topic, and its processes are those of the target.
type copier struct {
	name, topic    string
	source, target *region
}

const partitions = 12

// withAll has each contender take a measurement. They start with the first one, and copy a backlog to warm up.
func (w *world) withAll(withKafka bool, measure func(context.Context, *copier) error) func(context.Context, int) error {
	return func(ctx context.Context, _ int) error {
		if w.copiers == nil {
			if err := w.startCopiers(ctx, withKafka); err != nil {
				return err
			}
		}
		for _, c := range w.copiers {
			syscall.Sync() // or Troupe's syncs would wait for what Kafka has left in the page cache
			if err := measure(ctx, c); err != nil {
				return fmt.Errorf("%s: %w", c.name, err)
			}
		}
		return nil
	}
}

func (w *world) startCopiers(ctx context.Context, withKafka bool) error {
	c, err := w.linkedPair(ctx)
	if w.copiers = []*copier{c}; err != nil {
		return err
	}
	if withKafka {
		source, err := w.start(ctx, kafkaNode)
		if err != nil {
			return err
		}
		linked := &copier{name: "link from Kafka", topic: "linked", source: source}
		mirrored := &copier{name: "MirrorMaker 2", topic: "mirrored", source: source}
		w.copiers, w.table.Ratio = append(w.copiers, linked, mirrored), [2]string{linked.name, mirrored.name}
		if err := errors.Join(w.follow(ctx, linked, w.troupeNode, w.createLink), w.follow(ctx, mirrored, kafkaNode, w.mirror)); err != nil {
			return err
		}
	}
	for _, c := range w.copiers {
		for range 2 {
			if _, _, err := w.copyBacklog(ctx, c); err != nil {
				return fmt.Errorf("warming up %s: %w", c.name, err)
			}
		}
	}
	return nil
}

// linkedPair starts two Troupe clusters with a link.
func (w *world) linkedPair(ctx context.Context) (c *copier, err error) {
	c = &copier{name: "link from Troupe", topic: "linked"}
	if c.source, err = w.start(ctx, w.troupeNode); err != nil {
		return nil, err
	}
	return c, w.follow(ctx, c, w.troupeNode, w.createLink)
}

// follow creates the topic, starts the target, has it begin to copy, and waits for a first record there.
func (w *world) follow(ctx context.Context, c *copier, node nodeCommand, begin func(context.Context, *copier) error) (err error) {
	if _, err := c.source.admin.CreateTopic(ctx, partitions, 1, nil, c.topic); err != nil {
		return err
	}
	if err := c.source.client.ProduceSync(ctx, &kgo.Record{Topic: c.topic}).FirstErr(); err != nil {
		return err
	}
	if c.target, err = w.start(ctx, node); err != nil {
		return err
	}
	if err := begin(ctx, c); err != nil {
		return err
	}
	return c.await(ctx, 1)
}

// await waits until the target has a number of offsets.
func (c *copier) await(ctx context.Context, offsets int64) error {
	return trio.Await(ctx, c.name, func(ctx context.Context) error {
		if got := c.target.offsets(ctx, c.topic); got < offsets {
			return fmt.Errorf("got %d offsets in the target, want %d", got, offsets)
		}
		return nil
	})
}

const linkName = "far"

func (w *world) createLink(ctx context.Context, c *copier) error {
	return w.link(ctx, c.target, "create", linkName, "--from", c.source.farKafka, "--exclude", "mirrored")
}

// mirrorProperties tune MirrorMaker 2 for the distance, with large fetches and batches. On two cores, 12 tasks are slower than 4.
const mirrorProperties = `clusters=a,b
a.bootstrap.servers=%s
b.bootstrap.servers=%s
a->b.enabled=true
a->b.topics=%s
a->b.offset-syncs.topic.location=target
b->a.emit.heartbeats.enabled=false
emit.heartbeats.enabled=false
replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy
tasks.max=4
replication.factor=1
checkpoints.topic.replication.factor=1
heartbeats.topic.replication.factor=1
offset-syncs.topic.replication.factor=1
offset.storage.replication.factor=1
status.storage.replication.factor=1
config.storage.replication.factor=1
a.consumer.receive.buffer.bytes=-1
a.consumer.fetch.max.bytes=8388608
a.consumer.max.partition.fetch.bytes=8388608
a.consumer.max.poll.records=10000
b.producer.batch.size=524288
b.producer.send.buffer.bytes=-1
`

// mirror runs MirrorMaker 2 near the target.
func (w *world) mirror(ctx context.Context, c *copier) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	jars, err := kafka.Library(ctx, "org.apache.kafka", "connect-mirror", kafka.Version)
	if err != nil {
		return err
	}
	file := filepath.Join(w.dir, "mirror.properties")
	if err := os.WriteFile(file, fmt.Appendf(nil, mirrorProperties, c.source.farKafka, c.target.Kafka[0], c.topic), 0o600); err != nil {
		return err
	}
	return c.target.Start(w.dir, exec.Command("java", "-Xms1g", "-Xmx1g", "-XX:+UseG1GC", "-cp", jars,
		"org.apache.kafka.connect.mirror.MirrorMaker", file, "--clusters", "b"))
}
