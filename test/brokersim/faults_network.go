package brokersim

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
)

// networkFaults leave links half broken. Those with one node affect all of its links.
var networkFaults = []faultKind{
	faultOfLinks("lag", 1, lagLink),
	faultOfLinks("lag-link", 2, lagLink),
	faultOfLinks("drop-large", 2, dropLarge),
	faultOfLinks("drop-large-node", 1, dropLarge),
	faultOfLinks("bus-cut", 2, cutBus),
	faultOfLinks("bus-isolate", 1, cutBus),
	faultOfLinks("bus-late", 1, func(c *Cluster, p *pair, f Fault) { p.busLateUntil, p.busLateBy = c.Now()+f.For, f.For/2 }),
	faultOfLinks("no-dial", 1, func(c *Cluster, p *pair, f Fault) { p.noDialUntil = c.Now() + f.For }),
	faultOfLinks("flap-node", 1, func(c *Cluster, p *pair, f Fault) {
		c.flap(int(p.ends[0].node.id), int(p.ends[1].node.id), c.Now()+f.For)
	}),
}

// impairments are what networkFaults have done to a link.
type impairments struct {
	// lag is added to the round trip between lagFrom and lagUntil.
	lag, lagFrom, lagUntil time.Duration
	// dropsLargeUntil ends an MTU black hole.
	dropsLargeUntil time.Duration
	// noDialUntil is until when no new connection succeeds, as while name lookups fail or an address is outdated.
	noDialUntil time.Duration
	busCutUntil time.Duration
	// Until busLateUntil, messages on the bus take busLateBy longer. Then the route breaks, and loses those that are under way.
	busLateUntil, busLateBy time.Duration
}

func faultOfLinks(kind string, nodes int, impair func(*Cluster, *pair, Fault)) faultKind {
	return faultKind{kind, nodes, func(c *Cluster, f Fault) {
		c.logFault("%v", f)
		for _, p := range c.network.pairs {
			if f.affects(p) {
				impair(c, p, f)
			}
		}
	}, nil}
}

// affects reports whether a link is the fault's own, or one of its only node.
func (f Fault) affects(p *pair) bool {
	joins := func(id int) bool { return p.ends[0].node.id == msg.NodeID(id) || p.ends[1].node.id == msg.NodeID(id) }
	return joins(f.A) && (f.B == 0 || joins(f.B))
}

// lagLink makes the round trip longer than a lease, and too short to break the link. The fault's milliseconds determine it.
func lagLink(c *Cluster, p *pair, f Fault) {
	p.lag, p.lagFrom, p.lagUntil = time.Second+f.For%(500*time.Millisecond), c.Now(), c.Now()+f.For
}

func dropLarge(c *Cluster, p *pair, f Fault) { p.dropsLargeUntil = c.Now() + f.For }
func cutBus(c *Cluster, p *pair, f Fault)    { p.busCutUntil = c.Now() + f.For }

// oneWay returns how long a frame travels at least.
func (p *pair) oneWay(now time.Duration) time.Duration {
	if now < p.lagUntil {
		return (p.roundTrip + p.lag) / 2
	}
	return p.roundTrip / 2
}

// measuredTrip returns the round trip that a link reports, which is the shortest of its last 32 pings.
func (p *pair) measuredTrip(now time.Duration) time.Duration {
	if now < p.lagUntil && now > p.lagFrom+p.lag+32*pingEvery {
		return p.roundTrip + p.lag
	}
	return p.roundTrip
}

// impaired reports whether a link that is up delays or drops frames.
func (p *pair) impaired(now time.Duration) bool { return now < max(p.lagUntil, p.dropsLargeUntil) }

// mtu is the size of the largest frame that passes an MTU black hole.
const mtu = 1400

// clog loses a frame as TCP does: nothing behind it in its lane arrives either, until the receiver closes the silent link.
func (n *network) clog(p *pair, side int, lane peerlink.Lane) {
	p.ends[side].clogged[lane] = true
	session := p.ends[side].session
	n.after(deadAfter, func() {
		if p.ends[1-side].session == session {
			n.down(p, 1-side, false)
		}
	})
}
