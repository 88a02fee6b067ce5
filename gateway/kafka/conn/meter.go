package conn

import (
	"encoding/binary"
	"io"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/auth"
)

// Meter limits what clients use. A client that uses too much gets its answer at once, with the throttle time, and then its
// connection is not read for that time (KIP-219). It holds no memory meanwhile, and delays nobody else.
type Meter interface {
	// Active reports whether anything is limited. While it is false, calls are not measured.
	Active() bool
	// Pause returns for how long a client must pause after a call. took is how long the call's handlers ran.
	Pause(c *Call, a Answer, took time.Duration) time.Duration
	// HasLowQuota reports whether a client's Produce requests could time out while they wait in an autotuned receive buffer.
	HasLowQuota(c *auth.Client) bool
}

// fitReceiveBuffer keeps the backlog of a producer with a low quota in the client, where no request timeout runs yet. It is called with
// the first bytes of a request. The first pause would be too late, since reading one large request can grow the buffer to its maximum.
func (c *Connection) fitReceiveBuffer(head []byte) {
	if kmsg.Key(binary.BigEndian.Uint16(head)) != kmsg.Produce {
		return
	}
	low := c.server.metered() && c.server.Meter.HasLowQuota(c.client.Load())
	if low != c.bufferLocked {
		c.bufferLocked = low
		c.lockReceiveBuffer(low)
	}
}

// Throttle makes the client pause after this call, in addition to what the Meter decides. It must be called before the answer. It holds
// back the next request at once, which may be pipelined.
func (c *Call) Throttle(pause time.Duration) {
	c.pause = max(c.pause, pause)
	if c.pause <= 0 {
		return
	}
	conn := c.conn
	until := conn.server.Clock.Now().Add(c.pause).UnixNano()
	for old := conn.pausedUntil.Load(); old < until && !conn.pausedUntil.CompareAndSwap(old, until); {
		old = conn.pausedUntil.Load()
	}
}

// Size is the size of the request's frame in bytes.
func (c *Call) Size() int { return int(c.size) }

func (s *Server) metered() bool { return s.Meter != nil && s.Meter.Active() }

// measure determines for how long the client must pause after a call that is about to be answered.
func (c *Call) measure(a Answer) {
	if !c.conn.server.metered() || c.raw {
		return
	}
	conn, now := c.conn, c.conn.server.Clock.Now()
	conn.mu.Lock()
	answered, took := c.answered, c.took
	if conn.current == c && !conn.stepBegan.IsZero() {
		took += now.Sub(conn.stepBegan)
	}
	conn.mu.Unlock()
	if answered {
		return
	}
	c.Throttle(conn.server.Meter.Pause(c, a, took))
	if c.pause > 0 {
		c.Counters().Throttled(now, c.pause)
	}
}

// setThrottleTime puts the pause after a call into its answer.
func (c *Call) setThrottleTime() {
	if c.pause <= 0 {
		return
	}
	if a, ok := c.answer.(kmsg.SetThrottleResponse); ok {
		a.SetThrottle(int32(max(c.pause.Milliseconds(), 1)))
	}
}

// SetThrottle implements kmsg.SetThrottleResponse. Some answers have no throttle time.
func (r response) SetThrottle(millis int32) {
	if t, ok := r.Response.(kmsg.SetThrottleResponse); ok {
		t.SetThrottle(millis)
	}
}

// pauseLeft returns for how long the connection must not be read.
func (c *Connection) pauseLeft() time.Duration {
	until := c.pausedUntil.Load()
	if until == 0 {
		return 0
	}
	return time.Duration(until - c.server.Clock.Now().UnixNano())
}

// awaitPause waits until the connection may be read. It returns io.EOF if the connection closes first.
func (c *Connection) awaitPause() error {
	for left := c.pauseLeft(); left > 0; left = c.pauseLeft() {
		if c.Draining() {
			return io.EOF
		}
		timer := c.server.Clock.AfterFunc(left, c.signal)
		select {
		case <-c.wake:
			timer.Stop()
		case <-c.done:
			timer.Stop()
			return io.EOF
		}
	}
	return nil
}
