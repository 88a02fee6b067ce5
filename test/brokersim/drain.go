package brokersim

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
)

var drainFaults = []faultKind{{"drain", 1, (*Cluster).beginDrain, (*Cluster).endDrain}}

func (c *Cluster) beginDrain(f Fault) {
	c.logFault("%v", f)
	c.changeNode(f.A, msg.DrainNode, c.Now()+f.For)
}

// endDrain puts the node back into service.
func (c *Cluster) endDrain(f Fault) {
	if f.For > progressWithin && len(c.suffered) == 1 {
		c.checkDrained(f)
	}
	c.changeNode(f.A, msg.UndrainNode, never)
}

// checkDrained checks that the node leads no partition that has another replica. That takes time, and other faults may prevent it.
func (c *Cluster) checkDrained(f Fault) {
	for _, t := range c.topics {
		for _, id := range t.partitions {
			n := c.leaderOf(id)
			if n == nil || int(n.id) != f.A {
				continue
			}
			if p, _ := n.partition(id); len(p.View().State().Replicas) > 1 {
				c.violated("drain", "node %d still leads partition %d of %s after a drain of %v", f.A, id.Partition, t.name, f.For)
			}
		}
	}
}

// changeNode repeats its request until a controller has accepted it, or until the given time.
func (c *Cluster) changeNode(id int, change msg.NodeChange, until time.Duration) {
	c.ask(&msg.ChangeNode{Node: msg.NodeID(id), Change: change}, func(err error) {
		if err != nil && c.Now()+msg.Tick < until {
			c.clock.AfterFunc(msg.Tick, func() { c.changeNode(id, change, until) })
		}
	})
}
