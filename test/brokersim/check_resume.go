package brokersim

import (
	"slices"
	"sort"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
)

// resume checks that no node, whatever its state, makes a consumer reset its position: an acknowledged offset is never out of range or
// truncated, and a committed offset is never missing, unless retention has deleted the record or its replicas were lost.
//
// Its client is a consumer that has just been assigned a partition, and whose metadata may be stale: it sends each request to any node.
type resume struct {
	cluster *Cluster
	// starts has the highest log start that a replica has shown.
	starts map[msg.TopicPartition]int64
}

const (
	// resumeWork is part of every plan that is drawn.
	resumeWork   = "resume"
	streamResume = 1 << 28
	resumeEvery  = 250 * time.Millisecond
)

func (k *resume) saw(id msg.TopicPartition, s *msg.State) {
	k.starts[id] = max(k.starts[id], s.LogStart)
}

// begin starts a client for each request, so that one that waits for a stuck node does not hold up the others.
func (k *resume) begin() {
	c := k.cluster
	for i, request := range []func(*script){k.fetch, k.validate, k.fetchOffset} {
		c.script("resuming consumer", c.Stream(streamResume+uint64(i)), func(s *script) {
			for s.pause(resumeEvery); !c.healed; s.pause(resumeEvery) {
				request(s)
			}
		})
	}
}

// position is where a consumer continues after an acknowledged batch.
type position struct {
	id     msg.TopicPartition
	offset int64
	epoch  int32 // of that batch, or -1
}

// drawPosition prefers the latest acknowledgement, which followers may not know of yet.
func (k *resume) drawPosition(s *script) (_ position, found bool) {
	acks := k.cluster.checks.acknowledged.acks
	if len(acks) == 0 {
		return position{}, false
	}
	a := acks[len(acks)-1]
	if s.oneIn(2) {
		a = acks[s.random.IntN(len(acks))]
	}
	at, log := position{a.id, a.base + int64(a.count), -1}, k.cluster.checks.committed.log(a.id).batches
	if i := sort.Search(len(log), func(i int) bool { return log[i].base >= a.base }); i < len(log) {
		at.epoch = log[i].leaderEpoch
	}
	return at, a.base >= 0
}

func (k *resume) isExcused(at position) bool {
	return at.offset < k.starts[at.id] || slices.Contains(k.cluster.sacrificed, at.id)
}

func (k *resume) fetch(s *script) {
	at, found := k.drawPosition(s)
	if !found {
		return
	}
	n, q := s.anyNode(), fetchRequest(at.id, at.offset, -1, msg.ReadUncommitted).(*kmsg.FetchRequest)
	q.MaxWaitMillis, q.MaxBytes = 0, 1
	if s.oneIn(2) {
		q.Rack = "near"
	}
	if s.oneIn(2) {
		q.Topics[0].Partitions[0].LastFetchedEpoch = at.epoch
	}
	response, _ := s.call(n, q).(*kmsg.FetchResponse)
	if response == nil || len(response.Topics) == 0 || k.isExcused(at) {
		return
	}
	if got := response.Topics[0].Partitions[0]; got.ErrorCode == kerr.OffsetOutOfRange.Code || got.DivergingEpoch.Epoch >= 0 {
		k.cluster.violated("resume", "node %d: the records before offset %d were acknowledged, and a fetch there got error %d and the "+
			"diverging epoch %d, from %s", n.id, at.offset, got.ErrorCode, got.DivergingEpoch.Epoch, k.cluster.describe(at.id))
	}
}

// validate sends OffsetForLeaderEpoch, as a consumer does before it continues at a committed offset.
func (k *resume) validate(s *script) {
	at, found := k.drawPosition(s)
	t, known := k.cluster.latestImage().TopicByID(at.id.Topic)
	if !found || !known || at.epoch < 0 {
		return
	}
	n, q := s.anyNode(), &kmsg.OffsetForLeaderEpochRequest{Version: 4, ReplicaID: -1}
	q.Topics = []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: t.Name, Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{
		{Partition: at.id.Partition, CurrentLeaderEpoch: -1, LeaderEpoch: at.epoch}}}}
	response, _ := s.call(n, q).(*kmsg.OffsetForLeaderEpochResponse)
	if response == nil || k.isExcused(at) {
		return
	}
	if got := response.Topics[0].Partitions[0]; got.ErrorCode == 0 && got.EndOffset < at.offset {
		k.cluster.violated("resume", "node %d: the records before offset %d were acknowledged in epoch %d, which is said to end at %d, "+
			"by %s", n.id, at.offset, at.epoch, got.EndOffset, k.cluster.describe(at.id))
	}
}

// fetchOffset reads the response as aiokafka does, which ignores the error of the group.
func (k *resume) fetchOffset(s *script) {
	groups := k.cluster.groups
	if len(groups) == 0 {
		return
	}
	n, g := s.anyNode(), groups[s.random.IntN(len(groups))]
	partition := s.random.IntN(len(g.topic.partitions))
	if g.book.offsets.acked[partition] == 0 {
		return
	}
	response, _ := s.call(n, &kmsg.OffsetFetchRequest{Version: 3, Group: g.name,
		Topics: []kmsg.OffsetFetchRequestTopic{{Topic: g.topic.name, Partitions: []int32{int32(partition)}}}}).(*kmsg.OffsetFetchResponse)
	if response == nil {
		return
	}
	if got := response.Topics; len(got) == 0 || got[0].Partitions[0].ErrorCode == 0 && got[0].Partitions[0].Offset < 0 {
		k.cluster.violated("resume", "node %d: group %s has committed an offset of partition %d, and got neither that nor an error for it",
			n.id, g.name, partition)
	}
}
