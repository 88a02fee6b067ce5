package metadata

import "github.com/troupe/troupe/actors/msg"

// Node is a registered node: its registration, and its state in the cluster. It is immutable once it is in an image.
type Node struct {
	msg.Registration
	// Fenced is set if the node's lease has expired or the node has stopped. A fenced node gets no replicas and isn't
	// announced to clients.
	Fenced bool
	// Draining is set if the node must not lead any partition, Leaving if it must give up its replicas and then be
	// removed.
	Draining, Leaving bool
	// Abandoned is set if a forced recovery of the metadata has continued without the node, until it registers again.
	Abandoned bool
	// Sick is what the node last reported of its health. A sick node gets no leaders, and replicas only if no other node can.
	Sick msg.Sickness
}

// WrittenOff reports whether the node is down, and an operator has said that the cluster must not wait for it.
func (n *Node) WrittenOff() bool { return n.Fenced && (n.Leaving || n.Abandoned) }

// Stays reports whether the cluster can count on the node in the long run.
func (n *Node) Stays() bool { return !n.Leaving && !n.WrittenOff() }

// NodeAbandoned sets Abandoned.
type NodeAbandoned struct {
	Node msg.NodeID `json:"node"`
}

func (r NodeAbandoned) apply(d *Draft) error {
	return d.changeNode(r.Node, "abandoned", func(n *Node) { n.Abandoned = true })
}

// NodeSick sets Sick. It is written when a node reports a change of its health.
type NodeSick struct {
	Node msg.NodeID   `json:"node"`
	Sick msg.Sickness `json:"sick"`
}

func (r NodeSick) apply(d *Draft) error {
	return d.changeNode(r.Node, "reported sick", func(n *Node) { n.Sick = r.Sick })
}

// Endpoint is the address at which clients reach a listener.
type Endpoint = msg.Endpoint

// Quorum is a member of the metadata log's group.
type Quorum struct {
	Node msg.NodeID `json:"node"`
	// Directory is the id of the data directory that holds the replica.
	Directory string `json:"directory"`
	RaftID    uint64 `json:"raftId"`
	// Voter is set if the member votes. The others are learners.
	Voter bool `json:"voter,omitempty"`
}
