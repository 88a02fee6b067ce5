package objectstore

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/scratch"
	"github.com/troupe/troupe/wal/objects"
)

// garblingStore flips a bit of what it reads while garbles is set.
type garblingStore struct {
	objects.Store
	garbles atomic.Bool
}

func (s *garblingStore) Get(ctx context.Context, key string, at int64, into []byte) error {
	err := s.Store.Get(ctx, key, at, into)
	if err == nil && s.garbles.Load() {
		into[0] ^= 1
	}
	return err
}

func TestStoreIsCheckedEarlyOnlyAfterAnUploadHasMissedTheMarker(t *testing.T) {
	store, now := &garblingStore{Store: objects.Directory(scratch.Dir(t))}, clock.NewVirtual(time.Unix(0, 0))
	s, checks := New(Options{Store: store, Clock: now}), 0
	if err := errors.Join(s.Bound.WriteMarker(t.Context(), "id"), s.Bound.Verify(t.Context(), "id")); err != nil {
		t.Fatal(err)
	}
	expectAfter := func(d time.Duration, want int) {
		t.Helper()
		now.Advance(d)
		if checks != want {
			t.Fatalf("checks after another %s: got %d, want %d", d, checks, want)
		}
	}
	s.scheduleCheck(markerInterval, func() bool { return false }, func() { checks++ })
	expectAfter(markerInterval-1, 0)
	expectAfter(1, 1)

	s.scheduleCheck(markerInterval, func() bool { return false }, func() { checks++ })
	store.garbles.Store(true)
	if err := s.Bound.Put(t.Context(), "object", []byte("x")); !errors.Is(err, objects.ErrUnverified) {
		t.Fatalf("an upload with a garbled marker: got %v, want %v", err, objects.ErrUnverified)
	}
	expectAfter(time.Second, 2)
	expectAfter(markerInterval, 2)
}

func TestOnlyTheNodesOwnRateLimitSlowsARestore(t *testing.T) {
	const limit = "remote.log.manager.fetch.max.bytes.per.second"
	node := configs.Layers{Cluster: map[string]string{limit: "10"}, Static: map[string]string{limit: "500"}}
	for restoring, want := range map[bool]int64{true: 500, false: 10} {
		if _, got := storeRates(node, msg.CollectorState{Restoring: restoring}); got != want {
			t.Errorf("restoring %t: got %d bytes per second, want %d", restoring, got, want)
		}
	}
}
