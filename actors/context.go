package actors

import (
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

// Context gives an actor's methods access to the system. It must only be used inside these methods: not on another
// goroutine, and not later.
type Context struct {
	cell *cell
	// incarnation is the incarnation that this context belongs to.
	incarnation uint64
	// timers is a linked list of the pending timers. It is only accessed on the actor's step.
	timers *timed
}

// Self returns the actor's own address.
func (c *Context) Self() Ref { return Ref{c.cell.mailbox} }

// Now returns the time of the system's clock.
func (c *Context) Now() time.Time { return c.cell.system.clock.Now() }

// Clock returns the system's clock, for timers that send the actor no message.
func (c *Context) Clock() clock.Clock { return c.cell.system.clock }

// Log returns a logger that adds the actor's name.
func (c *Context) Log() *zerolog.Logger { return c.cell.logger() }

// After posts m to the actor itself after d, unless the actor has been stopped or restarted by then. The message is
// accepted even if the mailbox is full. Once the timer's Stop has returned true, m is not delivered, even if it was
// already in the mailbox. A message that is not delivered is dropped, even a request, as its sender is the actor
// itself. Stop must only be called in the actor's methods.
func (c *Context) After(d time.Duration, m msg.Message) clock.Timer {
	t := &timed{message: m, incarnation: c.incarnation}
	c.link(t)
	t.timer = c.cell.system.clock.AfterFunc(d, func() {
		// A stopped actor's mailbox rejects the message, and nobody else needs it.
		_ = c.cell.mailbox.post(t)
	})
	return t
}

func (c *Context) link(t *timed) {
	if t.next = c.timers; t.next != nil {
		t.next.previous = t
	}
	t.context, c.timers = c, t
}

// unlink removes a timer that has fired or was stopped from the list.
func (c *Context) unlink(t *timed) {
	if t.previous != nil {
		t.previous.next = t.next
	} else {
		c.timers = t.next
	}
	if t.next != nil {
		t.next.previous = t.previous
	}
	t.next, t.previous, t.context = nil, nil, nil
}

// stopTimers stops the pending timers when the incarnation ends. Otherwise each would keep the whole actor in memory
// until it fires.
func (c *Context) stopTimers() {
	for c.timers != nil {
		c.timers.Stop()
	}
}

// Hold sets the number of bytes that the actor has received and keeps for later. They count against the mailbox's
// budget until the next call of Hold or a failure. So an actor holds at most about twice its budget, and beyond that
// senders get the error of a full mailbox.
func (c *Context) Hold(bytes int) { c.cell.mailbox.hold(int64(bytes)) }

// Fail makes the actor fail as if it had panicked with err. It does not return.
func (c *Context) Fail(err error) { panic(explainedFailure{err}) }

// explainedFailure is the value that Fail panics with. Its error explains itself, so no stack is logged.
type explainedFailure struct{ error }

func (d explainedFailure) Unwrap() error { return d.error }

// timed is a message that a timer delivers to the incarnation that set the timer.
type timed struct {
	message     msg.Message
	incarnation uint64
	timer       clock.Timer
	state       atomic.Int32

	context        *Context // nil when the timer is not in the list
	next, previous *timed
}

// A timed message is either stopped or delivered, never both.
const (
	timedPending int32 = iota
	timedStopped
	timedDelivered
)

// Bytes is zero, so that a full mailbox accepts the message.
func (t *timed) Bytes() int { return 0 }

func (t *timed) Stop() bool {
	t.timer.Stop()
	if t.context != nil {
		t.context.unlink(t)
	}
	return t.state.CompareAndSwap(timedPending, timedStopped)
}

// due reports whether the message is to be delivered now, to this incarnation.
func (t *timed) due(incarnation uint64) bool {
	if t.context != nil {
		t.context.unlink(t)
	}
	return t.incarnation == incarnation && t.state.CompareAndSwap(timedPending, timedDelivered)
}
