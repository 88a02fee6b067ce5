package objects

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestLimitsHoldForRequestsOfAnySize(t *testing.T) {
	const rate, total = 10 << 10, 1000 << 10
	for _, size := range []int{10 << 10, 100 << 10} {
		synctest.Test(t, func(t *testing.T) {
			b, data := verifiedBound(t, openStore()), make([]byte, size)
			for i, call := range []func() error{
				func() error { return b.Put(t.Context(), "x", data) },
				func() error { return b.Get(t.Context(), "x", 0, data) },
			} {
				[]*Limit{b.Uploads, b.Fetches}[i].Set(rate)
				began := time.Now()
				for range total/size + 1 {
					expect(t, "a limited call", call(), nil)
				}
				if got, want := time.Since(began).Round(time.Second), total/rate*time.Second-limitInterval; got != want {
					t.Errorf("limit %d with %d bytes per call: got %v, want %v", i, size, got, want)
				}
			}
		})
	}
}

func TestWaitingUploadHoldsUpNoClaimAndFollowsChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, data, began := verifiedBound(t, openStore()), make([]byte, 1<<20), time.Now()
		b.Uploads.Set(1000)
		expect(t, "the first upload", b.Put(t.Context(), "x", data), nil)
		done := make(chan error)
		go func() { done <- b.Put(t.Context(), "y", data) }()
		synctest.Wait()
		expect(t, "a claim", b.Put(t.Context(), "claims/a", []byte("a")), nil)
		ctx, cancel := context.WithTimeout(t.Context(), limitInterval/2)
		defer cancel()
		expect(t, "a cancelled upload", b.Put(ctx, "z", data), context.DeadlineExceeded)
		b.Uploads.Set(0)
		expect(t, "the waiting upload", <-done, nil)
		if got := time.Since(began); got != limitInterval {
			t.Errorf("got %v, want %v", got, limitInterval)
		}
	})
}

func TestSmallRequestsLeaveHalfOfTheRateToLargeOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rate = 100 << 10
		l, large := newLimit(), 0
		l.Set(rate)
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Second)
		defer cancel()
		go func() {
			for l.wait(ctx, smallRequest) == nil && ctx.Err() == nil {
			}
		}()
		for l.wait(ctx, 10*rate) == nil {
			large++
		}
		if large < 5 || large > 6 {
			t.Errorf("got %d requests of ten seconds each within 100 s, want 5 or 6", large)
		}
	})
}
