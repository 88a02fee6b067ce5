package schemaclient

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
)

func TestCacheEvictsTheLeastRecentlyUsed(t *testing.T) {
	var c Cache[int, int]
	loaded := func(key int) (loaded bool) {
		_, _ = c.Get(t.Context(), key, func() (int, error) { loaded = true; return key, nil })
		return loaded
	}
	for key := range cacheEntries + 1 {
		loaded(key)
		loaded(0)
	}
	if first, second := loaded(0), loaded(1); first || !second || len(c.byKey) != cacheEntries {
		t.Errorf("got loads %t and %t with %d entries, want false and true with %d", first, second, len(c.byKey), cacheEntries)
	}
}

func TestWaitersDoNotInheritAFailedLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c Cache[int, int]
		first, cancel := context.WithCancel(t.Context())
		go func() { _, _ = c.Get(first, 1, func() (int, error) { <-first.Done(); return 0, first.Err() }) }()
		synctest.Wait()
		impatient, stop := context.WithCancel(t.Context())
		stop()
		if _, err := c.Get(impatient, 1, nil); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v, want the waiter's own cancellation", err)
		}
		go func() { synctest.Wait(); cancel() }()
		if got, err := c.Get(t.Context(), 1, func() (int, error) { return 7, nil }); got != 7 || err != nil {
			t.Errorf("got %d, %v; want 7", got, err)
		}
	})
}
