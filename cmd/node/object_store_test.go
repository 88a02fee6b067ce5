package node

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/test/scratch"
	"github.com/troupe/troupe/wal/objects"
)

func TestStoreIsCheckedEarlyOnlyAfterAnUploadHasMissedTheMarker(t *testing.T) {
	store, now := &unreliableStore{Store: objects.Directory(scratch.Dir(t))}, clock.NewVirtual(time.Unix(0, 0))
	s, checks := &objectStore{bound: objects.Bind(store)}, 0
	if err := errors.Join(s.bound.WriteMarker(t.Context(), "id"), s.bound.Verify(t.Context(), "id")); err != nil {
		t.Fatal(err)
	}
	expectAfter := func(d time.Duration, want int) {
		t.Helper()
		now.Advance(d)
		if checks != want {
			t.Fatalf("checks after another %s: got %d, want %d", d, checks, want)
		}
	}
	s.scheduleCheck(now, markerInterval, func() bool { return false }, func() { checks++ })
	expectAfter(markerInterval-1, 0)
	expectAfter(1, 1)

	s.scheduleCheck(now, markerInterval, func() bool { return false }, func() { checks++ })
	store.faults.Store(kadm.TopicID{}, func(marker []byte) error {
		marker[0] ^= 1
		return nil
	})
	if err := s.bound.Put(t.Context(), "object", []byte("x")); !errors.Is(err, objects.ErrUnverified) {
		t.Fatalf("an upload with a garbled marker: got %v, want %v", err, objects.ErrUnverified)
	}
	expectAfter(time.Second, 2)
	expectAfter(markerInterval, 2)
}

func TestUntieredForkRejectsConfigsThatNeedLocalHistory(t *testing.T) {
	t.Parallel()
	c := newColdTopic(t, startWithUnreliableStore(t))
	for config, want := range map[string]error{
		"cleanup.policy=compact":            kerr.InvalidConfig,
		"conditional.writes=key":            kerr.InvalidConfig,
		"remote.log.delete.on.disable=true": kerr.InvalidConfig,
		"segment.bytes=many":                kerr.InvalidConfig,
		"cleanup.policy=delete":             nil,
	} {
		key, value, _ := strings.Cut(config, "=")
		_, err := c.node.adminClient().Fork(c.ctx, admin.ForkTopic{Source: c.name, Name: "fork", ValidateOnly: true,
			Configs: map[string]string{"remote.storage.enable": "false", key: value}})
		if !errors.Is(err, want) {
			t.Errorf("a fork with %s: got %v, want %v", config, err, want)
		}
	}
}
