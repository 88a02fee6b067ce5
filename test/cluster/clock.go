package cluster

import (
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/actors/clock"
)

// ahead is a clock whose time of day is wrong by some seconds. Its monotonic readings are the machine's, because a
// clock that was set wrong still measures durations correctly.
type ahead struct {
	clock.Clock
	seconds atomic.Int64
}

// Now implements clock.Clock.
func (a *ahead) Now() time.Time { return clock.Shift(a.Clock.Now(), a.seconds.Load()) }

// SetClock puts the time of day of a running node ahead of the machine's, or behind it if by is negative. That outlasts restarts.
func (n *Node) SetClock(by time.Duration) {
	n.spec.Ahead = by
	n.tell("clock " + by.String())
}
