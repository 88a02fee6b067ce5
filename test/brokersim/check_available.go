package brokersim

import (
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// available checks that a fault costs a partition its leader only if it affects the partition's replicas: while a
// majority of them run undisturbed and reach each other, one of them soon leads.
type available struct {
	cluster *Cluster
	// nodes and links hold since when each of them has been undisturbed.
	nodes map[*node]undisturbed
	links map[*pair]undisturbed
	// away holds since when a partition has had no leader although its replicas could elect one.
	away map[msg.TopicPartition]time.Duration
}

type undisturbed struct {
	since   time.Duration
	life    *life  // of a node
	session uint64 // of a link
}

const (
	lookEvery = 500 * time.Millisecond
	// ledWithin limits how long a partition may have no leader. That covers some elections with split votes, and the
	// interval after which a controller checks partitions without a leader.
	ledWithin = 15 * time.Second
)

// look checks all partitions now, and then at regular intervals.
func (k *available) look() {
	c := k.cluster
	c.clock.AfterFunc(lookEvery, k.look)
	for _, n := range c.nodes {
		d := n.disk
		if k.nodes[n].life != n.life || !n.running() || d.slow > 0 || d.full || d.failing || d.treacherous || d.broken || d.hangs ||
			d.frozen() || d.readOnly || c.Now() < d.opensFrom {
			k.nodes[n] = undisturbed{since: c.Now(), life: n.life}
		}
	}
	for _, p := range c.network.pairs {
		up := p.ends[0].up && p.ends[1].up && c.network.open(p) && p.stalled <= c.Now() && c.network.loss == 0 && !c.network.heavy
		if k.links[p].session != p.session || !up || c.network.drops(p) || p.impaired(c.Now()) {
			k.links[p] = undisturbed{since: c.Now(), session: p.session}
		}
	}
	for _, t := range c.topics {
		for _, id := range t.partitions {
			k.lookAt(id)
		}
	}
}

func (k *available) lookAt(id msg.TopicPartition) {
	c := k.cluster
	if !k.could(id) || c.lostMajority(id) {
		k.away[id] = c.Now()
		return
	}
	if away := c.Now() - k.away[id]; away > ledWithin {
		c.violated("available", "nobody has led partition %s for %v, though a majority of its replicas run undisturbed", id, away)
	}
}

// could reports whether a partition has no leader although its replicas could elect one.
func (k *available) could(id msg.TopicPartition) bool {
	c := k.cluster
	voters := c.placed(id)
	var well []*node
	for _, n := range voters {
		p, here := n.partition(id)
		if !here || p.View().State().Err != nil {
			continue
		}
		if serves(n, p.View().State()) && n.running() {
			return false
		}
		if c.Now()-k.nodes[n].since > ledWithin && !slices.ContainsFunc(well, func(other *node) bool { return !k.reach(n, other) }) {
			well = append(well, n)
		}
	}
	return len(well) > len(voters)/2
}

// reach reports whether two nodes have been connected for long.
func (k *available) reach(a, b *node) bool {
	p, _ := k.cluster.network.pairOf(a.id, b.id)
	return k.cluster.Now()-k.links[p].since > ledWithin
}

// placed returns the nodes that hold a partition's replicas. It returns nil while replicas move, or if the placement is
// unknown.
func (c *Cluster) placed(id msg.TopicPartition) (all []*node) {
	if p := c.assignment(id); !p.Moving() {
		for _, r := range p.Replicas {
			all = append(all, c.node(int(r.Node)))
		}
	}
	return all
}

// assignment returns a partition of the latest image. It has no replicas if it is unknown.
func (c *Cluster) assignment(id msg.TopicPartition) *metadata.Partition {
	t, there := c.latestImage().TopicByID(id.Topic)
	if !there || int(id.Partition) >= len(t.Partitions) {
		return &metadata.Partition{}
	}
	return &t.Partitions[id.Partition]
}

func (c *Cluster) latestImage() *metadata.Image {
	latest := c.nodes[0].inside.Image()
	for _, n := range c.nodes {
		if i := n.inside.Image(); i.Offset() > latest.Offset() {
			latest = i
		}
	}
	return latest
}
