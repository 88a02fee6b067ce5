package perf

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Load is what both measurements have in common.
type Load struct {
	// Client has the addresses and the credentials. Other clients and connections are made with its options.
	Client *kgo.Client
	// Topic exists, and no other client writes to it.
	Topic      string
	RecordSize int // bytes of a value
	// Consumers is the number of consumers. Each reads all records.
	Consumers int
	// LeaderAck selects acks=1. Otherwise producers are idempotent, with acks=all.
	LeaderAck        bool
	WarmUp, Duration time.Duration
	// Timeout is how long the cluster may make no progress before the measurement fails.
	Timeout time.Duration
	// Observe, if set, is called after the warm-up. It must call measure once, which takes the measured time.
	Observe func(measure func() error) error
	// Progress, if set, is called every second, and must not block.
	Progress func(Progress)
}

// Progress describes the last second of a measurement.
type Progress struct {
	// Elapsed is the measured time so far; 0 during the warm-up.
	Elapsed          time.Duration
	RecordsPerSecond float64
	// Latency is until the acknowledgement.
	Latency Summary
}

// Noise returns n random bytes, which no codec can compress.
func Noise(n int) []byte {
	b := make([]byte, n)
	rand.Read(b)
	return b
}

func (l Load) newClient(opts ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(slices.Concat(l.Client.Opts(), []kgo.Opt{kgo.MetadataMinAge(50 * time.Millisecond)}, opts)...)
}

// newProducer returns a producer that sends each record at once, to the partition that it names.
func (l Load) newProducer(opts ...kgo.Opt) (*kgo.Client, error) {
	opts = append([]kgo.Opt{kgo.DefaultProduceTopic(l.Topic), kgo.ProducerLinger(0), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(int32(max(1<<20-1024, l.RecordSize+1024))),
		kgo.UnknownTopicRetries(-1), kgo.RecordDeliveryTimeout(max(l.Timeout, time.Second))}, opts...)
	if l.LeaderAck {
		opts = append(opts, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	}
	return l.newClient(opts...)
}

// primer is the key and the value of the records that prime sends. It is shorter than MinRecordSize.
const primer = "ready"

// prime sends a record to each of the partitions, which shows that their leaders are ready. It returns the offsets after these records.
func (l Load) prime(ctx context.Context, producer *kgo.Client, partitions []int32) (map[int32]int64, error) {
	results := make(chan kgo.ProduceResult, len(partitions))
	for _, p := range partitions {
		producer.Produce(ctx, &kgo.Record{Partition: p, Key: []byte(primer), Value: []byte(primer)}, func(r *kgo.Record, err error) {
			results <- kgo.ProduceResult{Record: r, Err: err}
		})
	}
	ends := map[int32]int64{}
	for range partitions {
		select {
		case r := <-results:
			if r.Err != nil {
				return nil, fmt.Errorf("producing a first record to partition %d: %w", r.Record.Partition, explain(r.Err, "Write"))
			}
			ends[r.Record.Partition] = r.Record.Offset + 1
		case <-time.After(2 * l.Timeout): // the producer's own timeout comes first, as it knows the cause
			return nil, fmt.Errorf("%d of %d partitions acknowledged a first record within %s", len(ends), len(partitions), 2*l.Timeout)
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	return ends, nil
}

// meter follows a measurement while it runs.
type meter struct {
	begun     atomic.Pointer[time.Time] // of the measured time
	acked     atomic.Int64              // records since the last Progress
	recent    Histogram
	throttled atomic.Bool
}

func (m *meter) acknowledge(records int64, wait time.Duration) {
	m.acked.Add(records)
	m.recent.Add(wait)
}

// OnBrokerThrottle implements kgo.HookBrokerThrottle.
func (m *meter) OnBrokerThrottle(kgo.BrokerMetadata, time.Duration, bool) { m.throttled.Store(true) }

// report calls l.Progress until stop is called.
func (m *meter) report(l Load) (stop func()) {
	if l.Progress == nil {
		return func() {}
	}
	last := time.Now()
	return repeat(time.Second, func() {
		p := Progress{RecordsPerSecond: float64(m.acked.Swap(0)) / time.Since(last).Seconds(), Latency: m.recent.Summary()}
		last = time.Now()
		m.recent.Reset()
		if begun := m.begun.Load(); begun != nil {
			p.Elapsed = time.Since(*begun)
		}
		l.Progress(p)
	})
}

// measure calls do as the measured time, and puts its length and the client's CPU into r.
func (m *meter) measure(l Load, r *Result, do func() error) error {
	timed := func() error {
		begun, cpu := time.Now(), cpuTime()
		m.begun.Store(&begun)
		err := do()
		r.Seconds = time.Since(begun).Seconds()
		r.ClientCores = (cpuTime() - cpu).Seconds() / r.Seconds
		return err
	}
	if l.Observe == nil {
		return timed()
	}
	return l.Observe(timed)
}
