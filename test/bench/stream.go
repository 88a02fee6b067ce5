package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/troupe/troupe/test/bench/figures"
	"github.com/troupe/troupe/test/bench/trio"
	"github.com/troupe/troupe/wal/record"
)

// inFlight is how many requests an idempotent producer sends before it waits for a response.
const inFlight = 5

// fetchedVersion is the last version of Fetch that names topics.
const fetchedVersion = 12

// stream is a load whose clients need almost no CPU, so that the broker is the limit. Each leader has idempotent producers that repeat one
// request, with a batch for each of its partitions, and one consumer that reads only the headers of batches.
type stream struct {
	load
	batch           record.Batch
	acked, consumed atomic.Int64 // records
	waits           samples
}

func streamRow(t *figures.Table, kind string, partitions, batchKiB, producers int) row {
	run := func(ctx context.Context, l load, span time.Duration) (res result, err error) {
		for range 3 { // these clients don't follow a leader that moves
			s := &stream{load: l, batch: fullBatch(l.size, batchKiB<<10)}
			if res, err = s.run(ctx, partitions, producers, span); !errors.Is(err, kerr.NotLeaderForPartition) {
				break
			}
			fmt.Fprintf(os.Stderr, "  a leader of %s has moved\n", l.contender.name)
			time.Sleep(time.Second)
		}
		return res, err
	}
	return row{fmt.Sprintf("%s %d x %d KiB x %d", kind, partitions, batchKiB, producers), partitions, t, run}
}

func (s *stream) run(ctx context.Context, partitions, producers int, span time.Duration) (result, error) {
	leaders, err := s.leaders(ctx, partitions)
	if err != nil {
		return result{}, err
	}
	syncAll()
	running, stop := context.WithCancel(ctx)
	g, running := errgroup.WithContext(running)
	for address, led := range leaders {
		g.Go(func() error { return connected(running, address, func(c *socket) error { return s.follow(c, led) }) })
		for range producers {
			g.Go(func() error {
				return connected(running, address, func(c *socket) error { return s.flood(running, c, led) })
			})
		}
	}
	res, err := s.measure(running, span)
	stop()
	return res, cmp.Or(g.Wait(), ctx.Err(), err)
}

// fullBatch returns a batch of nearly limit bytes, with values of that size.
func fullBatch(size, limit int) record.Batch {
	const overhead = 10 // of a record with a value of about 100 bytes
	records := slices.Repeat([]record.Record{{Value: noise(size)}}, (limit-record.HeaderSize)/(size+overhead))
	for {
		if b := record.Build(records, time.Now()); len(b) <= limit {
			return b
		}
		records = records[1:]
	}
}

// leaders returns the partitions by the address of their leader, once each has a first record. It gives them three seconds to move to
// their preferred leaders.
func (l load) leaders(ctx context.Context, partitions int) (led map[string][]int32, err error) {
	cl, err := l.client(kgo.DefaultProduceTopic(l.topic), kgo.ManualFlushing(), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	if err := produceToAll(ctx, cl, partitions, noise(l.size)); err != nil {
		return nil, err
	}
	begun := time.Now()
	err = trio.Await(ctx, "the leaders", func(ctx context.Context) error {
		m, err := kadm.NewClient(cl).Metadata(ctx, l.topic)
		if err != nil {
			return err
		}
		led = map[string][]int32{}
		ready := 0
		for _, b := range m.Brokers {
			address := net.JoinHostPort(b.Host, fmt.Sprint(b.Port))
			for _, p := range m.Topics[l.topic].Partitions.Sorted() {
				if p.Leader == b.NodeID && (p.Leader == p.Replicas[0] || time.Since(begun) > 3*time.Second) {
					led[address] = append(led[address], p.Partition)
					ready++
				}
			}
		}
		if ready < partitions {
			return fmt.Errorf("%d of %d partitions are ready", ready, partitions)
		}
		return nil
	})
	return led, err
}

// connected calls do with a connection that is closed when ctx ends. That is how do ends without an error.
func connected(ctx context.Context, address string, do func(*socket) error) error {
	c, err := dial(address)
	if err != nil {
		return err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	if err := do(c); ctx.Err() == nil {
		return err
	}
	return nil
}

func (s *stream) measure(ctx context.Context, span time.Duration) (result, error) {
	sleep := func(d time.Duration) {
		select {
		case <-ctx.Done():
		case <-time.After(d):
		}
	}
	sleep(span / 3)
	var acked, consumed int64
	u, err := s.observe(func() error {
		s.waits.reset()
		acked, consumed = s.acked.Load(), s.consumed.Load()
		for s.acked.Load() == acked && ctx.Err() == nil { // once, unless a response takes longer than that
			sleep(span)
		}
		acked, consumed = s.acked.Load()-acked, s.consumed.Load()-consumed
		return nil
	})
	waits, errWaits := s.waits.percentiles()
	millions := 1e6 * u.wall.Seconds()
	return result{[]figure{{"million records/s", float64(acked) / millions, "records"}, {"consumed", float64(consumed) / millions, ""},
		{"ack p50, ms", waits.p50, ""}, {"ack p99, ms", waits.p99, ""}}, u}, errors.Join(err, errWaits)
}

// flood produces until the connection fails.
func (s *stream) flood(ctx context.Context, c *socket, partitions []int32) error {
	cl, err := s.client()
	if err != nil {
		return err
	}
	id, epoch, err := cl.ProducerID(ctx)
	cl.Close()
	if err != nil {
		return err
	}
	request := s.produceRequest(s.batch, partitions...)
	var batches []record.Batch // within the request
	for rest := request; len(batches) < len(partitions); rest = rest[len(s.batch):] {
		rest = rest[bytes.Index(rest, s.batch):]
		batches = append(batches, rest[:len(s.batch)])
	}
	var sentAt [inFlight]time.Time
	// Responses are small, so the broker never waits for them to be read. The first request goes alone: brokers accept any first sequence.
	for sent, answered := 0, 0; ; answered++ {
		for ; sent == 0 || answered > 0 && sent < answered+inFlight; sent++ {
			batches[0].StampProducer(id, epoch, int32(sent)*s.batch.Count())
			for _, b := range batches[1:] {
				copy(b, batches[0][:record.HeaderSize])
			}
			sentAt[sent%inFlight] = time.Now()
			if _, err := c.Write(request); err != nil {
				return err
			}
		}
		resp := kmsg.ProduceResponse{Version: producedVersion}
		if err := c.receive(&resp); err != nil {
			return err
		}
		for _, p := range resp.Topics[0].Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return fmt.Errorf("producing to partition %d: %w", p.Partition, err)
			}
		}
		s.waits.addSince(sentAt[answered%inFlight])
		s.acked.Add(int64(len(partitions)) * int64(s.batch.Count()))
	}
}

// follow consumes with the default limits of Kafka's own consumer, until the connection fails. partitions are sorted.
func (s *stream) follow(c *socket, partitions []int32) error {
	from := make([]kmsg.FetchRequestTopicPartition, len(partitions))
	for i, p := range partitions {
		from[i].Default()
		from[i].Partition, from[i].PartitionMaxBytes = p, 1<<20
	}
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.MinBytes, req.MaxBytes, req.MaxWaitMillis, req.SessionEpoch = fetchedVersion, 1, 50<<20, 500, -1
	req.Topics = []kmsg.FetchRequestTopic{{Topic: s.topic, Partitions: from}}
	for {
		c.request = formatter.AppendRequest(c.request[:0], req, 1)
		if _, err := c.Write(c.request); err != nil {
			return err
		}
		resp := kmsg.FetchResponse{Version: fetchedVersion}
		if err := c.receive(&resp); err != nil {
			return err
		}
		if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
			return fmt.Errorf("fetching: %w", err)
		}
		for _, topic := range resp.Topics {
			for _, p := range topic.Partitions {
				if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
					return fmt.Errorf("fetching partition %d: %w", p.Partition, err)
				}
				i, _ := slices.BinarySearch(partitions, p.Partition)
				next := nextOffset(from[i].FetchOffset, p.RecordBatches)
				s.consumed.Add(next - from[i].FetchOffset)
				from[i].FetchOffset = next
			}
		}
	}
}
