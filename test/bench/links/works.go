package main

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/ops/perf"
	"github.com/troupe/troupe/test/bench/trio"
)

const recordBytes = 200

func (c *copier) Measure(ctx context.Context, add func(string, float64)) error {
	rate, cpu, err := c.copyBacklog(ctx)
	if err != nil {
		return err
	}
	lags, err := c.lags(ctx)
	if err != nil {
		return err
	}
	add("backlog, only Troupe syncs: MiB/s", rate)
	add("backlog, only Troupe syncs: CPU s/GiB", cpu)
	add("10000/s, only Troupe syncs: p50 ms", lags.P50)
	add("10000/s, only Troupe syncs: p99 ms", lags.P99)
	return nil
}

// copyBacklog fills the source while the regions are cut off, and returns the MiB/s and the CPU seconds per GiB with which the last
// nine tenths of the values are copied.
func (c *copier) copyBacklog(ctx context.Context) (rate, cpu float64, err error) {
	records, before, value := int64(1e6*c.scale), c.target.offsets(ctx, topic), make([]byte, recordBytes)
	_, _ = rand.Read(value) // never fails
	c.source.Gate.Lock()
	err = trio.ProduceAll(ctx, c.source.client, int(records), func(int) *kgo.Record { return &kgo.Record{Topic: topic, Value: value} })
	c.source.Gate.Unlock()
	if err == nil {
		err = c.await(ctx, before+records/10)
	}
	if err != nil {
		return 0, 0, err
	}
	from, began, used := c.target.offsets(ctx, topic), time.Now(), c.target.CPUSeconds()
	err = c.await(ctx, before+records)
	mib := float64((before+records-from)*recordBytes) / (1 << 20)
	return mib / time.Since(began).Seconds(), (c.target.CPUSeconds() - used) / (mib / 1024), err
}

// lags measures from a producer near the source to a consumer near the target, at 10,000 records a second.
func (c *copier) lags(ctx context.Context) (none perf.Summary, _ error) {
	const perSecond, warmUp = 10_000, 10_000
	ends, err := c.target.admin.ListEndOffsets(ctx, topic)
	if err != nil {
		return none, err
	}
	consumer, err := c.target.connect(kgo.ConsumePartitions(ends.KOffsets()))
	if err != nil {
		return none, err
	}
	defer consumer.Close()
	records, began, produced := warmUp+int(4*perSecond*c.scale), time.Now(), make(chan error, 1)
	go func() {
		produced <- trio.ProduceAll(ctx, c.source.client, records, func(n int) *kgo.Record {
			time.Sleep(time.Until(began.Add(time.Duration(n) * time.Second / perSecond).Truncate(time.Millisecond)))
			value := make([]byte, recordBytes)
			binary.BigEndian.PutUint64(value, uint64(time.Since(began)))
			return &kgo.Record{Topic: topic, Key: value[:8], Value: value}
		})
	}()
	var lags perf.Histogram
	for got := 0; got < records; {
		fetches := consumer.PollFetches(ctx)
		if err := fetches.Err0(); err != nil {
			return none, err
		}
		now := time.Since(began)
		for r := range fetches.RecordsAll() {
			got++
			if got > warmUp {
				lags.Add(now - time.Duration(binary.BigEndian.Uint64(r.Value)))
			}
		}
	}
	return lags.Summary(), <-produced
}
