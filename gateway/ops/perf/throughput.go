package perf

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"golang.org/x/sync/errgroup"

	"github.com/troupe/troupe/wal/record"
)

// Throughput is a load whose clients need almost no CPU. Each leader has producers that repeat one request, with a batch for each of its
// partitions, as fast as it responds. Consumers follow the end of the log.
type Throughput struct {
	Load
	// BatchSize is the most bytes of a batch. A batch has at least one record.
	BatchSize int
	// Producers is the number of producers for each leader.
	Producers int
	// Compression is the codec of the batches. With one, the values are JSON text, and BatchSize counts uncompressed bytes.
	Compression record.Compression
}

// ThroughputResult is the outcome of a Throughput.
type ThroughputResult struct {
	Result
	// Interruptions counts how often the load had to reconnect within the measured time.
	Interruptions int `json:"interruptions"`
}

// stream is a running Throughput.
type stream struct {
	Throughput
	meter
	records []record.Record // of a batch
	ledgers map[int32]*ledger

	ready    chan struct{} // closed when all connections work for the first time
	stopping atomic.Bool   // tells the producers to finish

	produced, consumed, failed atomic.Int64 // records
	waits                      Histogram

	mu            sync.Mutex
	connections   int
	roundTrip     time.Duration // the shortest
	interruptions int
	interruptedBy error // the last cause
}

// Run measures. The result is nil if the measured time has not begun. Otherwise there is one also with an error.
func (t Throughput) Run(ctx context.Context) (*ThroughputResult, error) {
	s := &stream{Throughput: t, records: fullBatch(t.RecordSize, t.BatchSize), ready: make(chan struct{})}
	if t.Compression != record.None {
		makeCompressible(s.records)
	}
	if err := s.prepare(ctx); err != nil {
		return nil, err
	}
	defer s.report(t.Load)()
	var r ThroughputResult
	g, running := errgroup.WithContext(ctx)
	g.Go(func() error { return s.keepConnected(running) })
	g.Go(func() error { return s.watch(running, &r) })
	err := g.Wait()
	r.Failed = s.failed.Load()
	if err == nil || errors.Is(err, errStalled) || errors.Is(err, kerr.OffsetOutOfRange) { // otherwise the consumers were cut short
		for _, l := range s.ledgers {
			r.Missing += l.missing()
		}
	}
	if r.Seconds == 0 {
		return nil, r.verdict(err)
	}
	r.complete(t.Load, min(runtime.GOMAXPROCS(0), s.connections), s.throttled.Load())
	r.judge(t, s.roundTrip, s.interruptedBy)
	return &r, r.verdict(err)
}

// judge adds the warnings that only this measurement has.
func (r *ThroughputResult) judge(t Throughput, roundTrip time.Duration, interruptedBy error) {
	if r.Acknowledgement.Count > 0 && millis(roundTrip) >= r.Acknowledgement.P50/2 {
		r.blameClient("its requests spent most of their time in the network, whose round trip takes %.2f ms; use more producers or "+
			"larger batches", millis(roundTrip))
	}
	if wanted := r.Acknowledged * int64(t.Consumers); float64(r.Received) < 0.9*float64(wanted) {
		r.warn("the consumers fell behind: they read %d%% of what was produced in the measured time", 100*r.Received/wanted)
	}
	if r.Interruptions > 0 {
		r.warn("the figures include pauses for reconnecting (%d); the last cause: %v", r.Interruptions, interruptedBy)
	}
}

// fullBatch returns the records of a batch of at most limit bytes, or else one record.
func fullBatch(size, limit int) []record.Record {
	records := make([]record.Record, max(1, limit/size))
	values := Noise(len(records) * size)
	for i := range records {
		records[i].Value = values[i*size : (i+1)*size]
	}
	low, high := 1, len(records)
	for low < high {
		if n := (low + high + 1) / 2; len(record.Build(records[:n], time.Now())) <= limit {
			low = n
		} else {
			high = n - 1
		}
	}
	return records[:low]
}

// makeCompressible replaces the values by JSON text of the same length, since a codec would only copy noise.
func makeCompressible(records []record.Record) {
	random := rand.New(rand.NewPCG(1, 1))
	for i, r := range records {
		var text []byte
		for len(text) < len(r.Value) {
			text = fmt.Appendf(text, `{"event":"page_view","visitor":"%08x","path":"/products/%d","duration_ms":%d}`,
				random.Uint32(), random.IntN(10_000), random.IntN(3000))
		}
		records[i].Value = text[:len(r.Value)]
	}
}

func (s *stream) prepare(ctx context.Context) error {
	led, err := awaitLeaders(ctx, s.Client, s.Topic, s.Timeout, settleWithin)
	if err != nil {
		return err
	}
	// Consumers begin after the first records, so these are committed also with acks=1. Nodes of release 28375a93 reject a fetch behind
	// a record that is not committed yet with OFFSET_OUT_OF_RANGE.
	committed := s.Load
	committed.LeaderAck = false
	producer, err := committed.newProducer()
	if err != nil {
		return err
	}
	defer producer.Close()
	ends, err := s.prime(ctx, producer, led.all)
	s.ledgers = map[int32]*ledger{}
	for p, end := range ends {
		s.ledgers[p] = newLedger(end, s.Consumers)
	}
	return err
}

// watch lets the warm-up and the measured time pass, and then stops the producers.
func (s *stream) watch(ctx context.Context, r *ThroughputResult) error {
	defer s.stopping.Store(true)
	select {
	case <-s.ready:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if err := sleep(ctx, s.WarmUp); err != nil {
		return err
	}
	return s.measure(s.Load, &r.Result, func() error {
		s.waits.Reset()
		produced, consumed, interruptions := s.produced.Load(), s.consumed.Load(), s.interrupted(nil)
		err := sleep(ctx, s.Duration)
		for err == nil && (s.produced.Load() == produced || s.waits.Count() == 0) { // a response takes longer than that
			err = sleep(ctx, retryAfter)
		}
		r.Acknowledged, r.Received = s.produced.Load()-produced, s.consumed.Load()-consumed
		r.Acknowledgement, r.Interruptions = s.waits.Summary(), s.interrupted(nil)-interruptions
		return err
	})
}

// interrupted notes an interruption, unless cause is nil, and returns their number so far.
func (s *stream) interrupted(cause error) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	if cause != nil {
		s.interruptions, s.interruptedBy = s.interruptions+1, cause
	}
	return s.interruptions
}

// keepConnected runs the load until all is consumed. When a leader moves or a connection is lost, it begins again with new producers.
func (s *stream) keepConnected(ctx context.Context) error {
	ready := sync.OnceFunc(func() { close(s.ready) })
	for lastWorked := time.Now(); ; {
		var worked atomic.Bool
		err := s.connectAll(ctx, func() {
			worked.Store(true)
			ready()
		})
		if worked.Load() {
			lastWorked = time.Now()
		}
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case !passing(err):
			return err
		case time.Since(lastWorked) > s.Timeout:
			return fmt.Errorf("gave up after %s: %w", s.Timeout, err)
		}
		if worked.Load() {
			s.interrupted(err)
		}
		if err := sleep(ctx, retryAfter); err != nil {
			return err
		}
	}
}

// passing reports whether an error is one of those that clients get while leaders move and brokers restart.
func passing(err error) bool {
	codes := []error{kerr.NotLeaderForPartition, kerr.LeaderNotAvailable, kerr.UnknownTopicOrPartition, kerr.FencedLeaderEpoch,
		kerr.UnknownLeaderEpoch, kerr.OffsetNotAvailable, kerr.CoordinatorLoadInProgress, kerr.CoordinatorNotAvailable}
	return disconnected(err) || slices.ContainsFunc(codes, func(code error) bool { return errors.Is(err, code) })
}

// connectAll runs producers and consumers at the current leaders, until one of them fails or all have finished. It calls working when
// each has had a response without an error.
func (s *stream) connectAll(ctx context.Context, working func()) error {
	led, err := awaitLeaders(ctx, s.Client, s.Topic, s.Timeout, 0)
	if err != nil {
		return err
	}
	if !slices.Equal(led.all, slices.Sorted(maps.Keys(s.ledgers))) {
		return fmt.Errorf("another client has changed the partitions of topic %s", s.Topic)
	}
	s.connections = len(led.byAddress) * (s.Producers + s.Consumers)
	var silent, producing atomic.Int64
	silent.Store(int64(s.connections))
	producing.Store(int64(len(led.byAddress) * s.Producers))
	g, ctx := errgroup.WithContext(ctx)
	start := func(address string, do func(c *Conn, responded func()) error) {
		responded := sync.OnceFunc(func() {
			if silent.Add(-1) == 0 {
				working()
			}
		})
		g.Go(func() error { return s.connected(ctx, address, func(c *Conn) error { return do(c, responded) }) })
	}
	for address, partitions := range led.byAddress {
		for range s.Producers {
			start(address, func(c *Conn, responded func()) error {
				defer producing.Add(-1)
				return s.flood(c, partitions, responded)
			})
		}
		for consumer := range s.Consumers {
			start(address, func(c *Conn, responded func()) error { return s.follow(c, consumer, partitions, &producing, responded) })
		}
	}
	return g.Wait()
}

// connected calls do with a connection that is closed when ctx ends.
func (s *stream) connected(ctx context.Context, address string, do func(*Conn) error) error {
	c, err := Dial(ctx, s.Client, address, s.Timeout)
	if err != nil {
		return err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, c.Close)()
	s.mu.Lock()
	if s.roundTrip == 0 || c.roundTrip < s.roundTrip {
		s.roundTrip = c.roundTrip
	}
	s.mu.Unlock()
	switch err := do(c); {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return fmt.Errorf("the broker at %s did not respond within %s", address, s.Timeout)
	case err != nil:
		return fmt.Errorf("the broker at %s: %w", address, err)
	}
	return nil
}
