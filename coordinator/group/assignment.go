package group

import (
	"bytes"
	"slices"

	"github.com/troupe/troupe/actors/msg"
)

// assignment is a set of partitions by topic. Each list is sorted, has no duplicates and isn't empty.
type assignment map[msg.TopicID][]int32

func compareTopics(a, b msg.TopicID) int { return bytes.Compare(a[:], b[:]) }

// topics returns the topics, sorted.
func (a assignment) topics() []msg.TopicID {
	all := make([]msg.TopicID, 0, len(a))
	for t := range a {
		all = append(all, t)
	}
	slices.SortFunc(all, compareTopics)
	return all
}

func (a assignment) count() int {
	n := 0
	for _, partitions := range a {
		n += len(partitions)
	}
	return n
}

func (a assignment) has(t msg.TopicID, p int32) bool {
	_, found := slices.BinarySearch(a[t], p)
	return found
}

func (a assignment) equal(b assignment) bool {
	if len(a) != len(b) {
		return false
	}
	for t, partitions := range a {
		if !slices.Equal(partitions, b[t]) {
			return false
		}
	}
	return true
}

// add inserts a partition in order.
func (a assignment) add(t msg.TopicID, p int32) {
	at, found := slices.BinarySearch(a[t], p)
	if !found {
		a[t] = slices.Insert(a[t], at, p)
	}
}

// where returns the partitions for which a condition holds.
func (a assignment) where(holds func(msg.TopicID, int32) bool) assignment {
	part := assignment{}
	for t, partitions := range a {
		var kept []int32
		for _, p := range partitions {
			if holds(t, p) {
				kept = append(kept, p)
			}
		}
		if len(kept) > 0 {
			part[t] = kept
		}
	}
	return part
}

// with returns the union of two assignments.
func (a assignment) with(b assignment) assignment {
	all := assignment{}
	for t, partitions := range a {
		all[t] = slices.Clone(partitions)
	}
	for t, partitions := range b {
		for _, p := range partitions {
			all.add(t, p)
		}
	}
	return all
}

// overlaps reports whether two assignments have a partition in common.
func (a assignment) overlaps(b assignment) bool {
	for t, partitions := range a {
		for _, p := range partitions {
			if b.has(t, p) {
				return true
			}
		}
	}
	return false
}

// within reports whether b includes all partitions of a.
func (a assignment) within(b assignment) bool {
	for t, partitions := range a {
		for _, p := range partitions {
			if !b.has(t, p) {
				return false
			}
		}
	}
	return true
}

// assignmentOf converts the partitions that a client has listed.
func assignmentOf(topics []msg.AssignedTopic) assignment {
	a := assignment{}
	for _, t := range topics {
		if len(t.Partitions) > 0 {
			a[t.Topic] = append(a[t.Topic], t.Partitions...)
		}
	}
	for t, partitions := range a { // clients choose the order, and adding one by one would be quadratic
		slices.Sort(partitions)
		a[t] = slices.Compact(partitions)
	}
	return a
}

// describeAssignment converts an assignment for a response. It adds the topics' names where they are known.
func (c *core) describeAssignment(a assignment) []msg.AssignedTopic {
	all := make([]msg.AssignedTopic, 0, len(a))
	for _, id := range a.topics() {
		t := msg.AssignedTopic{Topic: id, Partitions: a[id]}
		if topic, ok := c.image.TopicByID(id); ok {
			t.Name = topic.Name
		}
		all = append(all, t)
	}
	return all
}
