package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/bench/trio"
)

const featurePartitions = 3

// The records of a featureLoad are page views of about 80 bytes of JSON, with at most viewKeys keys.
const (
	viewKeys   = 40_000
	viewSchema = `{"type":"object","required":["page"],"properties":{"page":{"type":"string"},"ms":{"type":"integer"},` +
		`"tags":{"type":"array","items":{"type":"string"}}}}`
)

func view(i int) []byte {
	return fmt.Appendf(nil, `{"page":"/products/%x/reviews","ms":%d,"tags":["mobile","returning"]}`, i*2654435761, i%4001)
}

// featureLoad measures what one feature costs its client and the node together. Each side of the comparison uses its own build for both.
type featureLoad struct {
	name    string
	records int // or starts, or names
	prepare func(t trial, ctx context.Context, records int) error
	use     useFunc
}

// useFunc returns the CPU seconds of the client, and its other figures. The CPU time of this process is not counted.
type useFunc func(t trial, ctx context.Context, records int) (cpu float64, more []figure, _ error)

func featureLoads() (loads []mixedLoad) {
	nothing := func(trial, context.Context, int) error { return nil }
	for _, f := range []featureLoad{
		{"command, start", 20, nothing, trial.startOften},
		{"command, produce lines", 400_000, writeInput("%s"), runCommand("produce")},
		{"command, produce JSON", 100_000, writeInput(`{"value":%q}`), runCommand("produce", "--input-format", "json")},
		{"command, consume in a group", 300_000, trial.fillViews, runCommand("consume", "--until-end", "--group", "printer")},
		{"command, consume and decode", 100_000, trial.fillWithSchema, runCommand("consume", "--until-end", "--decode")},
		{"command, describe groups", 500, trial.createCrowd, describeCrowd("group")},
		{"command, describe topics", 500, trial.createCrowd, describeCrowd("topic")},
		{"HTTP, pages", 50_000, trial.fillViews, trial.readPages},
		{"HTTP, JSON Schema", 40_000, nothing, trial.postWithSchema},
		{"Lookup", 4000, trial.fillKeyed, runFeature("Lookup", "kafka")},
		{"Consumer, nats://", 400_000, trial.fillViews, runFeature("Consumer", "nats")},
		{"RunWorker, kafka://", 10_000, trial.fillQueue, runFeature("RunWorker", "kafka")},
		{"Transact, kafka://", 200_000, trial.fillInput, runFeature("Transact", "kafka")},
		{"Transact, nats://", 100_000, trial.fillInput, runFeature("Transact", "nats")},
		{"streams, count in memory", 300_000, trial.fillInput, runFeature("count in memory", "kafka")},
		{"streams, count on disk", 200_000, trial.fillInput, runFeature("count on disk", "kafka")},
		{"streams, sessions on disk", 100_000, trial.fillInput, runFeature("sessions on disk", "kafka")},
	} {
		loads = append(loads, mixedLoad{name: "feature, " + f.name, nodes: 1, partitions: featurePartitions, program: "features",
			run: f.run})
	}
	for _, f := range []featureLoad{
		{"publish", 100_000, nothing, trial.publishOverNATS},
		{"fetch", 100_000, trial.fillViews, trial.fetchOverNATS},
	} {
		loads = append(loads, mixedLoad{name: "feature, NATS with authentication, " + f.name, nodes: 1, partitions: featurePartitions,
			flags: natsAuthentication, run: f.run})
	}
	return loads
}

func (f featureLoad) run(t trial, ctx context.Context) ([]figure, error) {
	records := max(min(f.records, 2000), int(float64(f.records)*t.scale))
	if err := f.prepare(t, ctx, records); err != nil {
		return nil, err
	}
	var cpu float64
	var more []figure
	u, err := t.meter(func() (err error) {
		cpu, more, err = f.use(t, ctx, records)
		return err
	})
	n := float64(records)
	return append([]figure{{"items/s", n / u.wall.Seconds()}, {"CPU µs each", (cpu + u.cpu) * 1e6 / n}}, more...), err
}

// fillViews produces views in batches of up to 1 MB.
func (t trial) fillViews(ctx context.Context, records int) error {
	cl, err := t.client(kgo.DefaultProduceTopic(t.topic), kgo.MaxBufferedRecords(records), kgo.ManualFlushing(),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		return err
	}
	defer cl.Close()
	return trio.ProduceAll(ctx, cl, records, func(i int) *kgo.Record {
		return &kgo.Record{Key: fmt.Append(nil, i%viewKeys), Value: view(i)}
	})
}

// fillInput is fillViews with a topic for results.
func (t trial) fillInput(ctx context.Context, records int) error {
	results := load{contender: t.contender, topic: t.topic + "-results"}
	return errors.Join(results.create(ctx, partitions, nil), t.fillViews(ctx, records))
}

func (t trial) fillKeyed(ctx context.Context, records int) error {
	if _, err := t.command(ctx, "topic", "alter", t.topic, "--set", "conditional.writes=key", "-b", t.contender.bootstrap); err != nil {
		return err
	}
	return t.fillViews(ctx, max(records, viewKeys))
}

func (t trial) fillQueue(ctx context.Context, records int) error {
	if _, err := t.command(ctx, "queue", "create", t.topic, "-b", t.contender.bootstrap); err != nil {
		return err
	}
	return t.fillViews(ctx, records)
}

func (t trial) fillWithSchema(ctx context.Context, records int) error {
	_, _, err := t.postWithSchema(ctx, records)
	return err
}

// createCrowd creates topics, each with a group of the same name.
func (t trial) createCrowd(ctx context.Context, n int) error {
	return t.admin(func(admin *kadm.Client) error {
		names := crowdNames(n)
		created, err := admin.CreateTopics(ctx, 1, 1, nil, names...)
		if err := errors.Join(err, created.Error()); err != nil {
			return err
		}
		for _, name := range names {
			if err := admin.CommitAllOffsets(ctx, name, kadm.Offsets{name: {0: {Topic: name, LeaderEpoch: -1}}}); err != nil {
				return err
			}
		}
		return nil
	})
}

func crowdNames(n int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprint("team-", i))
	}
	return names
}

func runFeature(way, scheme string) useFunc {
	return func(t trial, ctx context.Context, records int) (float64, []figure, error) {
		url := map[string]string{"kafka": "kafka://" + t.contender.bootstrap, "nats": t.cluster.NATS[0]}[scheme]
		u, err := t.runHandler(ctx, url, way, records, filepath.Join(t.dir, "state"))
		return u.cpu, []figure{{"client's peak MiB", u.peakMiB}}, err
	}
}
