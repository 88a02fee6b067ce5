package broker

import (
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// Leadership returns the leader of a partition, or NoNode if none is known. That is a hint: whether this node may respond for a
// partition is decided by msg.State.ServesAsLeader alone.
//
// It names this node only while it has the lease, so that clients are not redirected in a circle, or while leadership is moving: clients
// then wait here until the new leader is known. A leader with a corrupt log is named, so that clients get its error.
func (b *Broker) Leadership(tp msg.TopicPartition) msg.Leadership {
	l, known := b.o.Directory.Leadership(tp)
	if !known {
		return msg.Leadership{Leader: msg.NoNode, Epoch: -1}
	}
	if l.Leader != b.o.Node {
		return l
	}
	if p, hosted := b.o.Directory.Partition(tp); hosted {
		if s := p.View().State(); s.Leads(b.o.Node) && !s.Expired(b.o.Clock.Now()) || s.LeadershipMoves() {
			return l
		}
	}
	l.Leader = msg.NoNode
	return l
}

// WithoutLeader returns what to report of a partition whose leader is gone. Nobody maintains its ISR any more, so the nodes that can't be
// reached are removed here.
func (b *Broker) WithoutLeader(last msg.Leadership) msg.Leadership {
	return msg.Leadership{Leader: msg.NoNode, Epoch: last.Epoch, InSync: slices.DeleteFunc(slices.Clone(last.InSync), b.isUnreachable)}
}

func (b *Broker) isUnreachable(node msg.NodeID) bool {
	return node != b.o.Node && b.o.Reaches != nil && !b.o.Reaches(node)
}

// Controller returns the node of the active controller, which leads the metadata log, or NoNode if it is unknown.
func (b *Broker) Controller() msg.NodeID {
	return b.Leadership(msg.TopicPartition{Topic: msg.MetadataTopicID}).Leader
}

// LeadersTimeout bounds how long a response about new topics waits for their leaders. It waits because some clients ask for
// the leaders of a new topic at once, and do not retry.
const LeadersTimeout = 2 * time.Second

// AwaitLeaders runs f when this node knows the leaders of all partitions of these topics, or after LeadersTimeout.
func (b *Broker) AwaitLeaders(topics []msg.TopicID, f func()) {
	image := b.o.Image()
	var known []*metadata.Topic
	for _, id := range topics {
		if t, ok := image.TopicByID(id); ok {
			known = append(known, t)
		}
	}
	b.o.Leaders.Await(PartitionsOf(known...), b.o.Clock.Now().Add(LeadersTimeout), func(id msg.TopicPartition) bool {
		return b.Leadership(id).Leader != msg.NoNode
	}, f)
}

// PartitionsOf returns all partitions of these topics.
func PartitionsOf(topics ...*metadata.Topic) (all []msg.TopicPartition) {
	for _, t := range topics {
		for p := range t.Partitions {
			all = append(all, msg.TopicPartition{Topic: t.ID, Partition: int32(p)})
		}
	}
	return all
}
