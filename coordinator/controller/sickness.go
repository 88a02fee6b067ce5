package controller

import (
	"time"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// Health is the part of nodehealth.Monitor that the controller uses.
type Health interface {
	Sickness(node msg.NodeID) (sick msg.Sickness, known bool)
	Stopping(node msg.NodeID) bool
	TrustsClock() bool
}

// isStopping reports whether a node has begun a clean stop. The metadata has that only once the node is fenced, which may be seconds later.
func (c *core) isStopping(node msg.NodeID) bool { return c.health != nil && c.health.Stopping(node) }

// recordSickness writes what a node reports of its health, if that is news. A silent node keeps its last report.
func (c *core) recordSickness(r *round, n *metadata.Node) {
	if c.health == nil || r.image().Level() < metadata.ServingLevel {
		return
	}
	if sick, known := c.health.Sickness(n.ID); known && sick != n.Sick {
		r.must(metadata.NodeSick{Node: n.ID, Sick: sick})
	}
}

// isSickFor reports whether a node is too sick to lead a partition.
func isSickFor(image *metadata.Image, n *metadata.Node, tp msg.TopicPartition) bool {
	if n.Sick == 0 {
		return false
	}
	t, ok := image.TopicByID(tp.Topic)
	return n.Sick.For(ok && configs.Tiered(image.Overrides(msg.TopicResource, t.Name))) != 0
}

// imageIsStuck reports whether its disk or network has kept this node from applying committed metadata for some time. It then lets its
// lease expire, so that clients ask other nodes: it would tell them that new topics don't exist.
func (a *actor) imageIsStuck(now time.Time, atLeast time.Duration) bool {
	r := a.member.unapplied
	if a.Health == nil || r == nil || now.Sub(r.sent) < atLeast {
		return false
	}
	sick, _ := a.Health.Sickness(a.Node.ID)
	return sick&(msg.SlowDisk|msg.BrokenNetwork) != 0
}
