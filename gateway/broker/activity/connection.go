package activity

import (
	"sync/atomic"
	"time"
)

// Connection counts for the client of one connection. The zero value is ready. Calls of Use must not overlap; the other methods can be
// called from any goroutine.
type Connection struct {
	user atomic.Pointer[user]
	// youngUntil is when the connection becomes old, in nanoseconds since 1970. It is 0 if it was opened while nothing was measured.
	youngUntil atomic.Int64
	records    atomic.Int64
}

// user is the client of the last request.
type user struct {
	monitor  *Monitor
	client   Client
	counters atomic.Pointer[Counters]
}

// Use names the client of a request, and returns Counters.
func (c *Connection) Use(m *Monitor, client Client) *Counters {
	last := c.user.Load()
	if last == nil || last.client != client {
		c.user.Store(&user{monitor: m, client: client})
	}
	counters := c.Counters()
	if last == nil && counters != nil {
		counters.Add(Connections, 1)
		c.youngUntil.Store(m.o.Clock.Now().Add(Window * time.Second).UnixNano())
	}
	return counters
}

// Counters returns those of the client, or nil before its first request and while nothing is measured. They are for immediate use: a
// stream or a long poll may outlast them.
func (c *Connection) Counters() *Counters {
	if c == nil {
		return nil
	}
	u := c.user.Load()
	if u == nil {
		return nil
	}
	s, counters := u.monitor.measurement(), u.counters.Load()
	if s == nil {
		return nil
	}
	if counters == nil || counters.of != s || counters.removed.Load() {
		counters = u.monitor.Client(u.client)
		u.counters.Store(counters)
	}
	return counters
}

// Carried notes that records were produced over the connection.
func (c *Connection) Carried(records int) {
	if c != nil && c.records.Load() <= 1 {
		c.records.Add(int64(records))
	}
}

// Close reports whether the connection was opened within the window, and counts it if it has also carried a single record.
func (c *Connection) Close() (young bool) {
	until := c.youngUntil.Swap(0)
	young = until != 0 && c.user.Load().monitor.o.Clock.Now().UnixNano() < until
	if young && c.records.Load() == 1 {
		c.Counters().Add(SingleUses, 1)
	}
	return young
}
