//troupe:norace

package leadership

import (
	"testing"
	"time"
)

// The other members always commit entries that 3 is about to get. It never has everything, and lags only by a moment.
func TestMemberUnderLoadCountsAsCaughtUp(t *testing.T) {
	var p Follower
	now := time.UnixMilli(1_000_000)
	for i := range uint64(100) {
		p.recordMatch(i, i+1, now.Add(time.Duration(i)*time.Second))
	}
	if late := now.Add(99 * time.Second).Sub(p.caughtUp); late != time.Second {
		t.Fatalf("it was caught up %v ago", late)
	}
	p.recordMatch(0, 1000, now.Add(200*time.Second))
	if late := now.Add(200 * time.Second).Sub(p.caughtUp); late < 100*time.Second {
		t.Fatalf("it has stopped, and was caught up %v ago", late)
	}
}

// Late answers to messages from before or during the transfer don't count for the new lease.
func TestFailedTransferStartsNewLease(t *testing.T) {
	g := newTrio(t, true)
	c := &g.members[0].core
	p := c.follower(2)
	pass := func() time.Time {
		g.now = g.now.Add(10 * time.Millisecond)
		return g.now
	}
	before := pass()
	c.BeginTransfer(pass())
	c.recordAck(p, before, g.now)
	if !p.acked.IsZero() {
		t.Fatal("what was sent before the transfer counts")
	}
	during := pass()
	c.EndTransfer(pass())
	c.recordAck(p, during, g.now)
	if !p.acked.IsZero() {
		t.Fatal("what was sent during the transfer counts")
	}
	c.recordAck(p, pass(), g.now)
	if p.acked.IsZero() {
		t.Fatal("what is sent now does not count")
	}
}
