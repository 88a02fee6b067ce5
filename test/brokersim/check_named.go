package brokersim

import (
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
)

// named checks that a broken link hides no leader. While all nodes run undisturbed and each pair is connected, if need
// be through a third node, every node's metadata names the leader of each partition that is served.
type named struct {
	cluster *Cluster
	// missing holds since when a node has not named the leader of a partition.
	missing map[replicaOf]time.Duration
}

// namedWithin limits how long a node may take to name a leader. A silent link is closed after a second. A newly elected
// controller may fence nodes until it hears from them, if it has not for a session of six seconds.
const namedWithin = 8 * time.Second

// look checks all partitions now, and then at regular intervals.
func (k *named) look() {
	c := k.cluster
	c.clock.AfterFunc(lookEvery, k.look)
	inTouch := k.inTouch() && !k.dropsMetadata()
	for _, t := range c.topics {
		for _, id := range t.partitions {
			leader := c.serving(id)
			for _, n := range c.nodes {
				at := replicaOf{n.id, id}
				if !inTouch || leader == nil || k.names(n, id, leader.id) {
					k.missing[at] = c.Now()
				} else if since := c.Now() - k.missing[at]; since > namedWithin {
					c.violated("named", "node %d has not reported for %v that node %d leads partition %s", n.id, since, leader.id, id)
				}
			}
		}
	}
}

// names reports whether a node's metadata names another node as the leader of a partition: it must know the leader, and
// consider that node alive.
func (k *named) names(n *node, id msg.TopicPartition, leader msg.NodeID) bool {
	known, _ := n.inside.Host().Leadership(id)
	return known.Leader == leader && n.inside.Image().Alive(leader)
}

// inTouch reports whether all nodes have long been undisturbed, and each pair is linked, or both are linked to a third
// node.
func (k *named) inTouch() bool {
	c, well := k.cluster, &k.cluster.checks.available
	for _, a := range c.nodes {
		if c.Now()-well.nodes[a].since <= ledWithin {
			return false
		}
		for _, b := range c.nodes {
			if a != b && !k.reach(a, b) {
				return false
			}
		}
	}
	return true
}

// dropsMetadata reports whether a link loses the entries of the metadata's leader. No third node relays a link that stays up.
func (k *named) dropsMetadata() bool {
	c := k.cluster
	leader := c.serving(msg.TopicPartition{Topic: msg.MetadataTopicID})
	return leader != nil && slices.ContainsFunc(c.nodes, func(n *node) bool {
		return c.Now() < c.network.dropsUntil[dropped{way{leader.id, n.id}, peerlink.RaftEntries}]
	})
}

func (k *named) reach(a, b *node) bool {
	well := &k.cluster.checks.available
	if well.reach(a, b) {
		return true
	}
	for _, via := range k.cluster.nodes {
		if via != a && via != b && well.reach(a, via) && well.reach(via, b) {
			return true
		}
	}
	return false
}

// serving returns the node that serves a partition as its leader, or nil.
func (c *Cluster) serving(id msg.TopicPartition) *node {
	for _, n := range c.nodes {
		if p, here := n.partition(id); here && n.running() && serves(n, p.View().State()) {
			return n
		}
	}
	return nil
}
