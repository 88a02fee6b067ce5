package brokersim

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
)

// replicationFaults affect replicas and their messages while their nodes keep responding to pings.
var replicationFaults = []faultKind{
	dropFault("drop-raft", peerlink.Raft),
	dropFault("drop-entries", peerlink.RaftEntries),
	dropFault("drop-notices", peerlink.Notices),
	{"late-news", 1, (*Cluster).delayLinkNews, nil},
	{"reopen", 1, (*Cluster).restartReplicas, nil},
	{"stick", 1, (*Cluster).stickOneActor, nil},
	{"transfer", 1, (*Cluster).transferLeaders, nil},
}

// dropped is a kind of frame in one direction.
type dropped struct {
	way
	kind peerlink.Kind
}

// dropFault loses the frames of one kind from node A to node B.
func dropFault(name string, k peerlink.Kind) faultKind {
	return faultKind{name, 2, func(c *Cluster, f Fault) {
		c.logFault("%s from node %d to node %d for %v", name, f.A, f.B, f.For)
		c.network.dropsUntil[dropped{way{msg.NodeID(f.A), msg.NodeID(f.B)}, k}] = c.Now() + f.For
	}, nil}
}

// drops reports whether a link loses any kind of frame.
func (n *network) drops(p *pair) bool {
	for d, until := range n.dropsUntil {
		if of, _ := n.pairOf(d.from, d.to); of == p && n.cluster.Now() < until {
			return true
		}
	}
	return false
}

func (c *Cluster) delayLinkNews(f Fault) {
	c.logFault("node %d: idle partitions get no news of links for %v", f.A, f.For)
	n := c.node(f.A)
	n.life.do(func() { n.inside.Host().DelayLinkNews(f.For) })
}

// eachReplica calls do for a running node's replicas of the watched topics, except for the cluster's metadata.
func (c *Cluster) eachReplica(n *node, do func(msg.TopicPartition, msg.Partition)) {
	for _, t := range c.topics {
		for _, id := range t.partitions {
			if p, here := n.partition(id); here && t != metadataLog && n.running() {
				do(id, p)
			}
		}
	}
}

// restartReplicas has the actors of a node's replicas fail, also those without traffic. Their logs can't be opened until the fault ends.
func (c *Cluster) restartReplicas(f Fault) {
	c.logFault("node %d: replicas fail, and can't be opened for %v", f.A, f.For)
	n := c.node(f.A)
	n.disk.opensFrom = c.Now() + max(f.For, time.Millisecond)
	c.eachReplica(n, func(id msg.TopicPartition, _ msg.Partition) { n.inside.Host().ReopenLog(id) })
}

// stickOneActor blocks the next actor that writes to a node's disk. Other writes and all syncs continue.
func (c *Cluster) stickOneActor(f Fault) {
	if d := c.node(f.A).disk; !d.frozen() {
		c.logFault("node %d: one write blocks for %v", f.A, f.For)
		d.onlyOne = true
		d.blockWrites(f.For)
	}
}

func (c *Cluster) transferLeaders(f Fault) {
	c.logFault("node %d: its leaders begin transfers", f.A)
	c.eachReplica(c.node(f.A), func(_ msg.TopicPartition, p msg.Partition) {
		q := &msg.Transfer{To: msg.NoNode}
		q.Slot().Done = func(error) {}
		_ = p.Post(q) // a stopped replica does not lead
	})
}
