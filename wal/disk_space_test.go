package wal

import (
	"errors"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"
)

// If the clock is set back, producers don't have to wait until it has caught up.
func TestFreeSpaceIsNoticedAfterClockIsSetBack(t *testing.T) {
	d := &faultyDisk{free: 1 << 20}
	var now atomic.Int64
	now.Store(time.Now().UnixNano())
	s := openStore(t, t.TempDir(), withDisk(d), func(o *Options) { o.Now = func() time.Time { return time.Unix(0, now.Load()) } })
	if s.Room(1) == nil {
		t.Fatal("a full disk takes more")
	}
	now.Add(-int64(time.Hour))
	d.set(func(d *faultyDisk) { d.free = 1 << 40 })
	if err := s.Room(1); err != nil {
		t.Errorf("there is room again, and producers are refused: %v", err)
	}
}

func TestLargeRequestThatDoesNotFitLeavesRoomToOthers(t *testing.T) {
	now := int64(1e9)
	s := openStore(t, t.TempDir(), withDisk(&faultyDisk{free: 166 << 20}), func(o *Options) { o.Reserve, o.Now = 20<<20, clockAt(&now) })
	if err := s.Room(240 << 20); !errors.Is(err, errDiskFull) {
		t.Errorf("240 MiB: got %v, want %v", err, errDiskFull)
	}
	if err := s.Room(1 << 20); err != nil {
		t.Errorf("1 MiB after that: got %v, want room", err)
	}
}

func TestCopyThatDoesNotFitWritesNothing(t *testing.T) {
	from := openStore(t, t.TempDir())
	l, _ := newFilledLog(t, from, "p", rand.New(rand.NewPCG(1, 90)), 4, 10)
	to := openStore(t, t.TempDir(), withDisk(&faultyDisk{free: minReserve + l.Size()/2}), func(o *Options) { o.Reserve = minReserve })
	c := from.CopyTo(to, "p")
	defer c.Discard()
	var noSpace *NoSpaceError
	if err := c.Prepare(); !errors.As(err, &noSpace) || len(c.copied) > 0 {
		t.Errorf("got %v and %d files, want a NoSpaceError and none", err, len(c.copied))
	}
}
