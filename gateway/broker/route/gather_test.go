package route

import (
	"testing"
	"time"

	"github.com/troupe/troupe/actors/clock"
)

// A client may set a timeout of 0. The answer must not be sent while it is still being built.
func TestGatherTimeoutWaitsForSeal(t *testing.T) {
	virtual := clock.NewVirtual(time.Unix(0, 0))
	sent := 0
	g := NewGather(virtual, 0, func(int) { sent++ })
	deliver := g.Expect()
	virtual.Advance(time.Second)
	if sent > 0 {
		t.Error("it was sent before all of its parts were announced")
	}
	g.Seal()
	if sent != 1 {
		t.Errorf("it was sent %d times, want once, after seal", sent)
	}
	deliver(func() { t.Error("a part was added to an answer that was sent already") })
}
