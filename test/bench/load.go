package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/bench/figures"
	"github.com/troupe/troupe/test/bench/trio"
)

const partitions = 4

// load is a client of one contender that uses one topic.
type load struct {
	contender *contender
	topic     string
	size      int // bytes of a record's value
	// key returns the keys of records that send produces; nil for records without keys.
	key func() []byte
	// acked collects how long send waits for the answers; nil if that is not measured.
	acked *samples
	// sinceDue is like acked, but counts from the time at which a record should have been sent.
	sinceDue *samples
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
	value := noise(l.size)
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

// warmUp is how long endToEnd takes before it measures.
const warmUp = 5 * time.Second

// endToEnd sends rate records per second for span, after a warm-up. It returns how long the producer waited for answers, and how long
// records took from send to receipt.
func (l load) endToEnd(ctx context.Context, rate int, span time.Duration) (acked, received percentiles, u usage, err error) {
	consumer, err := l.client(kgo.ConsumeTopics(l.topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()),
		kgo.FetchMaxWait(500*time.Millisecond))
	if err != nil {
		return acked, received, u, err
	}
	defer consumer.Close()
	producer, err := l.eagerProducer()
	if err != nil {
		return acked, received, u, err
	}
	defer producer.Close()
	var s samples
	reading, stop := context.WithCancel(ctx)
	defer stop()
	go s.receive(reading, consumer)
	time.Sleep(2 * time.Second) // so that the consumer has reached the end of the log
	if err := l.send(ctx, producer, rate, warmUp-2*time.Second); err != nil {
		return acked, received, u, err
	}
	s.reset()
	l.acked = &samples{}
	if u, err = l.meter(func() error { return l.send(ctx, producer, rate, span) }); err != nil {
		return acked, received, u, err
	}
	time.Sleep(time.Second) // so that the last records arrive
	if acked, err = l.acked.percentiles(); err == nil {
		received, err = s.percentiles()
	}
	return acked, received, u, err
}

// eagerProducer sends each record at once, to one partition after the other.
func (l load) eagerProducer() (*kgo.Client, error) {
	return l.client(kgo.DefaultProduceTopic(l.topic), kgo.ProducerLinger(0), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MaxBufferedRecords(200_000))
}

// send produces rate records per second. Each begins with the time at which it was sent.
func (l load) send(ctx context.Context, cl *kgo.Client, rate int, span time.Duration) error {
	var failed atomic.Int64
	sent, step := 0, max(time.Second/time.Duration(rate), 200*time.Microsecond)
	err := tick(ctx, step, span, func(begun time.Time, elapsed time.Duration) {
		due := begun.Add(elapsed)
		for ; sent < int(elapsed*time.Duration(rate)/time.Second); sent++ {
			value := noise(l.size)
			binary.BigEndian.PutUint64(value, uint64(time.Now().UnixNano()))
			r := &kgo.Record{Value: value}
			if l.key != nil {
				r.Key = l.key()
			}
			cl.Produce(ctx, r, func(r *kgo.Record, err error) {
				if err != nil {
					failed.Add(1)
					return
				}
				if l.acked != nil {
					l.acked.add(r)
				}
				if l.sinceDue != nil {
					l.sinceDue.addSince(due)
				}
			})
		}
	})
	if err != nil {
		return err
	}
	if err := cl.Flush(ctx); err != nil {
		return err
	}
	if n := failed.Load(); n > 0 {
		return fmt.Errorf("%d of %d records failed", n, sent)
	}
	return nil
}

// samples collects how long ago records were sent.
type samples struct {
	mu sync.Mutex
	ms []float64
}

func (s *samples) reset() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ms = nil
}

// millisecondsSince returns how long ago a value was sent that begins with that time.
func millisecondsSince(value []byte) float64 {
	return float64(time.Now().UnixNano()-int64(binary.BigEndian.Uint64(value))) / 1e6
}

func (s *samples) add(r *kgo.Record) { s.put(millisecondsSince(r.Value)) }

func (s *samples) addSince(t time.Time) { s.put(float64(time.Since(t)) / 1e6) }

func (s *samples) put(ms float64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ms = append(s.ms, ms)
}

func (s *samples) receive(ctx context.Context, cl *kgo.Client) {
	for ctx.Err() == nil {
		fetches := cl.PollFetches(ctx)
		fetches.EachRecord(s.add)
	}
}

func (s *samples) percentiles() (percentiles, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.ms) == 0 {
		return percentiles{}, errors.New("nothing was received")
	}
	return percentilesOf(s.ms), nil
}

// noise returns n random bytes, which no codec can compress.
func noise(n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(rand.Uint32())
	}
	return b
}
