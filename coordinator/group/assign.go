package group

import (
	"hash/fnv"
	"slices"

	"github.com/troupe/troupe/actors/msg"
)

// assignorInput is the input of an assignor: the members, what they read, and where the partitions' replicas are.
type assignorInput struct {
	members []subscriber // sorted by id
	topics  sizes
	// racks are the racks of each partition's replicas, by topic. It is nil if no member has specified its rack.
	racks map[msg.TopicID][][]string
	// sets is nil, or has equal numbers for the only topics that ranges must assign alike (assign_sets.go).
	sets map[msg.TopicID]int
}

// subscriber is a member as an assignor sees it.
type subscriber struct {
	id       string
	instance *string
	rack     string // "" if unknown
	// topics are the topics that it reads, sorted.
	topics []msg.TopicID
	// before is the member's previous target assignment.
	before assignment
}

// sizes maps topics to their numbers of partitions.
type sizes map[msg.TopicID]int

// order returns the topics, sorted.
func (s sizes) order() []msg.TopicID {
	order := make([]msg.TopicID, 0, len(s))
	for t := range s {
		order = append(order, t)
	}
	slices.SortFunc(order, compareTopics)
	return order
}

// assignor distributes the partitions of topics over their readers, so that every partition of a topic with readers
// goes to one of them. It is deterministic, and returns the same result if its result is passed back as the previous
// assignment, unless it had reached maxAssignorSteps.
type assignor func(assignorInput) map[string]assignment

// assignors are the assignors that a group can choose from.
var assignors = map[string]assignor{"uniform": uniform, "range": ranges}

// hash changes whenever a topic is added, removed or extended, or its replicas move to other racks.
func (q *assignorInput) hash() int64 {
	h := fnv.New64a()
	for _, t := range q.topics.order() {
		w := writer(t[:])
		w.int32(int32(q.topics[t]))
		for _, racks := range q.racks[t] {
			w.int32(int32(len(racks)))
			for _, r := range racks {
				w.string(r)
			}
		}
		h.Write(w)
	}
	return int64(h.Sum64())
}
