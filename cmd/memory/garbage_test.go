package memory

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

func TestGOGCFollowsHowFastGarbageIsMade(t *testing.T) {
	for _, tt := range []struct {
		name                       string
		live, allocated, available int64
		since                      time.Duration
		want                       int
	}{
		{"a process with little to do", 13 * mib, 4 * mib, 16384 * mib, time.Second, 50},
		{"steady load on a large heap", 200 * mib, 100 * mib, 16384 * mib, time.Second, 50},
		{"followers that receive 200 MiB/s", 40 * mib, 20 * mib, 16384 * mib, 100 * time.Millisecond, 150},
		{"a small heap", 5 * mib, 20 * mib, 16384 * mib, 100 * time.Millisecond, 400},
		{"a container of 512 MiB", 20 * mib, 20 * mib, 512 * mib, 100 * time.Millisecond, 50},
		{"a machine whose memory is not known", 40 * mib, 20 * mib, 0, 100 * time.Millisecond, 150},
		{"two collections at once", 40 * mib, 20 * mib, 16384 * mib, 0, 150},
	} {
		if got := percentFor(use{live: tt.live, scanned: mib}, tt.allocated, tt.available, tt.since); got != tt.want {
			t.Errorf("%s: GOGC=%d, want %d", tt.name, got, tt.want)
		}
	}
}

func TestHeapOfManyPartitionsIsCollectedLessOften(t *testing.T) {
	u := use{live: 900 * mib, scanned: 864 * mib}
	for _, tt := range []struct {
		name                 string
		perSecond, available int64
		want                 int
	}{
		{"under load", 25 * mib, 65536 * mib, 200},
		{"under heavy load", 500 * mib, 65536 * mib, 250},
		{"with little to do", mib, 65536 * mib, 50},
		{"in a container of 4 GiB", 500 * mib, 4096 * mib, 50},
	} {
		if got := percentFor(u, tt.perSecond, tt.available, time.Second); got != tt.want {
			t.Errorf("%s: got GOGC=%d, want %d", tt.name, got, tt.want)
		}
	}
	if got, cycle := quietFor(u), cycleFor(u); got <= cycle {
		t.Errorf("got a forced collection after %v, want it later than the %v between those under load", got, cycle)
	}
}

func TestGOGCRisesUnderLoadAndFallsAfterIt(t *testing.T) {
	long.Test(t)
	limit, percent := debug.SetMemoryLimit(-1), debug.SetGCPercent(100)
	k := Keep(Options{Percent: true, Available: func() int64 { return 16384 * mib }, Log: zerolog.Nop()})
	defer func() {
		k.Stop()
		debug.SetMemoryLimit(limit)
		debug.SetGCPercent(percent)
	}()
	current := func() uint64 {
		sample := []metrics.Sample{{Name: "/gc/gogc:percent"}}
		metrics.Read(sample)
		return sample[0].Value.Uint64()
	}
	if !allocateUntil(func() bool { return current() > leastPercent }) {
		t.Fatalf("GOGC=%d while garbage is made as fast as possible, want more than %d", current(), leastPercent)
	}
	poll.Within(t, 30*time.Second, func() error {
		got := current()
		return poll.Want(got == leastPercent, "GOGC=%d after the load, want %d", got, leastPercent)
	})
}

// allocateUntil makes garbage until it is so, or has had more than enough time.
func allocateUntil(so func() bool) bool {
	for began := time.Now(); time.Since(began) < 30*time.Second; {
		for range 100 {
			runtime.KeepAlive(make([]byte, mib))
		}
		if so() {
			return true
		}
	}
	return false
}
