package brokersim

import "github.com/troupe/troupe/actors/msg"

// Leader returns the node that leads a partition and may answer for it now, or 0 if there is none.
func (c *Cluster) Leader(topic string, partition int) int {
	for _, n := range c.nodes {
		if s := c.state(n, topic, partition); s != nil && n.running() && serves(n, s) {
			return int(n.id)
		}
	}
	return 0
}

// LeaderEpoch returns the leader epoch of a partition, or -1 if it has no Leader. Every attempt to elect one begins a new epoch.
func (c *Cluster) LeaderEpoch(topic string, partition int) int {
	leader := c.Leader(topic, partition)
	if leader == 0 {
		return -1
	}
	return int(c.state(c.node(leader), topic, partition).Epoch)
}

// LogEnd returns the offset after the last record of a node's replica, or -1 if it has no replica.
func (c *Cluster) LogEnd(id int, topic string, partition int) int64 {
	if s := c.state(c.node(id), topic, partition); s != nil {
		return s.LogEnd
	}
	return -1
}

// state returns the state that a node's replica has published last, or nil if it has none.
func (c *Cluster) state(n *node, topic string, partition int) *msg.State {
	for _, t := range c.topics {
		if t.name != topic || partition >= len(t.partitions) {
			continue
		}
		if p, here := n.partition(t.partitions[partition]); here {
			return p.View().State()
		}
	}
	return nil
}
