package node

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/test/scratch"
)

func TestOverloadLastsAfterAMinuteWithoutAPause(t *testing.T) {
	var p overloadPeriod
	for _, c := range []struct {
		second           int64
		overloaded, want bool
	}{{0, true, false}, {59, true, false}, {60, false, false}, {61, true, false}, {121, true, true}, {122, false, false}} {
		if got := p.observe(c.overloaded, time.Unix(c.second, 0)); got != c.want {
			t.Errorf("after %d s: got %t, want %t", c.second, got, c.want)
		}
	}
}

// skippingClock is the real one, plus the time that a test has skipped.
type skippingClock struct {
	clock.Clock
	skipped atomic.Int64
}

func (c *skippingClock) Now() time.Time { return c.Clock.Now().Add(time.Duration(c.skipped.Load())) }

func TestLastingOverloadIsAWarningThatFailsNoCheck(t *testing.T) {
	t.Parallel()
	o, now := options(t, scratch.Dir(t)), &skippingClock{Clock: clock.System()}
	o.Clock = now
	n := start(t, o)
	awaitReason(t, "the faults", func() error {
		now.skipped.Add(int64(time.Second))
		n.monitor.NoteOverload()
		_, body := get(t, n, "/admin/faults")
		return errors.New(body)
	}, `{"cause":"overloaded","severity":"warning","node":1,"blocks_restart":false`)
	awaitReason(t, "the check", func() error {
		n.monitor.NoteOverload()
		return n.ClusterInSync(0)
	}, "")
}
