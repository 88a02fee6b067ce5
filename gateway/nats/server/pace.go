package server

import (
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/actors/clock"
)

const (
	// maxAhead is the number of bytes that clients may have sent and the native gateway has not processed yet. It is
	// below the amount from which the server slows publishers down. The remaining part is shared among up to portions
	// concurrent reads.
	maxAhead = 8 << 20
	portions = 16
	// confirmEvery is the number of unconfirmed bytes from which the gateway is asked for its progress.
	confirmEvery = maxAhead / 4
	// A client that is held back may still send minPortion bytes after a pause, as it may have only one small message
	// to send. The pause is minHold at first, and doubles each time up to maxHold.
	minPortion = 1 << 10
	minHold    = 10 * time.Millisecond
	maxHold    = time.Second
)

// pace stops reading from clients while they send more than the native gateway processes, so that TCP flow control
// slows them down. The server's own means are not enough: it delays a client by 10 ms for each 64 KiB, and closes the
// gateway's internal connection when bus.MaxPending is queued for it, which many clients together soon reach. Everything
// queued would then be lost.
//
// All bytes that clients send are counted, as their recipient is not known before the server has parsed them.
type pace struct {
	clock clock.Clock
	// sent is the number of bytes that clients have sent, processed the number of those that are known to be processed.
	// processed is updated when the gateway confirms its progress; confirming is set while a confirmation is
	// outstanding.
	sent, processed atomic.Int64
	confirming      atomic.Bool
	// flush calls a function when everything sent so far has been processed. It is nil while there is no native
	// gateway.
	flush atomic.Pointer[func(done func())]
	// limit is the quota of clients that do not log in, nil for none.
	limit atomic.Pointer[Limit]
	// usages has the paced connections.
	usages usages
	stop   stopping

	mu       sync.Mutex
	progress chan struct{} // closed and replaced whenever processed changes
}

func newPace(c clock.Clock) *pace {
	return &pace{clock: c, progress: make(chan struct{}), stop: stopping{disconnected: make(chan struct{})}}
}

// Pace limits clients to the speed of the native gateway. flush must call done once the gateway has processed, or lost,
// everything that had been sent to it by then.
func (s *NodeServer) Pace(flush func(done func())) { s.pace.flush.Store(&flush) }

// Limit is the quota of a client. It is called with the number of bytes that the client has sent since the last call, and
// returns for how long the client must pause now. Meanwhile only a few bytes a second are read from the client, so that it
// can still answer pings.
type Limit func(sent int) time.Duration

// Limit sets the quota of all clients together.
func (s *NodeServer) Limit(l Limit) { s.pace.limit.Store(&l) }

// Paused returns nil if a client may send. Otherwise only a few bytes a second are read from it, until the channel is closed.
type Paused func() <-chan struct{}

func (p *pace) ahead() int64 { return p.sent.Load() - p.processed.Load() }

// count adds n bytes sent by a client, and asks the gateway for its progress if enough bytes are unconfirmed.
func (p *pace) count(n int) {
	if p.sent.Add(int64(n)); p.ahead() < confirmEvery || p.confirming.Swap(true) {
		return
	}
	before := p.sent.Load()
	confirmed := func() {
		p.processed.Store(before)
		p.confirming.Store(false)
		p.mu.Lock()
		close(p.progress)
		p.progress = make(chan struct{})
		p.mu.Unlock()
		p.count(0)
	}
	if flush := p.flush.Load(); flush != nil {
		(*flush)(confirmed)
	} else {
		confirmed()
	}
}

// pacedConn is a client's connection. Only the server's goroutine for that client reads from it.
type pacedConn struct {
	*net.TCPConn
	pace *pace
	hold time.Duration // the next pause when held back
	// limit is the quota of a client that has logged in. sent is how many bytes were not charged to it yet.
	limit  atomic.Pointer[Limit]
	sent   int
	paused atomic.Pointer[Paused]
	usage  *usage
	// release ends its count as a descriptor.
	release func()
	// heldUntil and wasHeld belong to writes.go.
	heldUntil atomic.Pointer[<-chan struct{}]
	wasHeld   atomic.Bool
}

// Read implements net.Conn.
func (c *pacedConn) Read(b []byte) (int, error) {
	c.usage.parsing.Store(false)
	c.usage.beforeRead()
	if subjects := c.usage.subjects.Load(); subjects != nil {
		subjects.checkIfGrown()
	}
	most := c.portion()
	if c.throttle() || c.awaitResume() {
		most = minPortion
	}
	n, err := c.TCPConn.Read(b[:min(len(b), most)])
	c.usage.parsing.Store(true) // before the check, so that stopReading waits for these bytes if they pass it
	if c.pace.stop.readsEnded.Load() {
		c.usage.parsing.Store(false)
		return 0, c.discardInput()
	}
	c.pace.count(n)
	c.sent = n
	return n, err
}

// Close implements net.Conn.
func (c *pacedConn) Close() error {
	c.usage.close()
	defer c.release()
	if c.pace.stop.disconnecting.Load() {
		return c.TCPConn.CloseWrite()
	}
	return c.TCPConn.Close()
}

// throttle waits while the client's quota is used up, but for maxHold at most. It reports whether it must wait for longer.
func (c *pacedConn) throttle() bool {
	limit := c.limit.Load()
	if limit == nil {
		limit = c.pace.limit.Load()
	}
	if limit == nil {
		return false
	}
	pause := (*limit)(c.sent)
	if pause <= 0 {
		return false
	}
	c.usage.throttled(c.pace.clock.Now(), min(pause, maxHold))
	over := make(chan struct{})
	c.pace.clock.AfterFunc(min(pause, maxHold), func() { close(over) })
	<-over
	return pause > maxHold
}

// awaitResume waits while the client is paused, but for maxHold at most. It reports whether the pause lasts longer.
func (c *pacedConn) awaitResume() bool {
	paused := c.paused.Load()
	if paused == nil {
		return false
	}
	resumed := (*paused)()
	if resumed == nil {
		return false
	}
	timeout := make(chan struct{})
	timer := c.pace.clock.AfterFunc(maxHold, func() { close(timeout) })
	defer timer.Stop()
	select {
	case <-resumed:
		return false
	case <-timeout:
		return true
	}
}

// portion returns how many bytes may be read now. It blocks while there is no room.
func (c *pacedConn) portion() int {
	p := c.pace
	for {
		if room := maxAhead - p.ahead(); room > 0 {
			c.hold = minHold
			return max(minPortion, int(room)/portions)
		}
		progress := p.progressed()
		if p.ahead() < maxAhead {
			continue // processed changed in the meantime
		}
		timeout := make(chan struct{})
		timer := p.clock.AfterFunc(c.hold, func() { close(timeout) })
		select {
		case <-progress:
			timer.Stop()
		case <-timeout:
			c.hold = min(2*c.hold, maxHold)
			return minPortion
		}
	}
}

// progressed returns a channel that is closed when processed changes.
func (p *pace) progressed() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.progress
}
