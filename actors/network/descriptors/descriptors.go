// Package descriptors divides the file descriptors that the logs leave among the connections of clients, so that no crowd keeps a node from
// opening its files, from reaching other nodes, or from responding to probes.
//
// Seven eighths of these spare descriptors are a pool. Kafka can take five of them and NATS two, so neither keeps the other out. HTTP has
// a small part of its own, and borrows from the pool, but leaves Kafka and NATS room to grow: their clients can still connect, and
// connect again, while HTTP is full. Nothing that was borrowed is taken back.
//
// The last eighth has HTTP's own part, the overflow of each listener, the connections to other nodes, and short-lived files.
package descriptors

import (
	"fmt"
	"math"
	"sync"
)

// Budget counts the connections of all protocols. It is safe for concurrent use.
type Budget struct {
	Kafka, NATS, HTTP *Share

	spare int
	mu    sync.Mutex
}

// Share is the part of one protocol. A nil Share has no limit.
type Share struct {
	budget *Budget
	name   string
	// most is what the protocol can take of the pool, and reserve how much of that HTTP leaves unused. own is outside the pool.
	most, reserve, own int
	used               int
}

// least is the size of the smallest parts, and largestReserve is enough room to grow on a node of any size.
const least, largestReserve = 8, 1000

// New returns a budget for the spare descriptors of a process.
func New(spare int) *Budget {
	b := &Budget{spare: spare}
	b.Kafka = &Share{budget: b, name: "Kafka", most: spare * 5 / 8, reserve: min(spare/8, largestReserve)}
	b.NATS = &Share{budget: b, name: "NATS", most: spare/4 + least, reserve: min(spare/16, largestReserve)}
	b.HTTP = &Share{budget: b, name: "HTTP", own: max(spare/32, least)}
	return b
}

// Take counts a connection until release is called, which may happen more than once. It fails if the protocol is at its limit.
func (s *Share) Take() (release func(), _ error) {
	if s == nil {
		return func() {}, nil
	}
	s.budget.mu.Lock()
	defer s.budget.mu.Unlock()
	if err := s.checkLocked(s.used); err != nil {
		return nil, err
	}
	return s.addLocked(), nil
}

// Overdraw is Take without the limit, for a connection that replaces another one, or that is within the Overflow.
func (s *Share) Overdraw() (release func()) {
	if s == nil {
		return func() {}
	}
	s.budget.mu.Lock()
	defer s.budget.mu.Unlock()
	return s.addLocked()
}

// Overflow returns how many connections a listener may have beyond its limit, to find out who they are and to reject them.
func (s *Share) Overflow() int {
	if s == nil {
		return 0
	}
	return max(s.budget.spare/64, least)
}

// Check returns the error that Take would return if the protocol had n connections.
func (s *Share) Check(n int) error {
	if s == nil {
		return nil
	}
	s.budget.mu.Lock()
	defer s.budget.mu.Unlock()
	return s.checkLocked(n)
}

// Limit returns how many connections the protocol can have, beside those that the others have now.
func (s *Share) Limit() int {
	if s == nil {
		return math.MaxInt
	}
	s.budget.mu.Lock()
	defer s.budget.mu.Unlock()
	return s.limitLocked()
}

// Used returns the number of the protocol's connections.
func (s *Share) Used() int {
	if s == nil {
		return 0
	}
	s.budget.mu.Lock()
	defer s.budget.mu.Unlock()
	return s.used
}

// maxShareOfConnections is the percentage of the allowed connections that one principal may have, of those that others leave.
const maxShareOfConnections = 90

// HasItsShare reports whether a principal that holds some of all connections must leave the rest of a limit to others.
func HasItsShare(held, all, limit int) bool {
	return float64(held) >= float64(limit-(all-held))*maxShareOfConnections/100
}

func (s *Share) addLocked() (release func()) {
	s.used++
	return sync.OnceFunc(func() {
		s.budget.mu.Lock()
		defer s.budget.mu.Unlock()
		s.used--
	})
}

func (s *Share) checkLocked(n int) error {
	b, limit := s.budget, s.limitLocked()
	if n < limit {
		return nil
	}
	return fmt.Errorf("the node's limit of open files allows %d %s connections: its logs leave %d file descriptors, and it has %d Kafka, "+
		"%d NATS and %d HTTP connections; close connections, use another node, or raise the limit (ulimit -Hn, or LimitNOFILE in systemd)",
		limit, s.name, b.spare, b.Kafka.used, b.NATS.used, b.HTTP.used)
}

func (s *Share) limitLocked() int {
	b := s.budget
	left := b.Kafka.most + b.NATS.most
	if s == b.HTTP {
		for _, other := range []*Share{b.Kafka, b.NATS} {
			left -= min(other.used+other.reserve, other.most)
		}
		return s.own + left
	}
	other := b.Kafka
	if s == other {
		other = b.NATS
	}
	borrowed := max(b.HTTP.used-b.HTTP.own, 0)
	return min(s.most, left-borrowed-min(max(other.used, other.reserve), other.most))
}
