package clock

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestSleepEndsWithItsTimeOrItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		for _, c := range []struct {
			d, want time.Duration
			lasted  bool
		}{{-time.Second, 0, true}, {time.Second, time.Second, true}, {time.Hour, 2 * time.Second, false}, {0, 0, false}} {
			began := time.Now()
			if lasted := Sleep(ctx, System(), c.d); lasted != c.lasted || time.Since(began) != c.want {
				t.Errorf("Sleep for %v: got %t after %v, want %t after %v", c.d, lasted, time.Since(began), c.lasted, c.want)
			}
		}
	})
}

func TestBackoffDoublesUpToItsLimit(t *testing.T) {
	for retries, want := range map[int]time.Duration{0: 3, 1: 6, 5: 96, 6: 100, 63: 100, 1000: 100} {
		if got := Backoff(3, 100, retries); got != want {
			t.Errorf("after %d retries: got %v, want %v", retries, got, want)
		}
	}
}
