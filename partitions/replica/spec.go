package replica

import (
	"errors"
	"fmt"

	"github.com/troupe/troupe/actors/msg"
)

// Voter is a replica in the initial configuration of a partition's raft group.
type Voter struct {
	Node   msg.NodeID
	RaftID uint64
}

// Spec describes a partition, and this node's replica of it.
type Spec struct {
	ID    msg.TopicPartition
	Topic string
	Self  uint64 // this replica's raft id
	// Voters are the group's first members, the same at each of its replicas. A replica that is not among them replays
	// the log, and learns from it who the members are now.
	Voters []Voter
	// Beginning describes the log that the first members had before they first voted, or is zero.
	Beginning msg.Beginning
	// FirstTerm is the term before the first election. It is 0 unless the group takes the place of a lost one.
	FirstTerm   uint64
	TopicConfig *msg.TopicConfig
}

// Check returns an error for what would make raft panic, or two replicas count as one.
func (s Spec) Check() error {
	if s.Self == 0 {
		return errors.New("a replica needs a raft id that is not 0")
	}
	seen := map[uint64]bool{}
	for _, v := range s.Voters {
		if v.RaftID == 0 || seen[v.RaftID] {
			return fmt.Errorf("raft id %d of node %d is zero or named twice among the voters", v.RaftID, v.Node)
		}
		seen[v.RaftID] = true
	}
	return nil
}
