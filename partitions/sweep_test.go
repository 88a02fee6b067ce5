package partitions

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

// On an overloaded node every member is overdue, and more heartbeats would keep it overloaded.
func TestFewLeadersResumeTicksWhileManyTick(t *testing.T) {
	t.Run("overdue", func(t *testing.T) {
		testFewLeadersResumeTicks(t, func(w *watch) *atomic.Int64 { return &w.waitsSince })
	})
	t.Run("probes", func(t *testing.T) { testFewLeadersResumeTicks(t, func(w *watch) *atomic.Int64 { return &w.probeAt }) })
}

func testFewLeadersResumeTicks(t *testing.T, due func(*watch) *atomic.Int64) {
	virtual := clock.NewVirtual(time.Unix(0, 0))
	h := NewHostWithStore(HostOptions{System: actors.NewSystem(actors.Options{Clock: virtual})}, nil)
	s := &h.sweeper
	s.host, s.base = h, virtual.Now()
	virtual.Advance(time.Second)
	var overdue []*watch
	for range 4 * wakeupsPerSweep {
		w := (&hosted{host: h}).ensureWatch()
		due(w).Store(s.stamp(s.base))
		s.add(w)
		overdue = append(overdue, w)
	}
	sweep := func(when string, ticking bool, want int) {
		t.Helper()
		for _, w := range overdue {
			w.partition.setTicking(ticking && due(w).Load() == 0)
		}
		before := len(s.watched)
		virtual.Advance(msg.Tick)
		if got := before - len(s.watched); got != want {
			t.Errorf("%s: got %d woken leaders, want %d", when, got, want)
		}
	}
	sweep("at first", true, wakeupsPerSweep)
	sweep("while those tick", true, leastWakeups)
	sweep("when their members have caught up", false, wakeupsPerSweep)
}
