package brokersim

import (
	"testing"
	"time"
)

// TestTheTimeOfDayJumps holds that a jump of the time of day changes what a clock shows, and not what lies between two moments: as with
// package time's own clock.
func TestTheTimeOfDayJumps(t *testing.T) {
	c, err := open(Seed(1), Nodes(1))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	n := c.nodes[0]
	n.clock.drift = 0
	c.Run(time.Second)
	before := n.now()
	c.JumpClock(1, -time.Hour)
	c.Run(time.Second)
	after := n.now()
	if d := after.Sub(before); d != time.Second || !before.Add(time.Millisecond).Before(after) {
		t.Errorf("%v lie between %v and %v, a second later", d, before, after)
	}
	if d := after.UnixNano() - before.UnixNano(); d != int64(time.Second-time.Hour) {
		t.Errorf("the time of day went from %v to %v, and was to go back an hour less a second", before, after)
	}
	if at := Epoch.Add(n.clock.ahead + 2*time.Second - time.Hour); !after.Round(0).Equal(at) || after.Round(0).Location() != time.UTC {
		t.Errorf("the time of day is %v, not %v", after.Round(0), at)
	}
}
