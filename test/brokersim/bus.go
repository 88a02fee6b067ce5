package brokersim

import (
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/remote"
)

const (
	streamBus = 1 << 24
	// beatEvery and beatLasts describe the beats of actors/network/bus.
	beatEvery = 250 * time.Millisecond
	beatLasts = time.Second
)

// busPort is a process's end of the bus (knob bus). Its routes are connections of their own, so their messages and the frames of links
// overtake each other. A sender is not told what is lost.
type busPort struct {
	life          *life
	random        *rand.Rand
	subscriptions []busSubscription
	// heardUntil is until when each node counts as heard, and arrives when the last message to it arrives.
	heardUntil, arrives map[msg.NodeID]time.Duration
}

type busSubscription struct {
	subject string // may end with *
	receive func(subject string, data []byte)
}

var _ remote.Bus = (*busPort)(nil)

// openBus returns the bus of a node's new process, or nil if the cluster has none.
func (n *node) openBus() remote.Bus {
	if !n.cluster.knobs.bus {
		return nil
	}
	n.bus = &busPort{
		life: n.life, random: n.cluster.Stream(streamBus + uint64(n.id)),
		heardUntil: map[msg.NodeID]time.Duration{}, arrives: map[msg.NodeID]time.Duration{},
	}
	return n.bus
}

// routeTo returns the link whose path the route to a node takes, or nil while the route is down.
func (b *busPort) routeTo(other *node) *pair {
	c := other.cluster
	p, _ := c.network.pairOf(b.life.node.id, other.id)
	if p == nil || other.life.dead || c.network.cuts(p) || c.Now() < p.busCutUntil {
		return nil
	}
	return p
}

// Announce implements remote.Bus.
func (b *busPort) Announce() { b.life.node.clock.AfterFunc(beatEvery, b.hearBeats) }

func (b *busPort) hearBeats() {
	c := b.life.node.cluster
	for _, other := range c.nodes {
		if p := b.routeTo(other); p != nil && other.running() && p.stalled <= c.Now() {
			b.heardUntil[other.id] = c.Now() + beatLasts
		}
	}
	b.life.node.clock.AfterFunc(beatEvery, b.hearBeats)
}

// Heard implements remote.Bus.
func (b *busPort) Heard(id msg.NodeID) bool { return b.life.node.cluster.Now() < b.heardUntil[id] }

// Forget implements remote.Bus.
func (b *busPort) Forget(id msg.NodeID) { delete(b.heardUntil, id) }

// Subscribe implements remote.Bus.
func (b *busPort) Subscribe(subject string, f func(subject string, data []byte)) error {
	b.subscriptions = append(b.subscriptions, busSubscription{subject, f})
	return nil
}

// Publish implements remote.Bus.
func (b *busPort) Publish(subject string, data []byte) error {
	for _, other := range b.life.node.cluster.nodes {
		p := b.routeTo(other)
		if p == nil || b.life.dead {
			continue
		}
		for _, s := range other.bus.subscriptions {
			if prefix, wild := strings.CutSuffix(s.subject, "*"); subject == s.subject || wild && strings.HasPrefix(subject, prefix) {
				own := slices.Clone(data)
				b.carry(p, other.life, len(data), func() { s.receive(subject, own) })
			}
		}
	}
	return nil
}

func (b *busPort) carry(p *pair, to *life, bytes int, arrive func()) {
	c := to.node.cluster
	now := c.Now()
	at := now + p.oneWay(now) + time.Duration(b.random.ExpFloat64()*float64(time.Millisecond))
	late := now < p.busLateUntil
	if late {
		at += p.busLateBy
	}
	if late && at > p.busLateUntil || bytes > mtu && now < p.dropsLargeUntil {
		return
	}
	at = max(at, p.stalled, b.arrives[to.node.id])
	b.arrives[to.node.id] = at
	c.clock.AfterFunc(at-now, func() { to.do(arrive) })
}
