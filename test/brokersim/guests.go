package brokersim

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// guests are clients that have their own goroutines, as all real clients do. They connect through Dialer, and live in
// the synctest bubble in which the simulation runs. So their timers use virtual time, and time passes only when all of
// them wait.
//
//	synctest.Test(t, func(t *testing.T) {
//		c := brokersim.New(t, brokersim.Seed(7))
//		client, _ := kgo.NewClient(kgo.SeedBrokers(c.Brokers()...), kgo.Dialer(c.Dialer()))
//		err := c.During(func() error { // everything that waits for the cluster, which includes client.Close
//			defer client.Close()
//			return client.ProduceSync(ctx, record).FirstErr()
//		})
//		c.Check()
//	})
//
// A bubble does not recognize goroutines as idle that wait for a lock. If one guest waits for a lock whose holder waits
// for the cluster, no time passes and the test hangs. franz-go holds such locks while a member joins a group, unless it
// is built for synctest: go test -tags synctests.
//
// Guests are not deterministic: the order of their goroutines and their numbers from math/rand vary. A seed still
// determines what happens to the cluster and when, but two runs may send requests in another order.
type guests struct {
	cluster *Cluster
	// others are those of the other cluster of a pair, or nil. They have the same wake.
	others *guests
	// wake tells Run that asked is not empty, or that the function of During has returned.
	wake chan struct{}
	// kafkaAddresses and natsAddresses are those of the nodes.
	kafkaAddresses, natsAddresses []string
	// machine runs the guests that have none of their own.
	machine *Machine
	// idleAt is the virtual time when all guests were last idle. sim.Test watches it from outside of the bubble, and sets abandoned if it
	// stands still.
	idleAt    atomic.Int64
	abandoned atomic.Bool

	// nats is true if there are NATS clients. servers are those of all node processes since then.
	nats    bool
	servers []*natsServer

	mu     sync.Mutex
	asked  []wish
	visits []*visit
	// listening are the servers that accept NATS clients now, by address.
	listening map[string]*natsServer
}

// wish is a function that a guest's goroutine wants to run on the simulation's goroutine. Functions that arrive at the
// same time run in the order of their connections' numbers.
type wish struct {
	visit int
	do    func()
}

// visit is a guest's connection. It is a pipe whose other end is served by two goroutines.
type visit struct {
	guests  *guests
	machine *Machine
	number  int
	pipe    net.Conn
	line    line

	mu      sync.Mutex
	replies [][]byte
	over    bool
	more    chan struct{}
}

// line is the server's end of a guest's connection, on the simulation's goroutine.
type line interface {
	hear(bytes []byte)
	close()
}

// Dialer returns a function that connects clients to the addresses of Brokers and ServeNATS, for kgo.Dialer and
// client.WithDialer. The simulation must run inside synctest.Test, and clients must be used and closed inside During. sim.Test does all
// that for its scenario.
func (c *Cluster) Dialer() func(ctx context.Context, network, host string) (net.Conn, error) {
	if c.guests == nil {
		c.guests = &guests{cluster: c, wake: make(chan struct{}, 1), listening: map[string]*natsServer{},
			kafkaAddresses: c.Brokers(), natsAddresses: c.natsAddresses()}
		c.guests.inBubble()
		c.guests.machine = c.Machine()
	}
	return c.guests.machine.Dial
}

// Brokers returns the nodes' addresses for Kafka clients.
func (c *Cluster) Brokers() (all []string) {
	for _, n := range c.nodes {
		at := n.endpoint()
		all = append(all, fmt.Sprint(at.Host, ":", at.Port))
	}
	return all
}

// During runs f on its own goroutine, and advances the time until f returns or a promise is broken.
func (c *Cluster) During(f func() error) error {
	c.Dialer()
	done := make(chan error, 1)
	go func() {
		done <- f()
		c.guests.poke()
	}()
	for c.broken == nil {
		select {
		case err := <-done:
			return err
		default:
		}
		c.Host(c.Now()+time.Second, func() bool { return len(done) > 0 })
	}
	return c.broken
}

func (g *guests) inBubble() {
	defer func() {
		if recover() != nil {
			panic("sim: clients with goroutines need a virtual time of their own: use sim.Test, or run the test inside of synctest.Test")
		}
	}()
	synctest.Wait()
}

func (g *guests) poke() {
	select {
	case g.wake <- struct{}{}:
	default:
	}
}

func (g *guests) ask(visit int, do func()) {
	g.mu.Lock()
	g.asked = append(g.asked, wish{visit, do})
	g.mu.Unlock()
	g.poke()
}

// serve runs the functions that guests have asked for, and reports whether there were any.
func (g *guests) serve() bool {
	g.mu.Lock()
	asked := g.asked
	g.asked = nil
	g.mu.Unlock()
	slices.SortStableFunc(asked, func(a, b wish) int { return a.visit - b.visit })
	for _, w := range asked {
		w.do()
	}
	return len(asked) > 0
}

// Host advances the time until end, or until done reports true while all guests wait. It serves guests meanwhile. A guest that
// makes done true must call Wake.
func (c *Cluster) Host(end time.Duration, done func() bool) {
	for c.settle(); c.broken == nil; c.settle() {
		c.guests.awaitIdle()
		if c.inbox.drain() || c.guests.serve() || c.guests.others != nil && c.guests.others.serve() {
			continue
		}
		if done() {
			return
		}
		left := end - c.Now()
		next, waits := c.clock.Next()
		if waits && next < left {
			left = next
		} else if left <= 0 {
			return
		}
		began, alarm := time.Now(), time.NewTimer(left)
		select {
		case <-alarm.C:
			c.clock.Advance(left)
		case <-c.guests.wake:
			alarm.Stop()
			c.clock.Advance(time.Since(began))
		}
	}
}

// frozen belongs to no bubble, so a goroutine that waits for it keeps its bubble's time from passing.
var frozen = make(chan struct{})

// awaitIdle waits until all guests wait. It never returns in a bubble that was abandoned.
func (g *guests) awaitIdle() {
	synctest.Wait()
	g.idleAt.Store(time.Now().UnixNano())
	if g.abandoned.Load() {
		<-frozen
	}
}

// dialKafka runs on a guest's goroutine.
func (m *Machine) dialKafka(ctx context.Context, host string) (net.Conn, error) {
	v, theirs, err := m.visit()
	if err != nil {
		return nil, err
	}
	dialed := make(chan error, 1)
	m.guests.ask(v.number, func() { v.dial(host, dialed) })
	select {
	case err := <-dialed:
		if err != nil {
			return nil, err
		}
		return theirs, nil
	case <-ctx.Done():
		v.end()
		return nil, ctx.Err()
	}
}

var errNoNode = errors.New("there is no such node (simulated)")

// visit opens a connection of a machine, and also returns the guest's end of it.
func (g *guests) visit(m *Machine) (*visit, net.Conn) {
	theirs, ours := net.Pipe()
	g.mu.Lock()
	defer g.mu.Unlock()
	v := &visit{guests: g, machine: m, number: len(g.visits) + 1, pipe: ours, more: make(chan struct{}, 1)}
	g.visits = append(g.visits, v)
	return v, guestConn{theirs}
}

// guestConn is the guest's end of a pipe. It fails like a socket, because franz-go does not retry after io.ErrClosedPipe.
type guestConn struct{ net.Conn }

// Write implements net.Conn.
func (c guestConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	if errors.Is(err, io.ErrClosedPipe) {
		err = &net.OpError{Op: "write", Net: "tcp", Err: os.NewSyscallError("write", syscall.EPIPE)}
	}
	return n, err
}

func (v *visit) dial(host string, dialed chan<- error) {
	c := v.guests.cluster
	at := slices.Index(v.guests.kafkaAddresses, host)
	c.clients.in(2*c.clients.travel(), func() {
		if at < 0 {
			dialed <- errNoNode
			return
		}
		w, err := c.dial(c.nodes[at], v.machine.address, v.arrive, v.hangUp)
		if err == nil {
			if v.machine.session != nil {
				w.with.SetSession(*v.machine.session)
			}
			v.line = &kafkaLine{wire: w, machine: v.machine}
			go v.listen()
			go v.speak()
		}
		dialed <- err
	})
}

// listen forwards what the guest writes.
func (v *visit) listen() {
	buffer := make([]byte, 64<<10)
	for {
		n, err := v.pipe.Read(buffer)
		if n > 0 {
			p := slices.Clone(buffer[:n])
			v.guests.ask(v.number, func() { v.machine.carry(true, func() { v.line.hear(p) }) })
		}
		if err != nil {
			v.guests.ask(v.number, func() { v.machine.carry(false, v.line.close) })
			v.end()
			return
		}
	}
}

// kafkaLine is a guest's connection to a node's Kafka API.
type kafkaLine struct {
	*wire
	machine *Machine
	// produces is true from the first Produce request on. Later requests must not overtake it.
	produces bool
	bytes    []byte // the start of an incomplete request
}

// hear sends the requests that are complete.
func (l *kafkaLine) hear(p []byte) {
	l.bytes = append(l.bytes, p...)
	for len(l.bytes) >= 4 {
		size := int(binary.BigEndian.Uint32(l.bytes))
		if len(l.bytes) < 4+size {
			return
		}
		request := slices.Clone(l.bytes[4 : 4+size])
		l.produces = l.produces || size >= 2 && kmsg.Key(binary.BigEndian.Uint16(request)) == kmsg.Produce
		if l.produces {
			l.machine.carryPublish(func() { l.send(request) })
		} else {
			l.send(request)
		}
		l.bytes = l.bytes[4+size:]
	}
}

// arrive receives replies from the server. hangUp is called when there are no more.
func (v *visit) arrive(p []byte) { v.machine.carry(true, func() { v.take(p) }) }
func (v *visit) hangUp()         { v.machine.carry(false, v.end) }

func (v *visit) take(p []byte) {
	v.mu.Lock()
	v.replies = append(v.replies, p)
	v.mu.Unlock()
	v.rouse()
}

func (v *visit) end() {
	v.mu.Lock()
	v.over = true
	v.mu.Unlock()
	v.rouse()
}

func (v *visit) rouse() {
	select {
	case v.more <- struct{}{}:
	default:
	}
}

// speak writes replies to the guest, which may read them slowly.
func (v *visit) speak() {
	defer v.pipe.Close()
	for range v.more {
		v.mu.Lock()
		replies, over := v.replies, v.over
		v.replies = nil
		v.mu.Unlock()
		for _, p := range replies {
			if _, err := v.pipe.Write(p); err != nil {
				return
			}
		}
		if over {
			return
		}
	}
}

// leave closes all connections, and the NATS gateways that were opened for guests.
func (g *guests) leave() {
	for _, s := range g.servers {
		s.leave()
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, v := range g.visits {
		v.end()
	}
}
