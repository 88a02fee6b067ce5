package conn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/loglimit"
	"github.com/troupe/troupe/actors/network/descriptors"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/activity"
	"github.com/troupe/troupe/gateway/budget"
)

// Options configure a Server.
type Options struct {
	APIs *Table
	// Requests is the budget for the frames of requests that are not yet answered. Expansion is the one for what they expand to.
	Requests, Expansion *budget.Budget
	// MaxConnections returns how many connections may be open, and how many of them from one address. The limits may
	// change at any time. If nil, there are none.
	MaxConnections func() (all, perIP int)
	// Descriptors counts the connections of listeners, and limits them, too. It may be nil.
	Descriptors *descriptors.Share
	// MaxRequestBytes is the maximum size of a frame.
	MaxRequestBytes int
	// IdleTimeout is how long a connection may be idle before it is closed.
	IdleTimeout time.Duration
	// StallTimeout is how long a connection may stop in the middle of a frame or of a reply before it is closed, as it
	// holds memory that others may need. While others do wait for memory, it also bounds how long the first MiB of a
	// frame may take, then each doubling of its size, and the sending of a large answer.
	StallTimeout time.Duration
	// Admit decides whether a client may use an API now. It is called before a request is decoded, and an error closes the
	// connection. If nil, clients may use all.
	Admit func(c *Connection, key int16) error
	// Meter limits what clients use; nil if nothing does. AllowConnection reports whether an address may open another
	// connection now; nil if any may.
	Meter           Meter
	AllowConnection func(netip.Addr) bool
	// Activity counts what clients do. It may be nil.
	Activity *activity.Monitor
	// Logins bounds connections that have not logged in. It is needed only for listeners with TLS or logins.
	Logins Logins
	// NewState returns what the caller keeps for a new connection (Connection.State); nil if it keeps nothing.
	NewState func() any
	// Closed is called once for each connection that has closed, on any goroutine; nil if nothing is to be done.
	Closed func(*Connection)
	Clock  clock.Clock
	Log    zerolog.Logger
	// Registerer registers the metrics. If nil, they are not exported.
	Registerer prometheus.Registerer
}

// Server serves connections. Create it with New, add listeners with Serve, and stop it with Shutdown.
type Server struct {
	Options
	limited *loglimit.Limiter // for messages that clients can trigger at will
	metrics *metrics

	mu          sync.Mutex
	listeners   map[net.Listener]struct{}
	connections map[*Connection]netip.Addr
	added       uint64             // numbers them
	perIP       map[netip.Addr]int // number of connections by address; none is zero
	// principals has the connections of authenticated clients, and perPrincipal their numbers (shares.go).
	principals   map[*Connection]auth.Principal
	perPrincipal map[auth.Principal]int
	draining     bool
	sweepTimer   clock.Timer
	// running counts the goroutines of connections.
	running sync.WaitGroup
}

// New creates a server without listeners.
func New(o Options) *Server {
	if o.MaxConnections == nil {
		o.MaxConnections = func() (int, int) { return math.MaxInt, math.MaxInt }
	}
	return &Server{
		Options:      o,
		limited:      loglimit.New(o.Log, o.Clock),
		metrics:      newMetrics(o.APIs, o.Registerer),
		listeners:    map[net.Listener]struct{}{},
		connections:  map[*Connection]netip.Addr{},
		perIP:        map[netip.Addr]int{},
		principals:   map[*Connection]auth.Principal{},
		perPrincipal: map[auth.Principal]int{},
	}
}

// Serve accepts connections on a listener until that is closed. After Shutdown it returns nil. It closes the listener
// when it returns.
func (s *Server) Serve(l net.Listener, of Listener) error {
	defer l.Close()
	if !s.addListener(l) {
		return nil
	}
	backoff := 5 * time.Millisecond
	for {
		socket, err := l.Accept()
		switch {
		case err == nil:
			backoff = 5 * time.Millisecond
			s.admit(socket, of)
		case errors.Is(err, net.ErrClosed):
			if s.Draining() {
				return nil
			}
			return err
		default: // probably out of file descriptors, of which some will be free soon
			s.limited.Line(zerolog.ErrorLevel, "can't accept a connection", "", err.Error()).
				Err(err).Str("listener", of.Name).Dur("again_in", backoff).Send()
			clock.Sleep(context.Background(), s.Clock, backoff)
			backoff = min(2*backoff, time.Second)
		}
	}
}

func (s *Server) addListener(l net.Listener) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.draining {
		return false
	}
	s.listeners[l] = struct{}{}
	if s.sweepTimer == nil {
		s.sweepTimer = s.Clock.AfterFunc(s.sweepInterval(), s.closeIdle)
	}
	return true
}

// Draining reports whether Shutdown has been called.
func (s *Server) Draining() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.draining
}

// admit starts to serve a connection, or closes it if there are too many.
func (s *Server) admit(socket net.Conn, listener Listener) {
	ip := remoteIP(socket)
	c := newConnection(s, socket, listener)
	c.requests, c.expansion = s.Requests, s.Expansion
	maxConnections, maxPerIP := s.MaxConnections()
	s.mu.Lock()
	full := s.makeRoomLocked(c, maxConnections, maxPerIP)
	fast := s.AllowConnection != nil && !s.AllowConnection(ip)
	if full != nil || fast || s.draining {
		s.mu.Unlock()
		switch {
		case fast:
			s.metrics.refused.Inc()
			s.limited.Warn("rejecting a connection: its address opens more than its quota allows (connection_creation_rate)",
				remoteIP(socket).String(), "").Stringer("client", socket.RemoteAddr()).Send()
		case full != nil:
			s.metrics.refused.Inc()
			s.limited.Warn("rejecting a connection: too many are open", ip.String(), "").
				Err(full).Stringer("client", socket.RemoteAddr()).Send()
		}
		_ = socket.Close()
		c.releaseDescriptor()
		return
	}
	c.beginLogin()
	s.startLocked(c)
	s.mu.Unlock()
}

// makeRoomLocked takes a descriptor for a new connection, or returns the limit that it would exceed. At a limit of the whole node, it takes
// the place of a connection that has not authenticated.
func (s *Server) makeRoomLocked(c *Connection, maxConnections, maxPerIP int) error {
	if ip := remoteIP(c.socket); s.perIP[ip] >= maxPerIP {
		return fmt.Errorf("its address has the %d connections that max.connections.per.ip allows", maxPerIP)
	}
	var err error
	if len(s.connections) >= maxConnections {
		err = fmt.Errorf("the node has the %d connections that max.connections allows", maxConnections)
	} else {
		c.release, err = s.Descriptors.Take()
	}
	if err != nil && s.Logins.makeRoom() {
		c.release, err = s.Descriptors.Overdraw(), nil
	}
	return err
}

func (c *Connection) releaseDescriptor() {
	if c.release != nil {
		c.release()
	}
}

// startLocked serves a connection on a goroutine of its own.
func (s *Server) startLocked(c *Connection) {
	s.addConnectionLocked(c)
	s.running.Add(1)
	go func() {
		defer s.running.Done()
		c.serve()
	}()
}

// addConnectionLocked adds a connection to those that the server knows and counts.
func (s *Server) addConnectionLocked(c *Connection) {
	ip := remoteIP(c.socket)
	s.added++
	s.connections[c], c.number = ip, s.added
	s.perIP[ip]++
	s.metrics.connections.WithLabelValues(c.listener.Name).Inc()
}

func remoteIP(socket net.Conn) netip.Addr {
	if tcp, ok := socket.RemoteAddr().(*net.TCPAddr); ok {
		return auth.Address(tcp.AddrPort().Addr())
	}
	return netip.Addr{}
}

// removeConnection removes a connection. Each connection calls it once, when it closes.
func (s *Server) removeConnection(c *Connection) {
	s.metrics.connections.WithLabelValues(c.listener.Name).Dec()
	c.releaseDescriptor()
	s.mu.Lock()
	defer s.mu.Unlock()
	ip := s.connections[c]
	delete(s.connections, c)
	s.releaseShareLocked(c)
	if s.perIP[ip]--; s.perIP[ip] == 0 {
		delete(s.perIP, ip)
	}
}

// Connections returns the open connections, the oldest first, so that a simulation closes and wakes them in a repeatable order.
func (s *Server) Connections() []*Connection {
	s.mu.Lock()
	list := slices.Collect(maps.Keys(s.connections))
	s.mu.Unlock()
	slices.SortFunc(list, func(a, b *Connection) int { return cmp.Compare(a.number, b.number) })
	return list
}

func (s *Server) sweepInterval() time.Duration {
	shortest := min(s.IdleTimeout, s.StallTimeout)
	if s.Logins.Timeout > 0 {
		shortest = min(shortest, s.Logins.Timeout)
	}
	return max(shortest/4, 10*time.Millisecond)
}

// closeIdle closes the connections that have been idle or stalled for too long.
func (s *Server) closeIdle() {
	now, budgetScarce := s.Clock.Now(), s.Requests.Waiting()+s.Expansion.Waiting() > 0
	for _, c := range s.Connections() {
		idle := now.UnixNano()-c.lastActivity.Load() > int64(s.IdleTimeout)
		stalled := c.readStall.exceeds(now, s.StallTimeout) || c.writeStall.exceeds(now, s.StallTimeout) ||
			budgetScarce && (c.bufferFill.exceeds(now, s.StallTimeout) || c.largeWrite.exceeds(now, s.StallTimeout))
		if stalled {
			s.limited.Warn("closing the connection of a client that stopped in the middle of a frame, "+
				"or was slow while others waited for memory",
				remoteIP(c.socket).String(), "").Stringer("client", c.socket.RemoteAddr()).Dur("after", s.StallTimeout).Send()
		}
		slow := c.loginExpired(now)
		if slow {
			s.limited.Warn("closing the connection of a client that has not authenticated", remoteIP(c.socket).String(), "").
				Stringer("client", c.socket.RemoteAddr()).Str("listener", c.listener.Name).Dur("after", s.Logins.Timeout).Send()
		}
		if idle || stalled || slow {
			c.close()
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.draining {
		s.sweepTimer = s.Clock.AfterFunc(s.sweepInterval(), s.closeIdle)
	}
}

// Shutdown stops accepting connections and requests, waits until requests in flight are answered, and closes each
// connection after that. When ctx ends, it closes the remaining connections at once, and returns the context's error.
func (s *Server) Shutdown(ctx context.Context) error {
	s.mu.Lock()
	s.draining = true
	for l := range s.listeners {
		_ = l.Close()
	}
	if s.sweepTimer != nil {
		s.sweepTimer.Stop()
	}
	s.mu.Unlock()
	for _, c := range s.Connections() {
		c.drain()
	}
	drained := make(chan struct{})
	go func() {
		s.running.Wait()
		close(drained)
	}()
	select {
	case <-drained:
		return nil
	case <-ctx.Done():
	}
	for _, c := range s.Connections() {
		c.close()
	}
	<-drained
	return ctx.Err()
}
