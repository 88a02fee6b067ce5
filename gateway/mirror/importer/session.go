package importer

import (
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// session is a lane's fetch session (KIP-227). With it, requests and responses name only the partitions that have changed, so idle ones
// cost nothing. A source may grant none. Then every request is a full one.
type session struct {
	id, epoch int32
	// members are the partitions as the source knows them after the last request, and named has them by what a response calls them.
	members map[*partition]member
	named   map[responseKey]*partition
}

type member struct {
	topic  kadm.TopicID
	offset int64
}

// responseKey identifies a partition in a response, which has the name of its topic or the id.
type responseKey struct {
	name      string
	id        kadm.TopicID
	partition int32
}

// reset makes the next request a full one, which replaces the session.
func (s *session) reset() { s.epoch = 0 }

// request builds the next fetch of some partitions. It begins with the one at the index first, since the first ones may fill the response.
func (s *session) request(due []*partition, first int) *kmsg.FetchRequest {
	if s.epoch == 0 || !s.continues(due) {
		s.epoch, s.members, s.named = 0, map[*partition]member{}, map[responseKey]*partition{}
	}
	q := kmsg.NewPtrFetchRequest()
	q.SessionID, q.SessionEpoch = s.id, s.epoch
	for _, p := range slices.Concat(due[first:], due[:first]) {
		now := member{p.topic.places.Load().from.ID, max(p.ahead, p.start.Load())}
		before, known := s.members[p]
		if known && before == now {
			continue
		}
		if s.members[p] = now; !known {
			s.named[responseKey{name: p.topic.name, partition: p.number}] = p
			s.named[responseKey{id: now.topic, partition: p.number}] = p
		}
		if last := len(q.Topics) - 1; last < 0 || q.Topics[last].Topic != p.topic.name {
			t := kmsg.NewFetchRequestTopic()
			t.Topic, t.TopicID = p.topic.name, now.topic
			q.Topics = append(q.Topics, t)
		}
		at := kmsg.NewFetchRequestTopicPartition()
		at.Partition, at.FetchOffset, at.PartitionMaxBytes = p.number, now.offset, fetchBytes
		t := &q.Topics[len(q.Topics)-1]
		t.Partitions = append(t.Partitions, at)
	}
	return q
}

// continues reports whether the session has exactly these partitions, and none of them has to be described again. All that is rare, so
// it may cost a full request.
func (s *session) continues(due []*partition) bool {
	return len(due) == len(s.members) && !slices.ContainsFunc(due, func(p *partition) bool {
		m, known := s.members[p]
		return !known || m.topic != p.topic.places.Load().from.ID || p.fetchedAt.IsZero()
	})
}

// advance takes over a response.
func (s *session) advance(r *kmsg.FetchResponse) {
	switch s.id = r.SessionID; {
	case s.id == 0 || s.epoch == math.MaxInt32:
		s.reset()
	default:
		s.epoch++
	}
}

// find returns the partition that a response names, or nil.
func (s *session) find(t *kmsg.FetchResponseTopic, partition int32) *partition {
	if t.Topic != "" {
		return s.named[responseKey{name: t.Topic, partition: partition}]
	}
	return s.named[responseKey{id: t.TopicID, partition: partition}]
}
