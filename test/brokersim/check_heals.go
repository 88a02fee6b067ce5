package brokersim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// healsWithin is how long the cluster may take to recover after the last fault. That covers elections, restarts of
// actors with backoffs of up to 30 s, and the batches that producers still have to send.
const healsWithin = 60 * time.Second

// backlogTrips are the round trips that clients get in addition, to process their backlog between distant nodes.
const backlogTrips = 1000

// heals checks that the cluster recovers once the faults end: every partition has a leader, its replicas are equal,
// replicas on lost disks are replaced, and every producer's batches are acknowledged.
func (c *Cluster) heals() {
	within := healsWithin + backlogTrips*c.knobs.roundTrip
	late := c.Now() + within
	for c.broken == nil {
		sick := c.sick()
		if sick == "" {
			return
		}
		if c.Now() >= late {
			c.violated("heals", "%v after the last fault:%s", within, sick)
			return
		}
		c.Run(100 * time.Millisecond)
	}
}

// sick describes what has not recovered yet, "" if everything has.
func (c *Cluster) sick() string {
	var all strings.Builder
	for _, t := range c.topics {
		for _, id := range t.partitions {
			if !c.lostMajority(id) {
				c.sickPartition(id, &all)
			}
		}
	}
	for _, n := range c.nodes {
		c.sickImage(n, &all)
	}
	for _, g := range c.groups {
		g.sick(&all)
	}
	if c.txns != nil {
		c.txns.sick(&all)
	}
	for _, p := range c.clients.all {
		if n := len(p.waiting); n > 0 && !c.lostMajority(p.to) {
			fmt.Fprintf(&all, "\nproducer %d waits for %d batches, from sequence %d on", p.id, n, p.waiting[0].sequence)
		}
	}
	return all.String()
}

// sickImage lists the partitions that still have a replica on a lost disk, according to a node's image.
func (c *Cluster) sickImage(n *node, to *strings.Builder) {
	for _, t := range n.inside.Image().Topics() {
		for p := range t.Partitions {
			id := msg.TopicPartition{Topic: t.ID, Partition: int32(p)}
			if slices.ContainsFunc(t.Partitions[p].Replicas, c.isLost) && !c.lostMajority(id) {
				fmt.Fprintf(to, "\nnode %d: partition %d of %s has a replica on a disk that is lost", n.id, p, t.Name)
			}
		}
	}
}

func (c *Cluster) sickPartition(id msg.TopicPartition, to *strings.Builder) {
	led, end := false, c.checks.committed.log(id).next
	if !c.watched[id] {
		end = c.endOf(id)
	}
	for _, n := range c.nodes {
		p, here := n.partition(id)
		if !here {
			continue
		}
		s := p.View().State()
		led = led || serves(n, s)
		if s.Err != nil || s.HighWatermark != end || s.LogEnd != end || s.LastStable != end {
			fmt.Fprintf(to,
				"\nnode %d: partition %s: role %d, leader %d, epoch %d, last stable offset %d, high watermark %d, log end %d of %d, "+
					"%v", n.id, id, s.Role, s.Leader, s.Epoch, s.LastStable, s.HighWatermark, s.LogEnd, end, s.Err)
		}
	}
	if !led {
		fmt.Fprintf(to, "\nnobody leads partition %s", id)
	}
}
