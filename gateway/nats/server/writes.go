package server

import (
	"time"

	"github.com/troupe/troupe/actors/clock"
)

// The server wakes a client's writer for each message. With thousands of subscribers, each writer is done before the next message
// is copied to it, so each message costs a system call for each subscriber. While the writers are held, messages gather.

// HoldWrites implements bus.WriteHolder.
func (c *pacedConn) HoldWrites(until <-chan struct{}) { c.heldUntil.Store(&until) }

// SetWriteDeadline implements net.Conn. The server calls it before each write, without a lock, and may then bypass Write. The wait does
// not count against the client. The write after it has what has gathered, and is never held.
func (c *pacedConn) SetWriteDeadline(deadline time.Time) error {
	if !deadline.IsZero() && !c.wasHeld.Swap(false) {
		deadline = deadline.Add(c.awaitRelease())
	}
	return c.TCPConn.SetWriteDeadline(deadline)
}

// awaitRelease waits for maxHold at most, and returns for how long it has waited.
func (c *pacedConn) awaitRelease() time.Duration {
	until := c.heldUntil.Swap(nil)
	if until == nil {
		return 0
	}
	select {
	case <-*until:
		return 0
	default:
	}
	began, late := clock.System().Now(), make(chan struct{})
	defer clock.System().AfterFunc(maxHold, func() { close(late) }).Stop()
	select {
	case <-*until:
	case <-late:
	}
	c.wasHeld.Store(true)
	return clock.System().Now().Sub(began)
}
