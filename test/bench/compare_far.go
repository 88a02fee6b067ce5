package main

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/ops/perf"
	"github.com/troupe/troupe/test/bench/trio"
)

// farRoundTrip is that between two regions. Over loopback, small fetches and requests that follow each other cost next to nothing.
const farRoundTrip = 30 * time.Millisecond

// transactedRecords is where Transact is stopped, since each thousand takes several round trips. Its backlog is longer, to be read ahead.
const transactedRecords = 20_000

// backlog is a kind of messages.
type backlog struct {
	name  string
	codec kgo.CompressionCodec
	value func(i int) []byte
}

// farLoad has the SDK program read a backlog across farRoundTrip.
type farLoad struct {
	way, scheme string
	backlog
	partitions, records int
}

func farLoads() (loads []mixedLoad) {
	noise := perf.Noise(100_000)
	short := backlog{"short zstd", kgo.ZstdCompression(), func(i int) []byte { return fmt.Appendf(nil, `{"id":%d,"total":%d}`, i, i%977) }}
	plain := backlog{"100 B", kgo.NoCompression(), func(int) []byte { return noise[:100] }}
	mixed := backlog{"mixed sizes", kgo.NoCompression(), func(i int) []byte {
		if i%199 == 0 { // a prime, so that all partitions get some
			return noise
		}
		return noise[:20+i%200]
	}}
	for _, f := range []farLoad{
		{"Run", "kafka", short, 6, 1_500_000},
		{"Run", "kafka", plain, 6, 700_000},
		{"Run", "kafka", mixed, 6, 150_000},
		{"Run", "nats", short, 6, 100_000},
		{"Run and publish", "kafka", plain, 6, 500_000},
		{"Run and publish", "nats", plain, 6, 100_000},
		{"Run with 16 handlers", "kafka", short, 6, 600_000},
		{"Transact", "kafka", short, 6, 200_000},
		{"Transact", "kafka", mixed, 6, 40_000},
		{"Transact", "nats", mixed, 6, 40_000},
		{"UntilEnd", "kafka", short, 12, 1_000_000},
		{"UntilEnd", "kafka", mixed, 100, 100_000},
		{"UntilEnd", "nats", short, 100, 100_000},
	} {
		name := fmt.Sprintf("%d ms, %s, %s://, %s, %d partitions", farRoundTrip.Milliseconds(), f.way, f.scheme, f.name, f.partitions)
		loads = append(loads, mixedLoad{name: name, nodes: 1, partitions: f.partitions, program: "handler", sdk: true, far: true,
			run: f.run})
	}
	return loads
}

func (f farLoad) run(t trial, ctx context.Context) ([]figure, error) {
	records := max(2000, int(float64(f.records)*t.scale))
	if err := f.fill(ctx, t, records); err != nil {
		return nil, err
	}
	if f.way == "Transact" {
		records = min(records, transactedRecords)
	}
	u, err := t.runHandler(ctx, t.cluster.Far[f.scheme], f.way, records)
	speed := figure{"thousand records/s", float64(records) / 1000 / u.seconds}
	if f.way == "UntilEnd" {
		speed = figure{"seconds", u.seconds}
	}
	return []figure{speed, {"peak MiB", u.peakMiB}}, err
}

// fill produces the backlog in full batches.
func (f farLoad) fill(ctx context.Context, t trial, records int) error {
	cl, err := t.client(kgo.DefaultProduceTopic(t.topic), kgo.ProducerBatchMaxBytes(128<<10), kgo.MaxBufferedRecords(records),
		kgo.ManualFlushing(), kgo.ProducerBatchCompression(f.codec), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return err
	}
	defer cl.Close()
	return trio.ProduceAll(ctx, cl, records, func(i int) *kgo.Record {
		return &kgo.Record{Partition: int32(i % f.partitions), Value: f.value(i)}
	})
}
