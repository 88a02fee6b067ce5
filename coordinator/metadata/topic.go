package metadata

import (
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/msg"
)

// Topic is a topic with its partitions. It is immutable once it is in an image; a change makes another Topic.
type Topic struct {
	ID       msg.TopicID
	Name     string
	Internal bool
	// AutoFactor is set if the partitions get up to three replicas as nodes join.
	AutoFactor bool
	// WantedFactor is the number of replicas that the balancer gives each partition, or 0 if each keeps as many as it has.
	WantedFactor int16
	Partitions   []Partition // index = partition number
}

// Has reports whether the topic has a partition with this number.
func (t *Topic) Has(number int32) bool { return number >= 0 && int(number) < len(t.Partitions) }

// Partition holds a partition's replicas. Its leader is not included, since each partition's raft group elects its own.
type Partition struct {
	// Replicas are on different nodes, the preferred leader first. There is at least one.
	Replicas []Replica
	// Founders are the replicas that the partition was created with, the initial voters of its group. Only a Restart
	// changes them, and their nodes may no longer exist.
	Founders []Replica
	// Beginning describes the log that the founders had before the partition was created. It is zero if they had none.
	Beginning msg.Beginning
	Restart   Restart
	// Target lists the replicas that the partition is moving to, or is nil. A replica that stays is the same in both
	// lists.
	Target []Replica
	// Dropped lists replicas of abandoned targets. The raft group may still include them, even as its only voters, so
	// they are kept until the group is known to have exactly the requested members.
	Dropped []Replica
	// Move counts the changes of the target. It identifies answers that belong to an earlier target.
	Move uint64
	// Manual means that an operator has chosen its nodes, so the balancer leaves it alone.
	Manual bool
}

// Moving reports whether the partition's group may have members other than Replicas.
func (p *Partition) Moving() bool { return p.Target != nil || p.Dropped != nil }

// retarget sets a new target, or cancels the move if target is nil.
func (p *Partition) retarget(target []Replica) {
	before := slices.Concat(p.Target, p.Dropped)
	p.Target, p.Dropped = target, nil
	for _, r := range before {
		if !slices.Contains(p.Replicas, r) && !slices.Contains(p.Target, r) {
			p.Dropped = append(p.Dropped, r)
		}
	}
	p.Move++
}

// Members returns the replicas that the partition's group is to have.
func (p *Partition) Members() []Replica {
	if p.Target != nil {
		return p.Target
	}
	return p.Replicas
}

type Replica struct {
	Node      msg.NodeID `json:"node"`
	Directory string     `json:"directory"`
	// RaftID is the replica's id in its raft group. It is never reused in the lifetime of the cluster.
	RaftID uint64 `json:"raftId"`
}

// metricName returns a topic's name as it appears in metric names, where '.' and '_' are the same. It returns "" if the
// name has neither.
func metricName(name string) string {
	if !strings.ContainsAny(name, "._") {
		return ""
	}
	return strings.ReplaceAll(name, ".", "_")
}
