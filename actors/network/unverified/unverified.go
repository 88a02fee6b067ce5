// Package unverified bounds the connections that have not logged in yet, so that silent ones keep nobody out.
package unverified

import (
	"container/list"
	"net"
	"net/netip"
	"sync"
)

// Set holds connections that have not logged in yet, and bounds their number, in all and per address. When there are too
// many, one that has waited long is closed for a new one. A client that logs in at once is rarely that one. It is safe for
// concurrent use.
type Set struct {
	max, maxPerAddress int

	mu        sync.Mutex
	all       *list.List // of *Connection, the oldest first
	byAddress map[netip.Addr]*list.List
}

// Connection is a connection that has not logged in yet.
type Connection struct {
	address          netip.Addr
	close            func()
	inAll, ofAddress *list.Element // nil once it was removed
}

// New creates an empty set.
func New(max, maxPerAddress int) *Set {
	return &Set{max: max, maxPerAddress: maxPerAddress, all: list.New(), byAddress: map[netip.Addr]*list.List{}}
}

// Add adds a connection, and closes another one if there are too many. close is called at most once, from any goroutine,
// when the connection is no longer in the set.
func (s *Set) Add(address netip.Addr, close func()) *Connection {
	s.mu.Lock()
	sameAddress := s.byAddress[address]
	if sameAddress == nil {
		sameAddress = list.New()
		s.byAddress[address] = sameAddress
	}
	var replaced *Connection
	if sameAddress.Len() >= s.maxPerAddress {
		replaced = sameAddress.Front().Value.(*Connection)
	} else if s.all.Len() >= s.max {
		replaced = s.chooseLocked()
	}
	c := &Connection{address: address, close: close}
	c.inAll, c.ofAddress = s.all.PushBack(c), sameAddress.PushBack(c)
	if replaced != nil {
		s.removeLocked(replaced)
	}
	s.mu.Unlock()
	if replaced != nil {
		replaced.close()
	}
	return c
}

// candidates is how many of the oldest connections are compared when one has to be closed.
const candidates = 32

// chooseLocked returns the connection to close: of the oldest ones, one whose address has the most connections. So clients
// with few connections have time to log in, however fast others open new ones. It returns nil if the set is empty.
func (s *Set) chooseLocked() *Connection {
	var chosen *Connection
	most := 0
	e := s.all.Front()
	for range candidates {
		if e == nil {
			break
		}
		c := e.Value.(*Connection)
		if n := s.byAddress[c.address].Len(); n > most {
			chosen, most = c, n
		}
		e = e.Next()
	}
	return chosen
}

// CloseOne closes a connection that has waited long. It returns false if there is none.
func (s *Set) CloseOne() bool {
	s.mu.Lock()
	c := s.chooseLocked()
	if c == nil {
		s.mu.Unlock()
		return false
	}
	s.removeLocked(c)
	s.mu.Unlock()
	c.close()
	return true
}

// Remove removes a connection that has logged in or was closed. It may be called again.
func (s *Set) Remove(c *Connection) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.removeLocked(c)
}

func (s *Set) removeLocked(c *Connection) {
	if c.inAll == nil {
		return
	}
	s.all.Remove(c.inAll)
	sameAddress := s.byAddress[c.address]
	if sameAddress.Remove(c.ofAddress); sameAddress.Len() == 0 {
		delete(s.byAddress, c.address)
	}
	c.inAll, c.ofAddress = nil, nil
}

// Len returns the number of connections.
func (s *Set) Len() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.all.Len()
}

// AddressOf returns the address of the other side of a connection, without its port. It is the zero value if there is none,
// as in a simulation.
func AddressOf(c net.Conn) netip.Addr {
	at, err := netip.ParseAddrPort(c.RemoteAddr().String())
	if err != nil {
		return netip.Addr{}
	}
	return at.Addr().Unmap().WithZone("")
}
