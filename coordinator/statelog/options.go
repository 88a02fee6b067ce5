package statelog

import (
	"time"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// Options configures a coordinator.
type Options struct {
	Names
	Node msg.NodeID
	// ID is the partition of the topic. Directory finds its replica on this node.
	ID        msg.TopicPartition
	Directory msg.Directory
	// Image returns the cluster's image as this node knows it. It must be safe for concurrent use.
	Image func() *metadata.Image
	// Cores is called when the actor starts, with its partition and the time. From then on it receives notifications.
	Cores func(partition int32, started time.Time) Cores
	// Admit returns why the log can't take the changes of a request now, or nil. The core never sees a refused request:
	// after a refused append all state would have to be loaded again. Admit can be nil.
	Admit func(id msg.TopicPartition, q Request) error
	// Send sends a message of the core's effects, and posts what comes of it to results, on any goroutine. It must not
	// block. It can be nil if the core sends nothing.
	//
	// Results are never refused because the mailbox is full. A result for a core that was discarded is dropped.
	Send func(m msg.Message, results msg.Target)
}

// Names are what a topic and its coordinators are called. The examples are those of consumer groups.
type Names struct {
	// Topic is the topic that holds the state.
	Topic string
	// Actor returns the name of a partition's actor.
	Actor func(partition int32) string
	// Coordinator completes the advice "look up ...": "the group's coordinator".
	Coordinator string
	// States are what is coordinated: "groups".
	States string
	// Change is what an append contains: "what the group has agreed on".
	Change string
}

// Spec describes the coordinator of one partition. It serves requests while the partition's replica on this node leads,
// and is inactive otherwise.
func Spec(o Options) actors.Spec {
	return actors.Spec{
		Name:    o.Actor(o.ID.Partition),
		New:     func() actors.Actor { return &actor{Options: o, waitedEpoch: -1} },
		Standby: func(failure error) actors.Actor { return &standby{o, failure} },
	}
}
