package clusterhealth

import (
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/nodehealth"
	"github.com/troupe/troupe/coordinator/metadata"
)

// Observer is what one node knows at one moment. Its functions read memory.
type Observer struct {
	Node msg.NodeID
	Now  time.Time
	// Image and MinISR say what should be.
	Image  *metadata.Image
	MinISR func(topic string) int

	// Reached are the other nodes to which there is a link, or a way through a third node.
	Reached []msg.NodeID
	// Unlinked reports whether a node is known to have no link to another one.
	Unlinked func(from, to msg.NodeID) bool
	// Status returns false for a node that has not reported lately.
	Status func(msg.NodeID) (nodehealth.Status, bool)
	// Path returns what a node reports of its way to another one.
	Path func(from, to msg.NodeID) msg.PathState
	// Announced returns the last announcement of a partition's leader, or one of msg.NoNode.
	Announced func(msg.TopicPartition) msg.Leadership
	// Local returns the state of this node's replica, or nil if it runs none.
	Local func(msg.TopicPartition) *msg.State
	// MetadataMembers are those of the metadata log's raft group.
	MetadataMembers []msg.Member
}

// sighting is what an observer knows of one partition.
type sighting struct {
	announced msg.Leadership
	local     *msg.State
}

func (o *Observer) look(id msg.TopicPartition) sighting {
	return sighting{o.Announced(id), o.Local(id)}
}

func (o *Observer) reaches(node msg.NodeID) bool {
	return node == o.Node || slices.Contains(o.Reached, node)
}

// leader returns msg.NoNode unless the leader can be reached: without a controller, a dead node is not fenced.
func (o *Observer) leader(s sighting) msg.NodeID {
	leader := s.announced.Leader
	if s.local != nil && s.local.Leader != msg.NoNode && (s.local.Epoch > s.announced.Epoch || s.local.Leader == o.Node &&
		s.local.Epoch == s.announced.Epoch) {
		leader = s.local.Leader
	}
	confirmed := s.local != nil && s.local.Leader == leader
	serves := o.reaches(leader) && (confirmed || o.Image.Alive(leader))
	if leader == o.Node {
		serves = confirmed && (!s.local.Expired(o.Now) || s.local.LeadershipMoves())
	}
	if !serves {
		return msg.NoNode
	}
	return leader
}

// required returns the replicas that a healthy partition has in sync. Those that a move adds are optional, unless the partition
// has continued with one survivor: its lost replicas are no longer listed, and their replacements join only if all their nodes are up.
// The same holds for a fork or a restored partition that began with too few replicas to lose one.
//
// The metadata does not say why a partition has one replica. A pair always counts as recovered, as it recovers without an operator.
func (o *Observer) required(p *metadata.Partition) []metadata.Replica {
	recovered := len(p.Replicas) == 1 && (len(p.Target) == 2 || len(p.Target) > 2 && len(p.Founders) > 1)
	incomplete := p.Beginning.Last > 0 && len(p.Replicas) < min(3, len(p.Target)) && slices.Equal(p.Replicas, p.Founders)
	if (recovered || incomplete) && !slices.ContainsFunc(p.Target, func(r metadata.Replica) bool { return !o.Image.Alive(r.Node) }) {
		return p.Target
	}
	return p.Replicas
}

// inSync reports whether a replica is in sync. The ISR alone does not tell: it names nodes, and a leader that has written nothing since
// keeps a lost replica in it for a while.
func (o *Observer) inSync(s sighting, p *metadata.Partition, r metadata.Replica) bool {
	if !slices.Contains(p.Replicas, r) || o.Image.Gone(p, r) || !o.reaches(r.Node) {
		return false
	}
	if r.Node == o.Node {
		if s.local == nil {
			return false
		}
		if s.local.Idle || s.local.Err != nil {
			return s.local.Idle
		}
	}
	return slices.Contains(s.announced.InSync, r.Node)
}

// movedAway reports whether a move no longer needs a replica, as all nodes of its target are in sync. The leader then removes that
// replica, a moment before the metadata does.
func (o *Observer) movedAway(s sighting, p *metadata.Partition, r metadata.Replica) bool {
	return len(p.Target) > 0 && !slices.ContainsFunc(p.Target, func(to metadata.Replica) bool {
		return to.Node == r.Node || !o.reaches(to.Node) || !slices.Contains(s.announced.InSync, to.Node)
	})
}

// Awaits reports whether the observer's own replica of a partition has yet to get in sync. It does not wait for a partition of which
// nothing is left to copy.
func (o *Observer) Awaits(id msg.TopicPartition, p *metadata.Partition) bool {
	for _, r := range o.required(p) {
		if r.Node == o.Node && !o.inSync(o.look(id), p, r) {
			return !o.Image.Lost(p)
		}
	}
	return false
}

// LostVote reports whether the metadata log counts on the vote of a replica that a node has lost.
func (o *Observer) LostVote(node msg.NodeID) bool {
	current, _ := o.Image.QuorumOf(node)
	return slices.ContainsFunc(o.MetadataMembers, func(m msg.Member) bool {
		return m.Node == node && !m.Learner && m.RaftID < current.RaftID
	})
}
