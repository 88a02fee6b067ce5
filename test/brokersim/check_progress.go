package brokersim

import (
	"slices"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// progress checks that one node or link that stays broken stops no partition that has a healthy majority and its minimum ISR without
// it: each write is acknowledged within progressWithin.
type progress struct {
	cluster *Cluster
	fault   Fault
}

const (
	// progressWithin is the 10 s in which a leader has to give way, and time for an election and a client's request that times out.
	progressWithin = 15 * time.Second
	// probeEvery is the longest pause before a write. So some partitions meet the fault while they are in use, and others idle.
	probeEvery   = 12 * time.Second
	probeAgain   = 250 * time.Millisecond
	streamProbes = 1 << 26
)

// checkProgress is called when a fault begins.
func (c *Cluster) checkProgress(f Fault) {
	if !c.knobs.liveness || f.A == 0 || f.For <= progressWithin {
		return
	}
	k, random := progress{c, f}, c.Stream(streamProbes)
	for _, t := range c.topics {
		for _, id := range t.partitions {
			c.script("probe", random, func(s *script) { k.write(s, t, id) }).background = true
		}
	}
}

// write probes a partition as long as the rest of the fault is long enough to show a stall.
func (k progress) write(s *script, t *topic, id msg.TopicPartition) {
	c, end := k.cluster, k.fault.At+k.fault.For
	for s.linger(probeEvery); !c.healed && c.Now()+progressWithin < end; s.linger(probeEvery) {
		for since := c.Now(); !s.probe(id); s.sleep(probeAgain) {
			if c.healed || c.Now() >= end {
				return
			}
			if !k.hasHealthyMajority(t, id) {
				since = c.Now()
			}
			if waited := c.Now() - max(since, k.aloneSince()); waited > progressWithin {
				c.violated("progress", "the only fault is %q, and for %v no write was acknowledged by %s", k.fault,
					waited.Round(time.Second), c.describe(id))
			}
		}
		c.sometimes(wroteBesideFault)
	}
}

// aloneSince returns when the nodes and links that the fault does not affect were last disturbed.
func (k progress) aloneSince() (since time.Duration) {
	c, well := k.cluster, &k.cluster.checks.available
	for _, n := range c.nodes {
		if k.fault.B == 0 && n == c.node(k.fault.A) {
			continue
		}
		if n.jumped != c.node(k.fault.A%len(c.nodes)+1).jumped {
			return c.Now() // the other nodes disagree on the time
		}
		since = max(since, well.nodes[n].since)
	}
	for _, p := range c.network.pairs {
		if !k.fault.affects(p) {
			since = max(since, well.links[p].since)
		}
	}
	return since
}

// hasHealthyMajority reports whether a partition can do without the fault's node, or without one end of its link. Nothing depends on
// the bus.
func (k progress) hasHealthyMajority(t *topic, id msg.TopicPartition) bool {
	c, f := k.cluster, k.fault
	voters := c.voters(id)
	doesWithout := func(broken int) bool {
		healthy := slices.DeleteFunc(slices.Clone(voters), func(n *node) bool { return int(n.id) == broken || !c.isIntact(n, id) })
		return len(healthy) > len(voters)/2 && len(healthy) >= min(t.minISR, len(voters))
	}
	return doesWithout(f.A) || f.B != 0 && doesWithout(f.B) || strings.HasPrefix(f.Kind, "bus-") && doesWithout(0)
}

// voters is like placed, and also knows the metadata log.
func (c *Cluster) voters(id msg.TopicPartition) (all []*node) {
	if id.Topic != msg.MetadataTopicID {
		return c.placed(id)
	}
	for _, q := range c.latestImage().Quorum() {
		if q.Voter {
			all = append(all, c.node(int(q.Node)))
		}
	}
	return all
}

// isIntact reports whether a node's replica is open, and has lost nothing that it has yet to get back.
func (c *Cluster) isIntact(n *node, id msg.TopicPartition) bool {
	p, here := n.partition(id)
	return here && p.View().State().Err == nil && n.disk.hasAgain(id.String()) && !c.lostMajority(id)
}
