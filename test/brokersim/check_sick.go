package brokersim

import (
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// oneSick checks that one sick node is no worse than that node switched off. While all others run undisturbed, they soon know its
// sickness, lead all partitions with three replicas, and acknowledge their records. Its clock deletes none of these.
type oneSick struct {
	cluster *Cluster
	// life is the process that has been the only sick one, with this cause, since then.
	life  *life
	cause msg.Sickness
	since time.Duration
	// oldest has the oldest batch that each producer waits for.
	oldest map[*producer]awaited
}

type awaited struct {
	batch *batch
	since time.Duration
}

// The time that a sick node may hold up its partitions.
const (
	sickWithin = 3 * time.Second
	slowWithin = 10 * time.Second
)

// sickness returns what is wrong with a node beyond doubt.
func (n *node) sickness() (s msg.Sickness) {
	if n.jumped.Abs() == wrongBy {
		s |= msg.WrongClock
	}
	if n.disk.full {
		s |= msg.FullDisk
	}
	if n.disk.hangs || n.disk.frozen() && !n.disk.onlyOne || n.disk.slow >= 2*time.Second {
		s |= msg.SlowDisk
	}
	return s
}

// look checks now, and then at regular intervals.
func (k *oneSick) look() {
	c := k.cluster
	c.clock.AfterFunc(lookEvery, k.look)
	at := slices.IndexFunc(c.nodes, func(n *node) bool { return n.sickness() != 0 })
	if at < 0 || len(c.nodes) < 3 || c.clients.held || !k.isOnlyFault(c.nodes[at]) {
		k.life = nil
		return
	}
	n := c.nodes[at]
	if k.life != n.life || k.cause != n.sickness() {
		k.life, k.cause, k.since, k.oldest = n.life, n.sickness(), c.Now(), map[*producer]awaited{}
	}
	within := sickWithin
	if k.cause&msg.SlowDisk != 0 {
		within = slowWithin
	}
	within += 10 * (c.knobs.roundTrip + 2*c.knobs.stepDelay)
	if k.since < c.burstsUntil {
		within = max(within, progressWithin)
	}
	for _, p := range c.clients.all {
		if replicas := c.placed(p.to); len(replicas) >= 3 && slices.Contains(replicas, n) && !c.clients.quiet {
			k.lookAtProducer(p, n, within)
		}
	}
}

// isOnlyFault reports whether all other nodes, and all links, have long been undisturbed.
func (k *oneSick) isOnlyFault(sick *node) bool {
	c, well := k.cluster, &k.cluster.checks.available
	for i, n := range c.nodes {
		disturbed := c.Now()-well.nodes[n].since <= ledWithin || n.jumped != 0 || !n.inside.Monitor().Fit(n.id)
		if n != sick && disturbed || slices.ContainsFunc(c.nodes[:i], func(other *node) bool { return !well.reach(n, other) }) {
			return false
		}
	}
	return !sick.disk.failing
}

func (k *oneSick) lookAtProducer(p *producer, sick *node, within time.Duration) {
	c := k.cluster
	expires := slices.ContainsFunc(c.histories, func(h history) bool { return h.id == p.to && h.expires })
	for _, n := range c.placed(p.to) {
		replica, here := n.partition(p.to)
		if !here || replica.View().State().Err != nil {
			return
		}
		if start := replica.View().State().LogStart; start > 0 && !expires && k.cause == msg.WrongClock {
			c.violated("sick", "node %d has a wrong clock, and partition %s has lost its records before %d", sick.id, p.to, start)
		}
	}
	if len(p.waiting) > 0 {
		if old := k.oldest[p]; old.batch != p.waiting[0] {
			k.oldest[p] = awaited{p.waiting[0], c.Now()}
		} else if waits := c.Now() - old.since; waits > within {
			c.violated("sick", "producer %d has waited for %v, and only node %d is sick (%v)", p.id, waits, sick.id, k.cause)
		}
	}
	// With write.caching the disk may have nothing to sync.
	if c.Now()-k.since > within && (k.cause&msg.SlowDisk == 0 || !c.knobs.caching) {
		k.lookAtNode(sick)
	}
}

// lookAtNode checks a node that has had the time to notice its sickness.
func (k *oneSick) lookAtNode(sick *node) {
	c, lasted := k.cluster, k.cluster.Now()-k.since
	for _, n := range c.nodes {
		if got, _ := n.inside.Monitor().Sickness(sick.id); got == 0 {
			c.violated("sick", "node %d takes node %d for healthy, after %v of %v", n.id, sick.id, lasted, k.cause)
		}
	}
	for _, t := range c.topics {
		for _, id := range t.partitions {
			if c.serving(id) == sick && (t == metadataLog || len(c.placed(id)) >= 3) {
				c.violated("sick", "node %d leads partition %d of %s, after %v of %v", sick.id, id.Partition, t.name, lasted, k.cause)
			}
		}
	}
}
