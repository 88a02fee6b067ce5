package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/ops/perf"
	"github.com/troupe/troupe/test/bench/figures"
	"github.com/troupe/troupe/test/bench/trio"
)

const partitions = 4

// load is a client of one contender that uses one topic.
type load struct {
	contender *contender
	topic     string
	size      int // bytes of a record's value
}

// usage is what some work took: the time, and what the broker used meanwhile.
type usage struct {
	wall          time.Duration
	cpu           float64 // seconds
	stolen        float64 // seconds for which the machine's host did not run its processors
	read, written float64 // MiB from and to the disk
	diskWrites    float64 // of the whole machine
	groupCommits  float64
}

func (l load) client(opts ...kgo.Opt) (*kgo.Client, error) {
	common := []kgo.Opt{kgo.SeedBrokers(l.contender.bootstrap), kgo.MetadataMinAge(50 * time.Millisecond)}
	return kgo.NewClient(slices.Concat(common, l.contender.options, opts)...)
}

func (l load) admin(do func(*kadm.Client) error) error {
	cl, err := l.client()
	if err != nil {
		return err
	}
	defer cl.Close()
	return do(kadm.NewClient(cl))
}

func (l load) create(ctx context.Context, partitions int, configs map[string]string) error {
	overrides := map[string]*string{}
	for k, v := range configs {
		overrides[k] = &v
	}
	return l.admin(func(adm *kadm.Client) error {
		_, err := adm.CreateTopic(ctx, int32(partitions), int16(len(l.contender.nodes)), overrides, l.topic)
		return err
	})
}

func (l load) remove(ctx context.Context) error {
	return l.admin(func(adm *kadm.Client) error {
		_, err := adm.DeleteTopic(ctx, l.topic)
		return err
	})
}

// meter measures the time of do, and what the broker uses meanwhile. What is still in the page cache is written first, so
// that no contender waits for the disk because of the one before.
func (l load) meter(do func() error) (usage, error) {
	syncAll()
	return l.observe(do)
}

// observe is like meter, for a load that is already running.
func (l load) observe(do func() error) (usage, error) {
	commits, err := l.contender.groupCommits()
	if err != nil {
		return usage{}, err
	}
	read, written := figures.DiskMiB(l.contender.nodes...)
	writes, cpu, stolen, at := figures.DiskWrites(), l.contender.cpuSeconds(), figures.StolenSeconds(), time.Now()
	err = do()
	u := usage{wall: time.Since(at), cpu: l.contender.cpuSeconds() - cpu, stolen: figures.StolenSeconds() - stolen,
		diskWrites: figures.DiskWrites() - writes}
	u.read, u.written = figures.DiskMiB(l.contender.nodes...)
	u.read, u.written = u.read-read, u.written-written
	commitsAfter, errAfter := l.contender.groupCommits()
	u.groupCommits = commitsAfter - commits
	return u, errors.Join(err, errAfter)
}

// produce sends n records with an idempotent producer and acks=all, and waits for every answer.
func (l load) produce(ctx context.Context, n int) (usage, error) {
	cl, err := l.client(kgo.DefaultProduceTopic(l.topic), kgo.ProducerBatchMaxBytes(1<<20-1024), kgo.MaxBufferedRecords(200_000),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.RecordPartitioner(kgo.StickyPartitioner()))
	if err != nil {
		return usage{}, err
	}
	defer cl.Close()
	value := perf.Noise(l.size)
	if err := cl.ProduceSync(ctx, &kgo.Record{Value: value}).FirstErr(); err != nil {
		return usage{}, err
	}
	return l.meter(func() error {
		records := make([]kgo.Record, n)
		return trio.ProduceAll(ctx, cl, n, func(i int) *kgo.Record {
			records[i].Value = value
			return &records[i]
		})
	})
}

// consume reads n records from the beginning.
func (l load) consume(ctx context.Context, n int) (usage, error) {
	cl, err := l.client(kgo.ConsumeTopics(l.topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.FetchMaxBytes(50<<20), kgo.FetchMaxPartitionBytes(4<<20))
	if err != nil {
		return usage{}, err
	}
	defer cl.Close()
	return l.meter(func() error {
		for got := 0; got < n; {
			fetches := cl.PollFetches(ctx)
			if err := fetches.Err(); err != nil {
				return fmt.Errorf("after %d records: %w", got, err)
			}
			got += fetches.NumRecords()
		}
		return nil
	})
}

// engine returns a load with one consumer, whose measured time is watched by l.meter or l.observe. The caller closes its Client.
func (l load) engine(warmUp, span time.Duration, watch func(func() error) (usage, error), u *usage) (perf.Load, error) {
	cl, err := l.client()
	observe := func(measure func() error) (err error) {
		*u, err = watch(measure)
		return err
	}
	return perf.Load{Client: cl, Topic: l.topic, RecordSize: l.size, Consumers: 1, WarmUp: warmUp, Duration: span, Timeout: time.Minute,
		Observe: observe}, err
}

// warmUp is how long the measurements of single records send before they count.
const warmUp = 3 * time.Second

// atRate sends records at a fixed rate for span, after a warm-up. change may adjust the load.
func (l load) atRate(ctx context.Context, rate int, span time.Duration, change func(*perf.Latency)) (*perf.LatencyResult, usage, error) {
	var u usage
	common, err := l.engine(warmUp, span, l.meter, &u)
	if err != nil {
		return nil, u, err
	}
	defer common.Client.Close()
	work := perf.Latency{Load: common, Rate: rate}
	if change != nil {
		change(&work)
	}
	res, err := work.Run(ctx)
	return res, u, err
}
