package brokersim

import (
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

const (
	// wrongBy is how wrong a sick clock is: more than all default retention times.
	wrongBy = 30 * 24 * time.Hour
	// clockTolerance is clock.max.offset.ms. It covers the knob skew, and driftLimit in both directions.
	clockTolerance = 5 * time.Minute
)

// sickFaults are further kinds that make a node sick, besides full, slow and hang.
var sickFaults = []faultKind{
	{"clock-ahead", 1, func(c *Cluster, f Fault) { c.setClock(f.A, wrongBy) }, func(c *Cluster, f Fault) { c.setClock(f.A, 0) }},
	{"clock-behind", 1, func(c *Cluster, f Fault) { c.setClock(f.A, -wrongBy) }, func(c *Cluster, f Fault) { c.setClock(f.A, 0) }},
	{"freeze", 1, func(c *Cluster, f Fault) { c.freezeDisk(f.A, f.For) }, nil},
}

// setClock also has retention come at the worst moment, before the node can compare its clock.
func (c *Cluster) setClock(id int, ahead time.Duration) {
	n := c.node(id)
	c.JumpClock(id, ahead-n.jumped)
	n.retain()
}

// retain has all of the node's partitions apply retention.
func (n *node) retain() {
	n.life.do(func() {
		for _, id := range n.inside.Host().All() {
			if p, here := n.partition(id); here {
				_ = p.Post(&msg.Retain{}) // a stopped partition deletes nothing
			}
		}
	})
}

// synchronizeClocks gives all clocks the median of their jumps.
func (c *Cluster) synchronizeClocks() {
	var jumps []time.Duration
	for _, n := range c.nodes {
		jumps = append(jumps, n.jumped)
	}
	slices.Sort(jumps)
	for _, n := range c.nodes {
		n.jumped = jumps[len(jumps)/2]
	}
}

// freezer is the state of a frozen disk. Its syncs end only when it thaws, and an actor that writes to it is stuck until then.
type freezer struct {
	thawsAt time.Duration
	// onlyOne lets all writes pass but the first.
	onlyOne bool
	// stuck are the steps that wait in a write.
	stuck []*coroutine
}

func (c *Cluster) freezeDisk(id int, during time.Duration) {
	c.logFault("node %d: the disk freezes for %v", id, during)
	d := c.node(id).disk
	d.blockWrites(during)
	d.free, d.onlyOne = max(d.free, d.thawsAt), false
}

func (d *disk) blockWrites(during time.Duration) {
	c := d.cluster
	d.thawsAt = max(d.thawsAt, c.Now()+during)
	d.blockedUntil = d.thawsAt
	c.clock.AfterFunc(during, func() {
		if !d.frozen() {
			d.life.do(func() { d.life.step(d.thaw) })
		}
	})
}

func (d *disk) frozen() bool { return d.cluster.Now() < d.thawsAt }

func (d *disk) awaitThaw() {
	if s := &d.cluster.coroutines; s.current != nil && d.frozen() && (!d.onlyOne || len(d.stuck) == 0) {
		d.stuck = append(d.stuck, s.current)
		s.suspend()
	}
}

// thaw completes the steps that are stuck. That is also the only way to end them before their process does.
func (d *disk) thaw() {
	stuck := d.stuck
	d.freezer = freezer{}
	for _, step := range stuck {
		d.cluster.coroutines.resume(step)
	}
}

// watched shows the node's monitor a sync that takes that long, which it returns. No check could notice a short one.
func (d *disk) watched(takes time.Duration) time.Duration {
	if n := d.life.node; takes > msg.Tick && n.disk == d && n.inside != nil {
		monitor := n.inside.Monitor()
		generation := monitor.Begin()
		d.cluster.clock.AfterFunc(takes, func() { monitor.End(generation) })
	}
	return takes
}
