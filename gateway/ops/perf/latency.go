package perf

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// MinRecordSize is what a value of Latency needs for the times at which it was due and sent.
const MinRecordSize = 16

// The producer waits when it has that much without an acknowledgement.
const maxBufferedRecords, maxBufferedBytes = 200_000, 256 << 20

// Latency is a load at a fixed rate. One producer sends each record at once, to one partition after the other. The topic must be empty.
type Latency struct {
	Load
	Rate int // records per second
	// BusyPartitions, unless 0, is the number of partitions that get records. The consumers read all.
	BusyPartitions int
	// Key, if set, returns the key of each record, which chooses its partition.
	Key    func() []byte
	Linger time.Duration
}

// LatencyResult is the outcome of a Latency. Acknowledgement and EndToEnd count from the time at which a record was due.
type LatencyResult struct {
	Result
	// Duplicates counts records that a consumer received again or out of order.
	Duplicates int64 `json:"duplicates"`
	// EndToEnd is until a consumer has the record.
	EndToEnd Summary `json:"end_to_end"`
	// SendDelay is how late the client was. The figures "from send" leave that out, as most other tools do.
	SendDelay               Summary `json:"send_delay"`
	AcknowledgementFromSend Summary `json:"acknowledgement_from_send"`
	EndToEndFromSend        Summary `json:"end_to_end_from_send"`
}

// probe is a running Latency.
type probe struct {
	Latency
	meter
	producer   *kgo.Client
	partitions []int32   // that get records
	origin     time.Time // of the times in values
	lastSent   time.Duration
	fail       context.CancelCauseFunc
	tally      atomic.Pointer[tally]
	primers    atomic.Int64          // received
	dialError  atomic.Pointer[error] // of the last connection, if that has failed
}

// tally counts the records of the warm-up, or those of the measured time.
type tally struct {
	sent, acked, failed, received, duplicates      atomic.Int64
	delay, ack, ackFromSend, endToEnd, endFromSend Histogram
	backedUp                                       bool // whether the producer's buffer was full
}

var errUnacknowledged = errors.New("the cluster stopped acknowledging records")

// Run measures. The result is nil if the measured time has not begun. Otherwise there is one also with an error.
func (l Latency) Run(ctx context.Context) (*LatencyResult, error) {
	p := &probe{Latency: l, origin: time.Now()}
	p.tally.Store(new(tally))
	ctx, p.fail = context.WithCancelCause(ctx)
	var consumers sync.WaitGroup
	defer consumers.Wait()
	defer p.fail(nil)
	var err error
	p.producer, err = l.newProducer(kgo.ProducerLinger(l.Linger), kgo.MaxBufferedRecords(p.bufferLimit()), kgo.WithHooks(p))
	if err != nil {
		return nil, err
	}
	defer p.producer.Close()
	if err := p.prepare(ctx, &consumers); err != nil {
		return nil, err
	}
	defer p.report(l.Load)()
	var r LatencyResult
	if l.WarmUp > 0 {
		if err := p.phase(ctx, &r.Result, func() error { return p.send(ctx, l.WarmUp) }); err != nil {
			return nil, err
		}
	}
	err = p.phase(ctx, &r.Result, func() error {
		return p.measure(l.Load, &r.Result, func() error { return p.send(ctx, l.Duration) })
	})
	if r.Seconds == 0 {
		return nil, err
	}
	t := p.tally.Load()
	r.Acknowledged, r.Received, r.Duplicates = t.acked.Load(), t.received.Load(), t.duplicates.Load()
	r.Acknowledgement, r.EndToEnd, r.SendDelay = t.ack.Summary(), t.endToEnd.Summary(), t.delay.Summary()
	r.AcknowledgementFromSend, r.EndToEndFromSend = t.ackFromSend.Summary(), t.endFromSend.Summary()
	r.complete(l.Load, runtime.GOMAXPROCS(0), p.throttled.Load())
	r.judge(l, t.backedUp)
	if err == nil && r.Duplicates > 0 && !l.LeaderAck {
		err = fmt.Errorf("%d records of an idempotent producer were received twice or out of order", r.Duplicates)
	}
	return &r, err
}

// judge adds the warnings that only this measurement has.
func (r *LatencyResult) judge(l Latency, backedUp bool) {
	total := r.EndToEnd
	if total.Count == 0 {
		total = r.Acknowledgement
	}
	late := func(delay, total float64) bool { return delay >= 1 && delay >= total/2 }
	if !backedUp && (late(r.SendDelay.P50, total.P50) || late(r.SendDelay.P99, total.P99)) {
		r.blameClient("it sent records late, by %.1f ms at p50 and %.1f ms at p99, which the latencies include; lower the rate, or use a "+
			"machine that is less busy", r.SendDelay.P50, r.SendDelay.P99)
	}
	if backedUp || r.RecordsPerSecond < 0.9*float64(l.Rate) && r.Acknowledged > 0 && r.Seconds > l.Duration.Seconds()+1 {
		r.warn("only %.0f of %d records/s were acknowledged, so the latencies show a backlog; lower the rate", r.RecordsPerSecond, l.Rate)
	}
	if r.Duplicates > 0 && l.LeaderAck {
		r.warn("%d records were received twice, as retries with acks=1 are not idempotent", r.Duplicates)
	}
}

func (p *probe) bufferLimit() int {
	return max(1, min(maxBufferedRecords, maxBufferedBytes/p.RecordSize))
}

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (p *probe) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	p.dialError.Store(&err)
}

// prepare starts the consumers, and waits until each has a first record of each busy partition.
func (p *probe) prepare(ctx context.Context, consumers *sync.WaitGroup) error {
	led, err := awaitLeaders(ctx, p.Client, p.Topic, p.Timeout, settleWithin)
	if err != nil {
		return err
	}
	busy := len(led.all)
	if p.BusyPartitions > 0 {
		busy = min(busy, p.BusyPartitions)
	}
	for i := range busy {
		p.partitions = append(p.partitions, led.all[i*(len(led.all)/busy)])
	}
	if _, err := p.prime(ctx, p.producer, p.partitions); err != nil {
		return err
	}
	for range p.Consumers {
		cl, err := p.newClient(kgo.ConsumeTopics(p.Topic), kgo.FetchMaxWait(kafkaclient.FetchWaitMillis*time.Millisecond), kgo.WithHooks(p))
		if err != nil {
			return err
		}
		consumers.Go(func() { p.consume(ctx, cl) })
	}
	wanted := int64(busy * p.Consumers)
	for waiting := new(stall); p.primers.Load() < wanted; {
		if waiting.exceeds(p.Timeout, p.primers.Load(), wanted) {
			return fmt.Errorf("waiting for the first records: %w", p.stalled(errStalled))
		}
		if err := sleep(ctx, 10*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// stalled adds the duration to the error of a stall, and its likely cause.
func (p *probe) stalled(err error) error {
	if cause := p.dialError.Load(); cause != nil && *cause != nil {
		return fmt.Errorf("%w for %s: %w", err, p.Timeout, *cause)
	}
	return fmt.Errorf("%w for %s", err, p.Timeout)
}

// phase calls send with a new tally, and waits until the consumers have all records. It puts the failed and missing ones into r.
func (p *probe) phase(ctx context.Context, r *Result, send func() error) error {
	t := new(tally)
	p.tally.Store(t)
	wanted := func() int64 { return t.acked.Load() * int64(p.Consumers) }
	var producing, consuming stall
	defer repeat(retryAfter, func() {
		if producing.exceeds(p.Timeout, t.acked.Load(), t.sent.Load()) {
			p.fail(p.stalled(errUnacknowledged))
		}
		if consuming.exceeds(p.Timeout, t.received.Load(), wanted()) {
			p.fail(p.stalled(errStalled))
		}
	})()
	err := send()
	for err == nil && t.received.Load() < wanted() {
		err = sleep(ctx, 10*time.Millisecond)
	}
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	switch {
	case t.failed.Load() > 0 || errors.Is(err, errUnacknowledged):
		r.Failed = t.sent.Load() - t.acked.Load()
	case errors.Is(err, errStalled):
		r.Missing = wanted() - t.received.Load()
	}
	return r.verdict(err)
}

// send produces for span, and waits for all acknowledgements.
func (p *probe) send(ctx context.Context, span time.Duration) error {
	t := p.tally.Load()
	err := Pace(ctx, p.Rate, span, func(due time.Time) error {
		n := t.sent.Add(1)
		t.backedUp = t.backedUp || n-t.acked.Load() > int64(p.bufferLimit())
		r := &kgo.Record{Partition: p.partitions[n%int64(len(p.partitions))], Value: Noise(p.RecordSize)}
		if p.Key != nil {
			r.Key = p.Key()
			r.Partition = p.partitions[crc32.ChecksumIEEE(r.Key)%uint32(len(p.partitions))]
		}
		p.lastSent = max(time.Since(p.origin), p.lastSent+1) // no two are the same, so consumers can tell duplicates
		s := stamp{due.Sub(p.origin), p.lastSent}
		s.put(r.Value)
		t.delay.Add(s.sent - s.due)
		if s.sent-s.due > p.Timeout {
			return fmt.Errorf("sending fell %s behind: %d records/s are more than this client and the cluster sustain", p.Timeout, p.Rate)
		}
		p.producer.Produce(ctx, r, func(r *kgo.Record, err error) {
			if err == nil {
				p.acknowledged(t, s)
			} else if ctx.Err() == nil {
				t.failed.Add(1)
				p.fail(fmt.Errorf("producing to partition %d: %w", r.Partition, explain(err, "Write")))
			}
		})
		return nil
	})
	if err != nil {
		return err
	}
	return p.producer.Flush(ctx)
}

func (p *probe) acknowledged(t *tally, s stamp) {
	now := time.Since(p.origin)
	t.ack.Add(now - s.due)
	t.ackFromSend.Add(now - s.sent)
	t.acked.Add(1)
	p.acknowledge(1, now-s.due)
}

// consume reads until ctx ends.
func (p *probe) consume(ctx context.Context, cl *kgo.Client) {
	defer cl.Close()
	latest := map[int32]time.Duration{}
	for ctx.Err() == nil {
		fetches := cl.PollFetches(ctx)
		now := time.Since(p.origin)
		fetches.EachError(func(_ string, _ int32, err error) {
			if !kerr.IsRetriable(err) && !disconnected(err) {
				p.fail(fmt.Errorf("consuming: %w", explain(err, "Read")))
			}
		})
		fetches.EachRecord(func(r *kgo.Record) { p.receive(r, now, latest) })
	}
}

// receive counts a record. latest has the send time of the consumer's last record in each partition.
func (p *probe) receive(r *kgo.Record, now time.Duration, latest map[int32]time.Duration) {
	if len(r.Value) < MinRecordSize {
		p.primers.Add(1)
		return
	}
	t, s := p.tally.Load(), stampOf(r.Value)
	if s.sent <= latest[r.Partition] {
		t.duplicates.Add(1)
		return
	}
	latest[r.Partition] = s.sent
	t.endToEnd.Add(now - s.due)
	t.endFromSend.Add(now - s.sent)
	t.received.Add(1)
}

// stamp is the beginning of a value. Its times are on the monotonic clock, since the probe's origin.
type stamp struct{ due, sent time.Duration }

func (s stamp) put(value []byte) {
	binary.BigEndian.PutUint64(value, uint64(s.due))
	binary.BigEndian.PutUint64(value[8:], uint64(s.sent))
}

func stampOf(value []byte) stamp {
	return stamp{time.Duration(binary.BigEndian.Uint64(value)), time.Duration(binary.BigEndian.Uint64(value[8:]))}
}
