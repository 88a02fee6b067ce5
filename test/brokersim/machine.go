package brokersim

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/troupe/troupe/gateway/auth"
)

// Machine runs guests, and can die. The cluster then receives nothing more from its guests, and no connection is closed
// cleanly.
type Machine struct {
	guests *guests
	// address is what nodes see as the address of its clients.
	address address
	// session, if it is set, is that of its Kafka connections.
	session *auth.Session
	// disturbNATS, if it is set, sees each message that its guests publish. It may change it, or return the response in its place.
	disturbNATS func(*NATSMessage) *NATSMessage
	// held is the traffic of a paused machine, in order. Only the simulation's goroutine uses it.
	held []heldTraffic
	// delayed are the publishes that wait for slowUntil, likewise.
	delayed []func()

	mu           sync.Mutex
	dead         bool
	disconnected bool
	resumed      chan struct{} // nil unless the machine is paused
	visits       []*visit
	slowUntil    time.Time
}

// heldTraffic is bytes that a connection carries in either direction, or else its end.
type heldTraffic struct {
	isData bool
	pass   func()
}

// Machine returns a new machine. Its methods are safe for concurrent use.
func (c *Cluster) Machine() *Machine {
	c.Dialer()
	return &Machine{guests: c.guests, address: "pipe"}
}

var (
	errMachineDead  = fmt.Errorf("%w: this machine is dead (simulated)", syscall.ENETUNREACH)
	errDisconnected = fmt.Errorf("%w (simulated)", syscall.ENETUNREACH)
)

// Dial is like the function that Cluster.Dialer returns, for guests on this machine. Its errors are those of the operating system's
// dialer, because clients check them.
func (m *Machine) Dial(ctx context.Context, network, host string) (conn net.Conn, err error) {
	if slices.Contains(m.guests.natsAddresses, host) {
		conn, err = m.dialNATS(host) // which must not wait
	} else {
		m.AwaitResume(ctx)
		conn, err = m.dialKafka(ctx, host)
	}
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Addr: address(host), Err: err}
	}
	return conn, nil
}

// visit opens a connection, and also returns the guest's end of it.
func (m *Machine) visit() (*visit, net.Conn, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case m.dead:
		return nil, nil, errMachineDead
	case m.disconnected || m.resumed != nil:
		return nil, nil, errDisconnected
	}
	v, theirs := m.guests.visit(m)
	m.visits = append(m.visits, v)
	return v, theirs, nil
}

// Kill ends the machine. The goroutines of its guests continue without a network, and the test must stop them.
func (m *Machine) Kill() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.dead = true
	m.closeConnections()
}

// closeConnections needs mu.
func (m *Machine) closeConnections() {
	for _, v := range m.visits {
		v.pipe.Close()
	}
	m.visits = nil
}

// DelayPublishes holds back the machine's publishes for some time, as when only the leaders of their partitions are hard to reach.
func (m *Machine) DelayPublishes(d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.slowUntil = time.Now().Add(d)
}

// The methods from here on run on the simulation's goroutine, or while that waits, except for awaitResume.

func (m *Machine) Disconnect() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.disconnected = true
	m.closeConnections()
	m.DropHeld()
}

func (m *Machine) Reconnect() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.disconnected = false
}

func (m *Machine) Pause() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.resumed == nil {
		m.resumed = make(chan struct{})
	}
}

func (m *Machine) Resume() {
	m.mu.Lock()
	if m.resumed != nil {
		close(m.resumed)
		m.resumed = nil
	}
	m.mu.Unlock()
	for _, h := range m.held {
		h.pass()
	}
	m.held = nil
}

// paused returns a channel that is closed when the machine resumes, or nil if it is not paused.
func (m *Machine) paused() chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.resumed
}

// AwaitResume waits until the machine is not paused, or ctx ends.
func (m *Machine) AwaitResume(ctx context.Context) {
	for resumed := m.paused(); resumed != nil && ctx.Err() == nil; resumed = m.paused() {
		select {
		case <-resumed:
		case <-ctx.Done():
		}
	}
}

// carry passes traffic now, or when the machine resumes.
func (m *Machine) carry(isData bool, pass func()) {
	if m.paused() == nil {
		pass()
		return
	}
	m.held = append(m.held, heldTraffic{isData, pass})
}

// carryPublish passes a publish now, or in its order when delayPublishes is over.
func (m *Machine) carryPublish(pass func()) {
	m.mu.Lock()
	left := time.Until(m.slowUntil)
	m.mu.Unlock()
	if left <= 0 && len(m.delayed) == 0 {
		pass()
		return
	}
	m.delayed = append(m.delayed, pass)
	m.guests.cluster.clients.in(max(left, 0), func() {
		for _, pass := range m.delayed {
			m.carry(true, pass)
		}
		m.delayed = nil
	})
}

// DropHeld loses the bytes that a pause has held back, and delayed publishes.
func (m *Machine) DropHeld() {
	m.delayed = nil
	m.held = slices.DeleteFunc(m.held, func(h heldTraffic) bool { return h.isData })
}
