package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/bench/trio"
	"github.com/troupe/troupe/test/internal/kafka"
)

// copier is a contender. Its processes are those of the target.
type copier struct {
	name           string
	scale          float64
	source, target *region
}

func (c *copier) Title() string { return c.name }

const topic, partitions = "copied", 12

// follow starts both regions, has the target begin to copy, and waits for a first record there.
func (w *world) follow(ctx context.Context, c *copier, node nodeCommand, begin func(context.Context, *copier) error) (err error) {
	if c.source, err = w.start(ctx, node); err != nil {
		return err
	}
	if _, err := c.source.admin.CreateTopic(ctx, partitions, 1, nil, topic); err != nil {
		return err
	}
	if err := c.source.client.ProduceSync(ctx, &kgo.Record{Topic: topic}).FirstErr(); err != nil {
		return err
	}
	if c.target, err = w.start(ctx, node); err != nil {
		return err
	}
	if err := begin(ctx, c); err != nil {
		return err
	}
	for {
		if err := c.await(ctx, 1); err == nil || ctx.Err() != nil { // on a busy machine, MirrorMaker 2 takes minutes to start
			return err
		}
	}
}

// await waits until the target has a number of offsets.
func (c *copier) await(ctx context.Context, offsets int64) error {
	return trio.Await(ctx, c.name, func(ctx context.Context) error {
		if got := c.target.offsets(ctx, topic); got < offsets {
			return fmt.Errorf("got %d offsets in the target, want %d", got, offsets)
		}
		return nil
	})
}

func (w *world) createLink(ctx context.Context, c *copier) error {
	create := exec.CommandContext(ctx, w.binary, "link", "create", "far", "--from", c.source.farKafka, "-b", c.target.Kafka[0],
		"--operator", c.target.HTTP[0])
	if out, err := create.CombinedOutput(); err != nil {
		return fmt.Errorf("creating the link: %w\n%s", err, out)
	}
	return nil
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
plugin.discovery=service_load
offset.storage.partitions=1
status.storage.partitions=1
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
	jars, err := kafka.Library(ctx, "org.apache.kafka", "connect-mirror", kafka.Version)
	if err != nil {
		return err
	}
	file := filepath.Join(w.dir, "mirror.properties")
	if err := os.WriteFile(file, fmt.Appendf(nil, mirrorProperties, c.source.farKafka, c.target.Kafka[0], topic), 0o600); err != nil {
		return err
	}
	return c.target.Start(w.dir, exec.Command("java", "-Xms1g", "-Xmx1g", "-XX:+UseG1GC", "-cp", jars,
		"org.apache.kafka.connect.mirror.MirrorMaker", file, "--clusters", "b"))
}
