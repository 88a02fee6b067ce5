package http

import (
	"container/list"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/troupe/troupe/actors/clock"
)

// Most clients of the schema registry send a few requests, and then leave their connection open. At the limit of open files, such a
// connection is closed for a new one. Its client connects again when it needs to, as it does after idleTimeout.

// minIdle is how long a connection must have had no request to lose its place, so that a crowd can't displace the clients that are at work.
const minIdle = 2 * time.Second

// idleConnections has the connections that are between two requests. It is safe for concurrent use.
type idleConnections struct {
	clock clock.Clock

	mu  sync.Mutex
	all list.List // of idleConnection, the oldest first
}

type idleConnection struct {
	conn  *boundConn
	since time.Time
}

// track is the ConnState of an http.Server.
func (s *idleConnections) track(conn net.Conn, state http.ConnState) {
	c, ok := withoutTLS(conn).(*boundConn)
	if !ok {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.idle != nil {
		s.all.Remove(c.idle)
		c.idle = nil
	}
	if state == http.StateIdle {
		c.idle = s.all.PushBack(idleConnection{c, s.clock.Now()})
	}
}

// closeOldest closes the connection that has been idle for longest. It returns false if none has been for minIdle.
func (s *idleConnections) closeOldest() bool {
	s.mu.Lock()
	oldest := s.all.Front()
	if oldest == nil || s.clock.Now().Sub(oldest.Value.(idleConnection).since) < minIdle {
		s.mu.Unlock()
		return false
	}
	c := s.all.Remove(oldest).(idleConnection).conn
	c.idle = nil
	s.mu.Unlock()
	c.displace()
	return true
}
