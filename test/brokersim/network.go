package brokersim

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/actors/network/relay"
	"github.com/troupe/troupe/partitions"
)

// These are the timeouts of actors/network/peerlink.
const (
	pingEvery = msg.Tick
	deadAfter = msg.LinkTimeout
	dialEvery = 200 * time.Millisecond
)

// network simulates the links between nodes. Faults set its fields. Each link has the guarantees of actors/network/peerlink: the
// frames of a lane arrive in order or not at all, both ends notice when the link breaks, and a silent link breaks.
type network struct {
	cluster *Cluster
	random  *rand.Rand
	pairs   []*pair
	// cut are the directions in which everything is lost.
	cut map[way]bool
	// dropsUntil is until when single kinds of frames are lost.
	dropsUntil map[dropped]time.Duration
	// loss is how many frames in a thousand are lost, as with full queues.
	loss int
	// tail is the mean of the random part of delays.
	tail time.Duration
	// heavy delays one frame in a hundred far longer, by up to several seconds, as with repeated retransmissions.
	heavy bool
	// tap, if not nil, sees the frames that nodes send.
	tap func(k peerlink.Kind, frame []byte)
}

// way is the direction from one node to another.
type way struct{ from, to msg.NodeID }

// pair is the link between two nodes. The end of the lower id comes first.
type pair struct {
	ends [2]end
	// session counts the connections of this link.
	session uint64
	// stalled is the time until which nothing arrives.
	stalled time.Duration
	// roundTrip is what the distance between the nodes adds to a frame and its response.
	roundTrip time.Duration
	// bandwidth is the bytes per second that the bulk lane carries in each direction, or 0 for any. The urgent lane has a connection of
	// its own, and needs next to nothing.
	bandwidth int
	impairments
}

// end is one node's end of a link.
type end struct {
	node    *node
	up      bool
	session uint64
	heard   time.Duration // when anything last arrived
	state   *peerlink.Session
	last    [2]time.Duration
	// drained is when the last frame of the bulk lane will have left, at the link's bandwidth.
	drained time.Duration
	// clogged are the lanes that carry nothing any more.
	clogged [2]bool
}

func (e *end) close() {
	e.up = false
	e.state.End(e.node.now())
}

// enqueue takes the bandwidth for a frame of the bulk lane. It reports false if the lane's queue is full.
func (p *pair) enqueue(side, bytes int, now time.Duration) bool {
	if p.bandwidth <= 0 {
		return true
	}
	e := &p.ends[side]
	takes := func(bytes int) time.Duration { return time.Duration(bytes) * time.Second / time.Duration(p.bandwidth) }
	if e.drained > now && e.drained-now+takes(bytes) > takes(peerlink.DefaultQueueBytes) {
		return false
	}
	e.drained = max(e.drained, now) + takes(bytes)
	return true
}

func newNetwork(c *Cluster) *network {
	n := &network{cluster: c, random: c.Stream(streamNetwork), cut: map[way]bool{}, tail: 300 * time.Microsecond}
	n.dropsUntil = map[dropped]time.Duration{}
	for i, a := range c.nodes {
		for _, b := range c.nodes[i+1:] {
			p := &pair{roundTrip: c.knobs.roundTrip, bandwidth: c.knobs.bandwidth}
			p.ends[0].node, p.ends[1].node = a, b
			n.pairs = append(n.pairs, p)
			n.dialLater(p)
		}
	}
	return n
}

// pairOf returns a link and the index of from's end, or nil if there is no such link.
func (n *network) pairOf(from, to msg.NodeID) (*pair, int) {
	for _, p := range n.pairs {
		switch {
		case p.ends[0].node.id == from && p.ends[1].node.id == to:
			return p, 0
		case p.ends[1].node.id == from && p.ends[0].node.id == to:
			return p, 1
		}
	}
	return nil, 0
}

func (n *network) delay() time.Duration {
	d := 50*time.Microsecond + time.Duration(n.random.ExpFloat64()*float64(n.tail))
	if n.random.IntN(500) == 0 {
		d += time.Duration(n.random.IntN(50)) * time.Millisecond
	}
	if n.heavy && n.random.IntN(100) == 0 {
		d += min(time.Duration(float64(10*time.Millisecond)/(n.random.Float64()+0.001)), 5*time.Second)
	}
	return d
}

func (n *network) after(d time.Duration, f func()) { n.cluster.clock.AfterFunc(d, f) }

// open reports whether frames get through in both directions.
func (n *network) open(p *pair) bool {
	a, b := &p.ends[0], &p.ends[1]
	return a.node.running() && b.node.running() && !n.cuts(p)
}

// cuts reports whether at least one direction of a link is cut.
func (n *network) cuts(p *pair) bool {
	a, b := p.ends[0].node.id, p.ends[1].node.id
	return n.cut[way{a, b}] || n.cut[way{b, a}]
}

func (n *network) dialLater(p *pair) {
	n.after(time.Duration(20+n.random.IntN(int(dialEvery/time.Millisecond)))*time.Millisecond, func() { n.dial(p) })
}

// dial creates a new connection if there is none.
func (n *network) dial(p *pair) {
	n.dialLater(p)
	if p.ends[0].up && p.ends[1].up || !n.open(p) || n.cluster.Now() < p.noDialUntil {
		return
	}
	for side := range p.ends {
		n.down(p, side, false)
	}
	p.session++
	dialer, acceptor := p.ends[0].node, p.ends[1].node
	dialer.dialed++
	for side := range p.ends {
		e, other := &p.ends[side], p.ends[1-side].node.id
		*e = end{node: e.node, up: true, session: p.session, heard: n.cluster.Now()}
		e.state = peerlink.NewSession(dialer.incarnation(), acceptor.incarnation(), dialer.dialed)
		e.state.SetEcho(e.node.now())
		n.ping(p, side, e.session)
		e.node.life.do(func() {
			e.node.port.linked.Store(other, true)
			e.node.relay.LinkUp(other)
			e.node.inside.Linked(other)
		})
	}
}

// down closes one end. The other end is notified unless that direction is cut. gone means that this end's process has
// ended, or was silent for long.
func (n *network) down(p *pair, side int, gone bool) {
	e := &p.ends[side]
	if !e.up {
		return
	}
	e.close()
	self, other := e.node, p.ends[1-side].node
	n.cluster.sometimes(linkBroken)
	n.cluster.trace.line(n.cluster.Now(), "node %d: the link to node %d is down", self.id, other.id)
	self.life.do(func() {
		self.port.linked.Delete(other.id)
		self.inside.Unlinked(other.id)
		if gone {
			self.inside.Gone(other.id)
		}
		self.relay.LinkDown(other.id)
	})
	n.reset(p, side, false)
}

// reset notifies the other end that this one is closed. gone means that its process has ended.
func (n *network) reset(p *pair, side int, gone bool) {
	session := p.ends[side].session
	if !n.cut[way{p.ends[side].node.id, p.ends[1-side].node.id}] {
		travel := p.oneWay(n.cluster.Now()) + n.delay()
		if e := &p.ends[side]; e.node.life.stopping { // the end of a clean stop does not overtake what was sent before
			travel = max(travel, e.last[peerlink.Bulk]-n.cluster.Now()+1)
		}
		n.after(travel, func() {
			if o := &p.ends[1-side]; o.up && o.session == session {
				n.down(p, 1-side, gone)
			}
		})
	}
}

// lost closes the ends of a node whose process has ended. The machine notifies the other nodes, unless it has lost
// power.
func (n *network) lost(of *node, power bool) {
	for _, p := range n.pairs {
		for side := range p.ends {
			if e := &p.ends[side]; e.node == of && e.up {
				e.close()
				if !power {
					n.reset(p, side, true)
				}
			}
		}
	}
}

// ping sends pings from one end of a connection, until it is closed.
func (n *network) ping(p *pair, side int, session uint64) {
	e := &p.ends[side]
	if !e.up || e.session != session {
		return
	}
	if e.node.running() {
		if n.cluster.Now()-e.heard > deadAfter {
			n.down(p, side, true)
			return
		}
		sent, state := e.node.now(), e.state
		n.carry(p, side, peerlink.Urgent, func(other *end) {
			other.heard = n.cluster.Now()
			n.carry(p, 1-side, peerlink.Urgent, func(*end) {
				e.heard = n.cluster.Now()
				state.SetEcho(sent)
				n.cluster.checkLeases(e.node)
			})
		})
	}
	n.after(pingEvery, func() { n.ping(p, side, session) })
}

// carry calls arrive at the other end, if the frame gets through and the connection is still the same.
func (n *network) carry(p *pair, side int, lane peerlink.Lane, arrive func(at *end)) {
	e, other := &p.ends[side], &p.ends[1-side]
	if n.cut[way{e.node.id, other.node.id}] || e.clogged[lane] {
		return
	}
	session := e.session
	leaves := n.cluster.Now()
	if lane == peerlink.Bulk {
		leaves = max(leaves, e.drained)
	}
	at := max(leaves+p.oneWay(leaves)+n.delay(), e.last[lane], p.stalled)
	e.last[lane] = at
	n.after(at-n.cluster.Now(), func() {
		if other.session == session && other.up && !n.cut[way{e.node.id, other.node.id}] {
			other.node.life.do(func() { arrive(other) })
		}
	})
}

// carryReport is carry for reports of health. It draws no random numbers, so that saved plans keep their course.
func (n *network) carryReport(p *pair, side int, lane peerlink.Lane, frame []byte) {
	if p.ends[side].clogged[lane] {
		return
	}
	from, to, session := p.ends[side].node.id, &p.ends[1-side], p.ends[side].session
	now := n.cluster.Now()
	n.after(max(p.oneWay(now)+time.Millisecond, max(p.stalled, p.ends[side].last[lane])-now), func() {
		if to.session == session && to.up && !n.cut[way{from, to.node.id}] {
			to.node.life.do(func() { to.node.port.handlers[peerlink.Health](from, frame) })
		}
	})
}

// port is a process's end of all its links. It replaces *peerlink.Links in the product.
type port struct {
	life     *life
	handlers map[peerlink.Kind]func(from msg.NodeID, payload []byte)
	// linked has the ids of the nodes to which the process knows of a link, for senders on other goroutines.
	linked sync.Map
}

var _ partitions.PeerLinks = (*port)(nil)

// Handle implements partitions.PeerLinks.
func (t *port) Handle(k peerlink.Kind, f func(from msg.NodeID, payload []byte)) { t.handlers[k] = f }

// Send implements partitions.PeerLinks. A link may read the payload until it arrives, so the sender must not reuse its memory
// before that. With an inbox, the sender does not learn of a frame that a full queue or the weather loses.
func (t *port) Send(to msg.NodeID, lane peerlink.Lane, k peerlink.Kind, payload ...[]byte) bool {
	in := t.life.node.cluster.inbox
	if in == nil {
		return t.send(to, lane, k, payload)
	}
	_, linked := t.linked.Load(to)
	if linked {
		payload := slices.Clone(payload)
		in.add(func() { t.life.do(func() { t.send(to, lane, k, payload) }) })
	}
	return linked
}

func (t *port) send(to msg.NodeID, lane peerlink.Lane, k peerlink.Kind, payload [][]byte) bool {
	n, self := t.life.node.cluster.network, t.life.node
	p, side := n.pairOf(self.id, to)
	if p == nil || t.life.dead || !p.ends[side].up {
		return false
	}
	frame := slices.Concat(payload...)
	if n.tap != nil {
		n.tap(k, frame)
	}
	if len(frame) > mtu && n.cluster.Now() < p.dropsLargeUntil {
		n.clog(p, side, lane)
	}
	if k == peerlink.Health {
		n.carryReport(p, side, lane, frame)
		return true
	}
	self.cluster.trace.event(self.cluster.Now(), 's', int64(self.id), int64(to), int64(k), int64(len(frame)))
	if n.cluster.Now() < n.dropsUntil[dropped{way{self.id, to}, k}] || n.loss > 0 && n.random.IntN(1000) < n.loss {
		self.cluster.sometimes(frameLost)
		return false
	}
	if lane == peerlink.Bulk && !p.enqueue(side, len(frame), n.cluster.Now()) {
		return false
	}
	n.carry(p, side, lane, func(at *end) {
		at.heard = n.cluster.Now()
		if !bytes.Equal(frame, slices.Concat(payload...)) {
			n.cluster.violated("links", "node %d changed a payload of kind %d while it was on its way to node %d", self.id, k, to)
		}
		if f := at.node.port.handlers[k]; f != nil {
			f(self.id, frame)
		}
	})
	return true
}

// Release implements partitions.PeerLinks. It destroys the payload, as the next one would, so that a replica which still uses it is
// found out.
func (t *port) Release(payload []byte) { clear(payload) }

// Echo implements partitions.PeerLinks.
func (t *port) Echo(to msg.NodeID) time.Time {
	if s := t.Session(to); s != nil {
		return s.Echo()
	}
	return time.Time{}
}

// Session implements partitions.PeerLinks.
func (t *port) Session(to msg.NodeID) *peerlink.Session {
	if p, side := t.life.node.cluster.network.pairOf(t.life.node.id, to); p != nil && p.ends[side].up {
		return p.ends[side].state
	}
	return nil
}

// RoundTrip implements partitions.PeerLinks.
func (t *port) RoundTrip(to msg.NodeID) time.Duration {
	if p, side := t.life.node.cluster.network.pairOf(t.life.node.id, to); p != nil && p.ends[side].up {
		return p.measuredTrip(t.life.node.cluster.Now())
	}
	return 0
}

// actorPort adapts a process's relay to the interface of the remote actors.
type actorPort struct{ relay *relay.Relay }

// Send implements remote.Links.
func (t actorPort) Send(to msg.NodeID, payload ...[]byte) bool {
	return t.relay.Send(to, peerlink.Urgent, peerlink.Actor, payload...)
}

// Handle implements remote.Links.
func (t actorPort) Handle(f func(from msg.NodeID, payload []byte)) { t.relay.Handle(peerlink.Actor, f) }
