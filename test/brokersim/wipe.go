package brokersim

import (
	"fmt"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// directory returns the id of a node's data directory. wiped is the number of directories that the node had before.
func directory(of msg.NodeID, wiped int) string { return fmt.Sprintf("directory %d.%d", of, wiped) }

// Wipe ends a node's process and replaces its disk by an empty one. The node returns with new replicas of everything.
func (c *Cluster) Wipe(id int) {
	c.PowerLoss(id)
	c.trace.line(c.Now(), "node %d: the disk is lost, and an empty one in its place", id)
	c.sometimes(diskLost)
	c.node(id).disk.wipe(c.node(id).id)
}

// wipe empties the disk. Its process must have ended.
func (d *disk) wipe(of msg.NodeID) {
	d.wiped++
	d.directory, d.raftID = directory(of, d.wiped), 0
	d.logs, d.had = map[string]*memLog{}, nil
	clear(d.promised)
	if d.ledger != nil {
		d.ledger.remove()
		d.ledger = nil
	}
}

// asksAgain is the interval at which a node with an empty disk asks to join the cluster.
const asksAgain = 500 * time.Millisecond

// join asks to join the cluster until the node is admitted, and then starts it. A node whose directory belongs to no
// cluster does the same (cmd/node/joining.go). The request is postponed while the node with the lost disk is still
// considered alive.
func (n *node) join() {
	if n.joining {
		return
	}
	n.joining = true
	n.cluster.trace.line(n.cluster.Now(), "node %d: asks for a place in the cluster", n.id)
	n.askForPlace()
}

func (n *node) askForPlace() {
	c, d := n.cluster, n.disk
	if c.broken != nil || d.raftID != 0 {
		return
	}
	q := &msg.JoinCluster{Node: n.id, Directory: d.directory}
	c.ask(q, func(err error) {
		if err == nil {
			c.clients.in(c.clients.travel(), func() { n.joined(q) })
		}
	})
	c.clients.in(asksAgain, n.askForPlace)
}

// joined starts the node as the member that the cluster has admitted.
func (n *node) joined(q *msg.JoinCluster) {
	if n.disk.raftID != 0 || q.Directory != n.disk.directory {
		return // an earlier answer came first
	}
	n.disk.raftID, n.joining = q.RaftID, false
	n.cluster.trace.line(n.cluster.Now(), "node %d: started, with replica %d of the metadata log", n.id, q.RaftID)
	n.start()
}
