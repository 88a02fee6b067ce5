package brokersim

import (
	"encoding/json"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal"
)

// votes checks that a replica becomes a voter only if it has everything committed, or had it a moment ago. A replica
// that is down or lacks much would count for the majority that every batch must wait for.
type votes struct {
	cluster *Cluster
	// shown are a partition's high watermarks at recent times, oldest first.
	shown map[msg.TopicPartition][]shownAt
	// ends are the log ends that replicas have last published. A replica publishes nothing while it reopens after a
	// failed write, or after its process has ended, which its leader may not know yet. Nor does the leader know at once that
	// the process is back with an older copy of its disk (unnoticed).
	ends map[replicaOf]endAt
}

type endAt struct {
	offset int64
	// left is when the replica's process ended, 0 while it runs.
	left time.Duration
}

type shownAt struct {
	at     time.Duration
	offset int64
}

// caughtUpFor is how old the information may be that a member was caught up.
const caughtUpFor = 5 * time.Second

// unnoticedFor is how long it takes at most until a leader hears that the link to a process that has ended is broken.
const unnoticedFor = 200 * time.Millisecond

// saw records where a replica's log ends, and a high watermark at most once per second.
func (k *votes) saw(at replicaOf, s *msg.State) {
	if end := k.ends[at]; s.LogEnd >= end.offset || !k.unnoticed(end) {
		k.ends[at] = endAt{offset: s.LogEnd}
	}
	id := at.id
	now, all := k.cluster.Now(), k.shown[id]
	if n := len(all); n > 0 && (now-all[n-1].at < time.Second || s.HighWatermark <= all[n-1].offset) {
		return
	}
	for len(all) > 1 && now-all[1].at > caughtUpFor {
		all = all[1:]
	}
	k.shown[id] = append(all, shownAt{now, s.HighWatermark})
}

// wrote checks an entry that is written for the first time, which may change the members of a group.
func (k *votes) wrote(log string, f wal.Frame) {
	change, places := &raftpb.ConfChangeV2{}, []msg.Placed{}
	if f.Kind() != wal.KindMembers || proto.Unmarshal(f.Payload(), change) != nil || json.Unmarshal(change.GetContext(), &places) != nil {
		return
	}
	for id := range k.shown {
		if id.String() != log || int32(f.Term()) < k.cluster.checks.watermark.shown[id].epoch {
			continue // of another partition, or by a former leader
		}
		for _, step := range change.GetChanges() {
			for _, p := range places {
				if step.GetType() == raftpb.ConfChangeAddNode && p.RaftID == step.GetNodeId() {
					k.given(id, k.cluster.node(int(p.Node)))
				}
			}
		}
	}
}

// left records that the process of a replica has ended.
func (k *votes) left(at replicaOf) {
	if end, here := k.ends[at]; here && end.left == 0 {
		k.ends[at] = endAt{end.offset, k.cluster.Now()}
	}
}

// unnoticed reports whether a replica's process has ended, and its leader may not know it yet.
func (k *votes) unnoticed(end endAt) bool {
	return end.left != 0 && k.cluster.Now()-end.left <= unnoticedFor
}

// given checks a node's replica that becomes a voter.
func (k *votes) given(id msg.TopicPartition, to *node) {
	var before shownAt
	for _, s := range k.shown[id] {
		if k.cluster.Now()-s.at > caughtUpFor {
			before = s
		}
	}
	has := int64(0)
	end := k.ends[replicaOf{to.id, id}]
	if end.left == 0 || k.cluster.Now()-end.left <= caughtUpFor {
		has = end.offset
	}
	if p, here := to.partition(id); here && p.View().State().Err == nil && !k.unnoticed(end) {
		has = p.View().State().LogEnd
	}
	if has < before.offset {
		k.cluster.violated("votes", "partition %s: node %d is to have a vote, and has %d of the %d records that were committed %v ago", id,
			to.id, has, before.offset, k.cluster.Now()-before.at)
	}
}
