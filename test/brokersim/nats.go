package brokersim

import (
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/actors/network/peerlink"
	inside "github.com/troupe/troupe/cmd/node"
)

// natsPort is the port on which every node listens for NATS clients.
const natsPort = 4222

// ServeNATS starts the nodes' NATS servers unless they run, and returns their URL for NATS clients and the Go client, which must connect
// through Dialer. The simulation must run inside synctest.Test.
//
// From the first call on, each node has a simulated NATS server, with the product's own gateway for NATS clients behind
// it. Routes between the servers follow the nodes' links. They report interest at once, and lose what is in flight when
// they break. There are no limits on pending data, and no permissions. No other test in the same process may use NATS's
// Go client at the same time.
func (c *Cluster) ServeNATS() string {
	c.Dialer()
	if !c.guests.nats {
		c.guests.nats = true
		emptyPools()
		for _, n := range c.nodes {
			n.serveNATS()
		}
	}
	return c.NATSURL()
}

// NATSURL returns the URL that ServeNATS returns, and may be called from any goroutine.
func (c *Cluster) NATSURL() string { return "nats://" + strings.Join(c.natsAddresses(), ",") }

// emptyPools empties all sync.Pools. NATS's Go client keeps timers in one, and a timer of one synctest bubble must not
// be used in another one, or outside.
func emptyPools() {
	runtime.GC() // moves the objects to the victim cache
	runtime.GC() // drops the victim cache
}

func (c *Cluster) natsAddresses() (all []string) {
	for _, n := range c.nodes {
		all = append(all, fmt.Sprint(n.endpoint().Host, ":", natsPort))
	}
	return all
}

// natsServer is the NATS server in a node's process. It runs on the simulation's goroutine, or while that waits.
type natsServer struct {
	node      *node
	life      *life
	conns     []*natsConn
	interests []*interest
	// heard are the node's own subscriptions on the bus.
	heard   map[string]func(subject string, data []byte)
	gateway natsGateway
	// ignoresClients is set by StopReading.
	ignoresClients bool
}

var _ inside.NATS = (*natsServer)(nil)

// interest is a subscription of a connection.
type interest struct {
	conn                *natsConn
	sid, subject, queue string
}

// NATSMessage is a published message.
type NATSMessage struct {
	Subject, Reply string
	// Header is nil if the message has none.
	Header, Payload []byte
}

// matches reports whether a subject matches a pattern.
func matches(pattern, subject string) bool {
	for {
		p, patterns, morePatterns := strings.Cut(pattern, ".")
		s, subjects, moreSubjects := strings.Cut(subject, ".")
		switch {
		case p == ">":
			return true
		case p != "*" && p != s || morePatterns != moreSubjects:
			return false
		case !morePatterns:
			return true
		}
		pattern, subject = patterns, subjects
	}
}

// takes reports whether a subscription receives a message that was published on from. from is nil if that was on
// another node.
func (i *interest) takes(m *NATSMessage, from *natsConn) bool {
	return matches(i.subject, m.Subject) && (i.conn != from || from.said.Echo) && !(i.conn.internal && matches(bus.TailSubjects, m.Subject))
}

// isAbroad reports whether routes propagate the subscription to other nodes.
func (i *interest) isAbroad() bool {
	return slices.ContainsFunc(bus.RoutedSubjects, func(p string) bool { return matches(p, i.subject) })
}

// route finds the link to another node's server. ok is false if there is no route.
func (s *natsServer) route(to *node) (p *pair, side int, ok bool) {
	p, side = s.node.cluster.network.pairOf(s.node.id, to.id)
	return p, side, p != nil && p.ends[side].up && to.nats != nil && !s.life.dead
}

// reached returns the servers whose subscriptions this one knows: itself, and those with a route.
func (s *natsServer) reached() []*natsServer {
	all := []*natsServer{s}
	for _, n := range s.node.cluster.nodes {
		if _, _, ok := s.route(n); ok {
			all = append(all, n.nats)
		}
	}
	return all
}

// directions say which subscriptions of a server receive a message: all without a queue group, and one of each listed
// group.
type directions struct {
	all    bool
	queues []string
}

// publish sends a message to all matching subscriptions, and to one of each queue group.
func (s *natsServer) publish(from *natsConn, m *NATSMessage) {
	to := map[*natsServer]*directions{}
	queues := map[string][]*natsServer{} // a server occurs once for each of its members
	var names []string
	reached := s.reached()
	if from.said.Token == bus.LocalToken {
		reached = reached[:1]
	}
	for _, r := range reached {
		to[r] = &directions{}
		for _, i := range r.interests {
			if !i.takes(m, from) || r != s && !i.isAbroad() {
				continue
			}
			if i.queue == "" {
				to[r].all = true
				continue
			}
			if queues[i.queue] == nil {
				names = append(names, i.queue)
			}
			queues[i.queue] = append(queues[i.queue], r)
		}
	}
	for _, q := range names {
		picked := to[queues[q][s.node.cluster.clients.random.IntN(len(queues[q]))]]
		picked.queues = append(picked.queues, q)
	}
	delivered := false
	for _, r := range reached {
		if d := to[r]; d.all || len(d.queues) > 0 {
			delivered = true
			s.hand(r, from, m, d)
		}
	}
	if !delivered {
		from.nobodyFor(m)
	}
}

// hand passes a message to a server, which may be this one.
func (s *natsServer) hand(to *natsServer, from *natsConn, m *NATSMessage, d *directions) {
	if to == s {
		s.deliver(from, m, d)
		return
	}
	p, side, _ := s.route(to.node)
	s.node.cluster.network.carry(p, side, peerlink.Bulk, func(*end) { to.deliver(nil, m, d) })
}

// deliver sends a message to local connections. The members of a queue group may have left since it was published.
func (s *natsServer) deliver(from *natsConn, m *NATSMessage, d *directions) {
	members := map[string][]*interest{}
	for _, i := range s.interests {
		if i.takes(m, from) && i.queue != "" {
			members[i.queue] = append(members[i.queue], i)
		} else if i.takes(m, from) && d.all {
			i.conn.tell(i.sid, m)
		}
	}
	for _, q := range d.queues {
		if all := members[q]; len(all) > 0 {
			i := all[s.node.cluster.clients.random.IntN(len(all))]
			i.conn.tell(i.sid, m)
		}
	}
}

// Pace implements inside.NATS. It does nothing, because the tests' clients limit themselves.
func (s *natsServer) Pace(func(done func())) {}

// CloseStranded implements inside.NATS.
func (s *natsServer) CloseStranded(isStranded func(subjects []string) bool) (closed int) {
	for _, n := range slices.Clone(s.conns) {
		used := slices.Collect(maps.Keys(n.published))
		for _, i := range s.interests {
			if i.conn == n {
				used = append(used, i.subject)
			}
		}
		if !n.internal && isStranded(used) {
			n.leave()
			n.end(s.node.cluster.clients.travel())
			closed++
		}
	}
	return closed
}

// HasClients implements inside.NATS.
func (s *natsServer) HasClients(done func(bool)) {
	s.node.cluster.guests.ask(0, func() { done(slices.ContainsFunc(s.conns, func(n *natsConn) bool { return !n.internal })) })
}

// StopReading implements inside.NATS.
func (s *natsServer) StopReading(done func()) {
	s.node.cluster.guests.ask(0, func() {
		s.life.do(func() { s.listen(false) }) // the address may belong to the next process by now
		s.ignoresClients = true
		done()
	})
}

// Disconnect implements inside.NATS.
func (s *natsServer) Disconnect() {
	c := s.node.cluster
	c.guests.ask(0, func() {
		for _, n := range slices.Clone(s.conns) {
			if !n.internal {
				n.end(c.clients.travel())
				n.leave()
			}
		}
	})
}

// HasClientSubscribers implements inside.NATS.
func (s *natsServer) HasClientSubscribers(subject string) bool {
	return slices.ContainsFunc(s.reached(), func(r *natsServer) bool {
		return slices.ContainsFunc(r.interests, func(i *interest) bool { return matches(i.subject, subject) && (r == s || i.isAbroad()) })
	})
}

// HasLocalSubscribers implements inside.NATS.
func (s *natsServer) HasLocalSubscribers(subject string) bool {
	return s.GatherSubscribers(subject).Subscribers > 0
}

// NodesWithSubscribers implements inside.NATS.
func (s *natsServer) NodesWithSubscribers(subject string) (nodes []msg.NodeID) {
	for _, r := range s.reached()[1:] {
		if slices.ContainsFunc(r.interests, func(i *interest) bool { return i.isAbroad() && matches(i.subject, subject) }) {
			nodes = append(nodes, r.node.id)
		}
	}
	return nodes
}

// GatherSubscribers implements inside.NATS.
func (s *natsServer) GatherSubscribers(subject string) (a bus.Audience) {
	for _, i := range s.interests {
		if matches(i.subject, subject) {
			a.Subscribers++
		}
	}
	return a
}

// SplitsQueueGroup implements inside.NATS.
func (s *natsServer) SplitsQueueGroup(subject string) bool {
	first := map[string]*natsServer{}
	for _, r := range s.reached() {
		for _, i := range r.interests {
			if i.queue == "" || !i.isAbroad() || !matches(i.subject, subject) {
				continue
			}
			if first[i.queue] != nil && first[i.queue] != r {
				return true
			}
			first[i.queue] = r
		}
	}
	return false
}

// Publish implements inside.NATS. It sends a message to all nodes on the bus.
func (s *natsServer) Publish(subject string, data []byte) error {
	data = slices.Clone(data)
	for _, r := range s.reached() {
		hear := func(*end) {
			if f := r.heard[subject]; f != nil {
				f(subject, data)
			}
		}
		if p, side, ok := s.route(r.node); ok {
			s.node.cluster.network.carry(p, side, peerlink.Urgent, hear)
		}
	}
	return nil
}

// Subscribe implements inside.NATS. A node publishes on the bus only what it knows itself, so it need not receive its
// own messages.
func (s *natsServer) Subscribe(subject string, f func(subject string, data []byte)) error {
	s.heard[subject] = f
	return nil
}
