package planner

import (
	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// Cluster is what a plan is made from. Make does not change it.
type Cluster struct {
	// Nodes includes the node of every replica.
	Nodes  []Node
	Topics []Topic
	// Loads may lack partitions, which then count as empty and idle.
	Loads map[msg.TopicPartition]Load
	// Left has the nodes that partitions have left lately. Balancing does not take them back there.
	Left map[msg.TopicPartition][]msg.NodeID
	// MaxMoves limits the partitions that are copied at a time, including those that are moving already. An exchange may exceed it by one.
	// A repair counts only the copies that are at least as urgent, and a node that is short of space can always give one replica away.
	MaxMoves int
	// Paused leaves out everything but repairs.
	Paused bool
	// Thorough also evens out small differences in the numbers of replicas and leaders.
	Thorough bool
}

// Node is a node with what the metadata does not say about it.
type Node struct {
	*metadata.Node
	// Away means that the node has been down for longer than a restart takes, Dead that its replicas are to be re-created elsewhere.
	Away, Dead bool
	// Stopping means that the node has begun a clean stop, and is about to be fenced.
	Stopping bool
	// Unreported means that the node should have reported its load and has not. It takes no part in balancing.
	Unreported bool
	// Disk is zero if it is unknown. Then everything fits.
	Disk msg.DiskSpace
	// NoRoomFor is that of its report.
	NoRoomFor []msg.TopicPartition
}

// Topic is a topic with its configs.
type Topic struct {
	*metadata.Topic
	// Factor is the number of replicas that its partitions grow to, or 0.
	Factor      int
	LeaderRacks configs.Racks
}

// Load is the size of one replica of a partition, and the bytes per second that clients produce to it and consume from it.
type Load struct {
	Size, In, Out float64
	// Uploaded is the part of Size that is in object storage. A new replica does not copy it, but needs room to grow as large.
	Uploaded float64
}

// copied returns the bytes that a new replica fetches.
func (l Load) copied() float64 { return l.Size - l.Uploaded }

// Plan is the result of Make. Its moves can run in any order and at the same time: none needs the space that another one frees.
type Plan struct {
	// Moves has at most one move for each partition, the most urgent first.
	Moves []Move
	// Waits has the first few obstacles of each node, and Waiting counts all.
	Waits   []msg.Obstacle
	Waiting int
	// Running counts the partitions that are being copied once the moves have started, without those that wait.
	Running int
	// Thorough is the value for the next plan. Balancing that has begun is thorough until it ends.
	Thorough bool
}

// Move is a change of a partition's replicas or of their order. A node of To whose replica was lost gets a new one.
type Move struct {
	msg.PlannedMove
	// Optional means that the move only evens out the load.
	Optional bool
}

// Make returns the plan for a cluster. The same input gives the same plan.
func Make(c Cluster) Plan {
	m := newModel(c)
	m.replaceReplicas(degraded)
	m.replaceReplicas(required)
	m.addReplicas()
	m.removeReplicas()
	if !c.Paused {
		m.spreadOverRacks()
		m.freeSpace()
		m.balance()
	}
	return m.finish()
}
