package guard

import (
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/budget"
)

const (
	// maxBlockedTime is how long a client may delay a response while its principal's memory is used up and requests wait for memory.
	maxBlockedTime = 10 * time.Second
	// blockedInterval is how often a blocked write is checked. It is also the time for a last error after the request has ended.
	blockedInterval = 250 * time.Millisecond
	// shareProbe is the least room, in bytes, that a share has unless it counts as used up.
	shareProbe = 1 << 20
)

var errDisconnected = errors.New("the client was disconnected, as it reads too slowly or has lost access")

// Stream gives the client a time for each write, instead of one for the whole response.
func (c *Call) Stream(writeTimeout time.Duration) { c.writeTimeout = writeTimeout }

// Idle reports that a stream has sent all it had, so that earlier delays no longer count.
func (c *Call) Idle() { c.blocked = 0 }

// Write implements http.ResponseWriter.
func (c *Call) Write(p []byte) (n int, err error) {
	err = c.watch(func() (err error) {
		n, err = c.ResponseWriter.Write(p)
		return err
	})
	return n, err
}

// FlushError sends what is buffered. http.ResponseController calls it.
func (c *Call) FlushError() error { return c.watch(http.NewResponseController(c.ResponseWriter).Flush) }

// Unwrap is for http.ResponseController.
func (c *Call) Unwrap() http.ResponseWriter { return c.ResponseWriter }

// watch runs a write, and interrupts it when it is overdue.
func (c *Call) watch(write func() error) error {
	if c.overdue(c.blocked) {
		c.disconnect()
		return errDisconnected
	}
	if c.writeTimeout > 0 {
		c.setWriteDeadline(clock.System().Now().Add(c.writeTimeout))
	}
	var mu sync.Mutex
	var timer clock.Timer // nil after the write
	var check func()
	clk := c.guard.clock
	began := clk.Now()
	check = func() {
		mu.Lock()
		defer mu.Unlock()
		switch {
		case timer == nil:
		case c.overdue(c.blocked + clk.Now().Sub(began)):
			c.disconnect()
		default:
			timer = clk.AfterFunc(blockedInterval, check)
		}
	}
	mu.Lock()
	timer = clk.AfterFunc(blockedInterval, check)
	mu.Unlock()
	err := write()
	mu.Lock()
	defer mu.Unlock()
	timer.Stop()
	timer = nil
	c.blocked += clk.Now().Sub(began)
	return err
}

// overdue reports whether a client that has delayed the response for that long is to be disconnected.
func (c *Call) overdue(blocked time.Duration) bool {
	ctx, memory := c.Request.Context(), c.guard.memory
	if blocked >= blockedInterval && ctx.Err() != nil {
		return true
	}
	if blocked < maxBlockedTime || memory == nil || memory.Waiting() == 0 {
		return false
	}
	// A reservation that would fit into the share once more is not what others wait for.
	probe := memory.For(c.client.Principal)
	defer probe.Release()
	return !probe.TryGrow(max(budget.FromContext(ctx).Held(), shareProbe))
}

func (c *Call) disconnect() { c.setWriteDeadline(time.Unix(1, 0)) }

func (c *Call) setWriteDeadline(t time.Time) {
	_ = http.NewResponseController(c.ResponseWriter).SetWriteDeadline(t) // fails only where there is no connection
}
