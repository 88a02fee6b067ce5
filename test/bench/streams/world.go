package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/bench/figures"
	"github.com/troupe/troupe/test/bench/trio"
)

const partitions = 4

// world is the node, and what all works share.
type world struct {
	dir                             string
	selected, python, jvm, profiles string
	scale                           float64

	node       *trio.Cluster
	client     *kgo.Client
	admin      *kadm.Client
	contenders []contender
	table      figures.Table
	// sizes has the number of records in each input topic.
	sizes map[string]int64
	names int
}

func (w *world) start(ctx context.Context) (err error) {
	binary, err := trio.Build(ctx, w.dir)
	if err != nil {
		return err
	}
	if w.node, err = trio.Launch(w.dir, binary, 1, "group.initial.rebalance.delay.ms=0"); err != nil {
		return err
	}
	if w.client, err = kgo.NewClient(kgo.SeedBrokers(w.node.Kafka...), kgo.MetadataMinAge(100*time.Millisecond),
		kgo.ProducerBatchCompression(kgo.NoCompression())); err != nil {
		return err
	}
	w.admin, w.sizes = kadm.NewClient(w.client), map[string]int64{}
	if w.contenders, err = w.chooseContenders(ctx); err != nil {
		return err
	}
	// The first contender is not to wait until the coordinators have their topics.
	return trio.Await(ctx, "the coordinators", func(ctx context.Context) error {
		return errors.Join(w.admin.FindGroupCoordinators(ctx, "any").Error(), w.admin.FindTxnCoordinators(ctx, "any").Error())
	})
}

func (w *world) end() {
	if w.client != nil {
		w.client.Close()
	}
	if w.node != nil {
		w.node.Kill()
	}
}

func (w *world) scaled(n int) int { return max(100, int(float64(n)*w.scale)) }

func (w *world) newName(kind string) string {
	w.names++
	return fmt.Sprintf("%s-%03d", kind, w.names)
}

func (w *world) create(ctx context.Context, topic string) error {
	_, err := w.admin.CreateTopic(ctx, partitions, 1, nil, topic)
	return err
}

// fill adds n records to a topic, which it creates if needed.
func (w *world) fill(ctx context.Context, topic string, n int, record func(i int) (key int, value []byte, at time.Time)) error {
	if w.sizes[topic] == 0 {
		if err := w.create(ctx, topic); err != nil {
			return err
		}
	}
	w.sizes[topic] += int64(n)
	return trio.ProduceAll(ctx, w.client, n, func(i int) *kgo.Record {
		key, value, at := record(i)
		// The product scatters the keys, so that a store does not get them in order.
		return &kgo.Record{Topic: topic, Key: fmt.Appendf(nil, "%016x", uint64(key)*0x9e3779b97f4a7c15), Value: value, Timestamp: at}
	})
}

// remove deletes the topics whose names contain one of these.
func (w *world) remove(ctx context.Context, names ...string) error {
	metadata, err := w.admin.Metadata(ctx)
	for topic := range metadata.Topics {
		for _, name := range names {
			if strings.Contains(topic, name) && err == nil {
				_, err = w.admin.DeleteTopic(ctx, topic)
			}
		}
	}
	return err
}

func (w *world) stateDir() string { return filepath.Join(w.dir, "state") }

// newJob creates the output topic of a new application.
func (w *world) newJob(ctx context.Context, kind, stream, table string) (job, error) {
	name := w.newName(kind)
	j := job{kind, name, stream, table, name + "-output", filepath.Join(w.stateDir(), name)}
	return j, w.create(ctx, j.output)
}

// progress is what an application has committed at a moment.
type progress struct {
	stream, all int64
	at          time.Time
	cpuSeconds  float64
}

func (w *world) progressOf(ctx context.Context, p *process, j job) (progress, error) {
	offsets, err := w.admin.FetchOffsets(ctx, j.name)
	now := progress{at: time.Now(), cpuSeconds: figures.CPUSeconds(p.cmd)}
	offsets.Each(func(o kadm.OffsetResponse) {
		if now.all += max(o.At, 0); o.Topic == j.stream {
			now.stream += max(o.At, 0)
		}
	})
	return now, err
}

// result has the progress at the start of a job, at its first commit and its first result, and at its last commit.
type result struct {
	start, first, firstResult, last progress
	peakMiB                         float64
}

// run has a process do a job until the inputs are processed, or until longest has passed since its first result.
func (w *world) run(ctx context.Context, p *process, j job, longest time.Duration) (r result, err error) {
	_, _ = w.progressOf(ctx, p, j) // finds the coordinator
	if r.start, err = w.progressOf(ctx, p, j); err != nil {
		return r, err
	}
	fmt.Fprintln(p.orders, j.kind, j.name, j.stream, j.table, j.output, j.dir)
	for r.last = r.start; r.last.all < w.sizes[j.stream]+w.sizes[j.table]; {
		select {
		case <-p.ended:
			return r, p.failure()
		case <-time.After(20 * time.Millisecond):
		}
		now, err := w.progressOf(ctx, p, j)
		if err != nil {
			return r, err
		}
		if now.all == r.last.all {
			continue
		}
		if r.last = now; r.first.at.IsZero() {
			r.first = now
		}
		if r.firstResult.at.IsZero() && now.stream > r.start.stream {
			r.firstResult = now
		}
		if !r.firstResult.at.IsZero() && now.at.Sub(r.firstResult.at) > longest {
			break
		}
	}
	r.peakMiB = figures.PeakMiB(p.cmd)
	fmt.Fprintln(p.orders, "stop")
	return r, p.awaitIdle()
}

// check requires one committed result for each record of the stream whose offset is committed.
func (w *world) check(ctx context.Context, p *process, j job) error {
	want, err := w.progressOf(ctx, p, j)
	ends, endsErr := w.admin.ListEndOffsets(ctx, j.output)
	if err := errors.Join(err, endsErr, ends.Error()); err != nil {
		return err
	}
	cl, err := kgo.NewClient(kgo.SeedBrokers(w.node.Kafka...), kgo.ConsumeTopics(j.output), kgo.KeepControlRecords(),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		return err
	}
	defer cl.Close()
	var got int64
	left := map[int32]int64{}
	ends.Each(func(o kadm.ListedOffset) {
		if o.Offset > 0 {
			left[o.Partition] = o.Offset
		}
	})
	for len(left) > 0 {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		for r := range fetches.RecordsAll() {
			if !r.Attrs.IsControl() {
				got++
			}
			if r.Offset+1 >= left[r.Partition] {
				delete(left, r.Partition)
			}
		}
	}
	if got != want.stream {
		return fmt.Errorf("got %d results, want %d", got, want.stream)
	}
	return nil
}
