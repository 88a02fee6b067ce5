package perf

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"os"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/wal/record"
)

// inFlight is how many requests an idempotent producer sends before it waits for a response.
const inFlight = 5

// The default limits of Kafka's own consumer.
const fetchBytes, partitionFetchBytes = 50 << 20, 1 << 20

// repeater sends one request again and again, each time with the next sequence numbers.
type repeater struct {
	id       int64 // -1 if the producer is not idempotent
	epoch    int16
	sequence int32
	request  []byte
	batches  []record.Batch // within the request
	built    time.Time      // the timestamp of the records
}

func (s *stream) newRepeater(c *Conn, partitions []int32) (*repeater, error) {
	p := &repeater{id: -1, built: time.Now()}
	batch, err := record.Build(s.records, p.built).Recompress(s.Compression, -1)
	if err != nil {
		return nil, fmt.Errorf("compressing a batch with %s: %w", s.Compression, err)
	}
	req := ProduceRequest(s.Topic, batch, partitions...)
	if s.LeaderAck {
		req.Acks = 1
	} else {
		resp, err := c.Request(kmsg.NewPtrInitProducerIDRequest())
		if err != nil {
			return nil, err
		}
		given := resp.(*kmsg.InitProducerIDResponse)
		if err := kerr.ErrorForCode(given.ErrorCode); err != nil {
			return nil, fmt.Errorf("requesting a producer id: %w", err)
		}
		p.id, p.epoch = given.ProducerID, given.ProducerEpoch
	}
	p.request = c.encode(req)
	for rest := p.request; len(p.batches) < len(partitions); rest = rest[len(batch):] {
		rest = rest[bytes.Index(rest, batch):]
		p.batches = append(p.batches, rest[:len(batch)])
	}
	return p, nil
}

// next returns the next request. Only the headers of its batches change.
func (p *repeater) next(now time.Time) []byte {
	first := p.batches[0]
	if now.Sub(p.built) > time.Second { // retention goes by the timestamps
		first.ShiftTimestamps(now.UnixMilli() - p.built.UnixMilli())
		p.built = now
	}
	if p.id >= 0 {
		first.StampProducer(p.id, p.epoch, p.sequence)
		p.sequence = (p.sequence + first.Count()) & math.MaxInt32 // sequence numbers wrap to 0
	}
	for _, b := range p.batches[1:] {
		copy(b, first[:record.HeaderSize])
	}
	return p.request
}

// flood produces until the stream is stopping, and waits for the last responses.
func (s *stream) flood(c *Conn, partitions []int32, responded func()) error {
	p, err := s.newRepeater(c, partitions)
	if err != nil {
		return err
	}
	// A request needs a token from free. The first request goes alone, as brokers accept any first sequence.
	sent, free, written := make(chan time.Time, inFlight), make(chan struct{}, inFlight), make(chan error, 1)
	free <- struct{}{}
	go func() { written <- s.write(c, p, free, sent) }()
	defer close(free)
	tokens := inFlight
	for at := range sent {
		if err := s.awaitAck(c, p.id, len(partitions), at); err != nil {
			if errors.Is(err, os.ErrDeadlineExceeded) {
				s.failed.Add(int64((1 + len(sent)) * len(partitions) * len(s.records)))
			}
			return err
		}
		responded()
		for range tokens {
			free <- struct{}{}
		}
		tokens = 1
	}
	return <-written
}

// write sends at least one request. It has a goroutine of its own, so that a write that blocks does not add to the time of a response.
func (s *stream) write(c *Conn, p *repeater, free <-chan struct{}, sent chan<- time.Time) error {
	defer close(sent)
	for range free {
		request := p.next(time.Now())
		sent <- time.Now()
		if _, err := c.socket.Write(request); err != nil || s.stopping.Load() {
			return err
		}
	}
	return nil
}

// awaitAck reads the response to the request of a producer that was sent at that time.
func (s *stream) awaitAck(c *Conn, producer int64, partitions int, sent time.Time) (err error) {
	resp := kmsg.ProduceResponse{Version: c.versions[kmsg.Produce.Int16()]}
	if err := c.receive(&resp); err != nil {
		return err
	}
	wait, records, acked := time.Since(sent), int64(len(s.records)), int64(0)
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != partitions {
		return kafkaclient.ErrNoPartition
	}
	for _, p := range resp.Topics[0].Partitions {
		l, rejected := s.ledgers[p.Partition], responseError(p.ErrorCode, p.ErrorMessage)
		switch {
		case l == nil:
			return kafkaclient.ErrNoPartition
		case rejected == nil:
			l.acknowledge(producer, p.BaseOffset, records)
			acked += records
		case passing(rejected):
			err = cmp.Or(err, fmt.Errorf("producing to partition %d: %w", p.Partition, rejected))
		default:
			s.failed.Add(records)
			err = fmt.Errorf("producing to partition %d: %w", p.Partition, explain(rejected, "Write"))
		}
	}
	if resp.ThrottleMillis > 0 {
		s.throttled.Store(true)
	}
	if acked > 0 {
		s.waits.Add(wait)
		s.produced.Add(acked)
		s.acknowledge(acked, wait)
	}
	return err
}

// follow consumes until no producer is left, and it has reached the last acknowledged record of each partition.
func (s *stream) follow(c *Conn, consumer int, partitions []int32, producing *atomic.Int64, responded func()) error {
	from := make([]kmsg.FetchRequestTopicPartition, len(partitions))
	req := kmsg.NewPtrFetchRequest()
	req.MinBytes, req.MaxBytes, req.SessionEpoch = 1, fetchBytes, -1
	req.MaxWaitMillis = int32(min(kafkaclient.FetchWaitMillis, s.Timeout.Milliseconds()/2))
	req.Topics = []kmsg.FetchRequestTopic{{Topic: s.Topic, Partitions: from}}
	var waiting stall
	for {
		finished := producing.Load() == 0
		var offsets, lags int64
		for i, p := range partitions {
			offset, lag := s.ledgers[p].position(consumer)
			from[i].Default()
			from[i].Partition, from[i].FetchOffset, from[i].PartitionMaxBytes = p, offset, partitionFetchBytes
			offsets, lags = offsets+offset, lags+lag
		}
		if finished && lags == 0 {
			responded()
			return nil
		}
		if waiting.exceeds(s.Timeout+c.throttle, offsets, offsets+lags) {
			return fmt.Errorf("%w for %s", errStalled, s.Timeout)
		}
		resp, err := c.Request(req)
		if err != nil {
			return err
		}
		if err := s.count(consumer, resp.(*kmsg.FetchResponse)); err != nil {
			return err
		}
		responded()
	}
}

func (s *stream) count(consumer int, resp *kmsg.FetchResponse) error {
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return fmt.Errorf("fetching: %w", err)
	}
	if resp.ThrottleMillis > 0 {
		s.throttled.Store(true)
	}
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			l := s.ledgers[p.Partition]
			if l == nil {
				return kafkaclient.ErrNoPartition
			}
			records, err := l.receive(consumer, p.RecordBatches)
			s.consumed.Add(records)
			if err = cmp.Or(kerr.ErrorForCode(p.ErrorCode), err); err != nil {
				return fmt.Errorf("fetching partition %d: %w", p.Partition, explain(err, "Read"))
			}
		}
	}
	return nil
}
