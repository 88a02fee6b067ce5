package node

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/test/scratch"
)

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
