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
