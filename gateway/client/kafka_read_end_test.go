package client

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestCheckOfManySlowPartitionsFailsOnlyIfOneTimesOut(t *testing.T) {
	const timeout = 15 * time.Second
	for _, tt := range []struct {
		name string
		// A fetch takes latency, and franz-go has messages after arrival.
		latency, arrival, want time.Duration
		wantErr                error
	}{
		{"all are being loaded", time.Second, time.Hour, time.Minute, nil},
		{"messages arrive", time.Second, 2 * time.Second, 2 * time.Second, nil},
		{"the leader does not respond", time.Hour, time.Hour, timeout, context.DeadlineExceeded},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := &kafkaReader{backend: &kafkaBackend{cfg: &config{timeout: timeout}}, endOffsets: map[int32]int64{}}
			for p := range int32(60) {
				r.endOffsets[p] = 1
			}
			began := time.Now()
			err := r.probePartitions(t.Context(), func(ctx context.Context, _ int32) (int64, error) {
				sleepRealTime(ctx, tt.latency)
				return 0, ctx.Err()
			}, func() bool { return time.Since(began) >= tt.arrival })
			if got := time.Since(began); got != tt.want || !errors.Is(err, tt.wantErr) {
				t.Errorf("%s: got %v after %v, want %v after %v", tt.name, err, got, tt.wantErr, tt.want)
			}
		})
	}
}
