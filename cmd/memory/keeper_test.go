package memory

import (
	"runtime"
	"runtime/debug"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/loglimit/logtest"
)

const warning = `"level":"warn"`

// kept starts a keeper that is stopped, and the runtime's limit restored, when the test ends.
func kept(t *testing.T, fixed, available int64) (*Keeper, *logtest.Buffer) {
	before, log := debug.SetMemoryLimit(-1), &logtest.Buffer{}
	k := Keep(Options{Fixed: fixed, Available: func() int64 { return available }, Log: zerolog.New(log)})
	t.Cleanup(func() {
		k.Stop()
		debug.SetMemoryLimit(before)
	})
	return k, log
}

// collectUntil runs collections until it is so, or has had more than enough time.
func collectUntil(so func() bool) bool {
	for began := time.Now(); time.Since(began) < 30*time.Second; time.Sleep(time.Millisecond) {
		if runtime.GC(); so() {
			return true
		}
	}
	return false
}

func (k *Keeper) metric(t *testing.T) float64 {
	t.Helper()
	ch := make(chan prometheus.Metric, 1)
	k.Collect(ch)
	var m dto.Metric
	if err := (<-ch).Write(&m); err != nil {
		t.Fatal(err)
	}
	return m.GetGauge().GetValue()
}

func TestDefaultLimitGrowsWithTheHeapAndShrinksAgain(t *testing.T) {
	k, log := kept(t, 0, 4096*mib)
	held := make([]byte, 150*mib)
	if !collectUntil(func() bool { return debug.SetMemoryLimit(-1) >= 240*mib }) {
		t.Errorf("with 150 MiB live the limit is %d MiB, want at least 240", debug.SetMemoryLimit(-1)/mib)
	}
	runtime.KeepAlive(held)
	held = nil
	if !collectUntil(func() bool { return debug.SetMemoryLimit(-1) == least }) {
		t.Errorf("with nothing live the limit is %d MiB, want %d", debug.SetMemoryLimit(-1)/mib, least/mib)
	}
	if n := log.Count(warning); n != 0 || k.metric(t) != 0 {
		t.Errorf("%d warnings, metric %v, want none and 0", n, k.metric(t))
	}
}

func TestFixedLimitStaysAndIsReportedOnceWhileItIsTooLow(t *testing.T) {
	held := make([]byte, 64*mib)
	k, log := kept(t, 60*mib, 4096*mib)
	if !collectUntil(func() bool { return log.Count(warning) > 0 }) {
		t.Fatal("nothing was logged of a limit below what is live")
	}
	for range 2 * patience {
		runtime.GC()
	}
	if got := debug.SetMemoryLimit(-1); got != 60*mib {
		t.Errorf("the limit is %d MiB, want the 60 that were set", got/mib)
	}
	if n := log.Count(warning); n != 1 || k.metric(t) != 1 {
		t.Errorf("%d warnings, metric %v, want 1 and 1", n, k.metric(t))
	}
	runtime.KeepAlive(held)
	held = nil
	if !collectUntil(func() bool { return k.metric(t) == 0 }) {
		t.Errorf("the metric is still %v with nothing live, want 0", k.metric(t))
	}
}
