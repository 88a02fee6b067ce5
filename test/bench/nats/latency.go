package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/gateway/ops/perf"
	"github.com/troupe/troupe/test/bench/figures"
)

// latency publishes at a steady rate, and measures the time from sending each record to its receipt.
func latency(span time.Duration) func(context.Context, *figures.Table, contender, string) error {
	return func(ctx context.Context, t *figures.Table, c contender, topic string) error {
		topic = c.topic(topic)
		if err := c.api.create(ctx, topic, c.durable); err != nil {
			return err
		}
		ctx, stop := context.WithCancel(ctx)
		defer stop()
		var s samples
		ready, ended := make(chan struct{}), make(chan error, 1)
		go func() {
			ended <- c.api.receive(ctx, topic, sync.OnceFunc(func() { close(ready) }), s.take)
		}()
		select {
		case <-ready:
		case err := <-ended:
			return fmt.Errorf("receiving: %w", err)
		}
		for _, phase := range []time.Duration{time.Second, span} { // the first phase warms up, the second one is measured
			s.Reset()
			sent, err := s.send(ctx, c.api, topic, phase)
			if err != nil {
				return err
			}
			if err := s.await(sent, ended); err != nil {
				return err
			}
		}
		s.addTo(t, c.name)
		return nil
	}
}

// samples collects the latencies of records.
type samples struct{ perf.Histogram }

func (s *samples) take(value []byte) {
	if len(value) >= 8 {
		s.Add(time.Since(time.Unix(0, int64(binary.BigEndian.Uint64(value)))))
	}
}

// arrival limits how long the last records may take. The disk may be shared with other programs.
const arrival = 20 * time.Second

// await waits until as many records were received as were sent.
func (s *samples) await(sent int, ended <-chan error) error {
	for late := time.After(arrival); ; {
		there := int(s.Count())
		if there >= sent {
			return nil
		}
		select {
		case err := <-ended:
			return fmt.Errorf("receiving ended after %d of %d records: %w", there, sent, err)
		case <-late:
			return fmt.Errorf("%d of %d records were received within %v", there, sent, arrival)
		case <-time.After(time.Millisecond):
		}
	}
}

// send publishes for the given time, waits for all acknowledgements, and returns the number of records.
func (s *samples) send(ctx context.Context, w api, topic string, span time.Duration) (sent int, err error) {
	var failed atomic.Pointer[error]
	var open sync.WaitGroup
	err = perf.Pace(ctx, latencyRate, span, func(time.Time) error {
		value := perf.Noise(100)
		binary.BigEndian.PutUint64(value, uint64(time.Now().UnixNano()))
		open.Add(1)
		sent++
		return w.send(ctx, topic, value, func(err error) {
			if err != nil {
				failed.Store(&err)
			}
			open.Done()
		})
	})
	if err != nil {
		return sent, err
	}
	open.Wait()
	if err := failed.Load(); err != nil {
		return sent, *err
	}
	return sent, nil
}

func (s *samples) addTo(t *figures.Table, contender string) {
	t.Add(fmt.Sprintf("end to end at %d/s, p50 ms", latencyRate), contender, s.Summary().P50)
	t.Add(fmt.Sprintf("end to end at %d/s, p99 ms", latencyRate), contender, s.Summary().P99)
}
