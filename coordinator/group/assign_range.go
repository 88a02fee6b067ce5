package group

import (
	"cmp"
	"slices"

	"github.com/troupe/troupe/actors/msg"
)

// ranges assigns a contiguous range of partitions to each reader of a topic. The first readers get one more if the
// number isn't divisible. Topics with the same readers and the same number of partitions are assigned alike, so that
// matching partitions go to the same member. Readers keep their order and new ones come last, so that ranges change as
// little as possible.
//
// If racks matter, a partition goes to a reader in a rack that has a replica of it in all those topics, as long as that
// reader has room. The remaining partitions are assigned in ranges.
func ranges(q assignorInput) map[string]assignment {
	result := make(map[string]assignment, len(q.members))
	for _, m := range q.members {
		result[m.id] = assignment{}
	}
	l, steps := localityOf(q), 0
	var loads map[*subscriber]int
	if q.sets != nil {
		loads = map[*subscriber]int{}
	}
	for _, s := range groupTopics(q) {
		s.steps, s.loads = steps, loads
		s.share(l)
		steps = s.steps
		for n, owner := range s.owners {
			for _, t := range s.topics {
				result[owner.id][t] = append(result[owner.id][t], int32(n))
			}
		}
	}
	return result
}

// topicGroup is a set of topics that are assigned alike: they have the same readers and the same number of partitions.
type topicGroup struct {
	topics  []msg.TopicID
	readers []*subscriber
	owners  []*subscriber // by partition
	room    map[*subscriber]int
	steps   int // readers and partitions looked at, a measure of the work done
	// loads counts the partition numbers of all sets so far. It is nil without sets.
	loads map[*subscriber]int
}

// groupTopics groups the topics that are to be assigned alike, in the order of their ids.
func groupTopics(q assignorInput) []*topicGroup {
	type key struct {
		readers    string
		count, set int
	}
	readers := map[msg.TopicID][]*subscriber{}
	for i := range q.members {
		for _, t := range q.members[i].topics {
			readers[t] = append(readers[t], &q.members[i])
		}
	}
	var all []*topicGroup
	known := map[key]*topicGroup{}
	for _, t := range q.topics.order() {
		if len(readers[t]) == 0 {
			continue
		}
		var text []byte
		for _, r := range readers[t] {
			text = append(append(text, r.id...), 0)
		}
		k := key{string(text), q.topics[t], q.sets[t]}
		s := known[k]
		if s == nil {
			s = &topicGroup{readers: readers[t], owners: make([]*subscriber, q.topics[t])}
			known[k] = s
			all = append(all, s)
		}
		s.topics = append(s.topics, t)
	}
	return all
}

// share assigns every partition to a reader.
func (s *topicGroup) share(l *locality) {
	s.sort(l == nil)
	s.room = make(map[*subscriber]int, len(s.readers))
	byLoad := s.readers
	if s.loads != nil {
		byLoad = slices.SortedStableFunc(slices.Values(s.readers), func(a, b *subscriber) int { return s.loads[a] - s.loads[b] })
	}
	for i, r := range byLoad {
		s.room[r] = len(s.owners) / len(s.readers)
		if i < len(s.owners)%len(s.readers) {
			s.room[r]++
		}
		if s.loads != nil {
			s.loads[r] += s.room[r]
		}
	}
	if l != nil {
		s.shareLocally(l)
	}
	next := 0
	for n, owner := range s.owners {
		if owner != nil {
			continue
		}
		for s.room[s.readers[next]] == 0 {
			next++
		}
		s.give(n, s.readers[next])
	}
}

func (s *topicGroup) give(n int, to *subscriber) {
	s.owners[n] = to
	s.room[to]--
}

// shareLocally assigns partitions to readers in their racks: first those that a reader had before, then the others,
// each to the reader with the most room. Of the remaining partitions, readers keep those that they had.
func (s *topicGroup) shareLocally(l *locality) {
	near := func(r *subscriber, p int32) bool { return s.near(l, r, p) }
	s.keep(near)
	for n, owner := range s.owners {
		if owner != nil || s.steps > maxAssignorSteps {
			continue
		}
		s.steps += len(s.readers)
		var to *subscriber
		for _, r := range s.readers {
			if room := s.room[r]; room > 0 && (to == nil || room > s.room[to]) && near(r, int32(n)) {
				to = r
			}
		}
		if to != nil {
			s.give(n, to)
		}
	}
	s.keep(func(*subscriber, int32) bool { return true })
}

// keep lets readers keep partitions that they had before, if may allows it and they have room.
func (s *topicGroup) keep(may func(*subscriber, int32) bool) {
	for _, r := range s.readers {
		s.steps += 1 + len(r.before[s.topics[0]])
		for _, p := range r.before[s.topics[0]] {
			if int(p) < len(s.owners) && s.owners[p] == nil && s.room[r] > 0 && may(r, p) {
				s.give(int(p), r)
			}
		}
	}
}

// near reports whether a partition has a replica in a reader's rack for each of the topics.
func (s *topicGroup) near(l *locality, r *subscriber, p int32) bool {
	rack := l.rack(r.rack)
	return !slices.ContainsFunc(s.topics, func(t msg.TopicID) bool { return !l.local(rack, t, p) })
}

// sort orders the readers. For ranges, those that had one before come first, in that order. All others are ordered by
// instance id, so that a static member keeps its place when it returns under another member id, or else by member id.
func (s *topicGroup) sort(runs bool) {
	start := make(map[*subscriber]int64, len(s.readers))
	for _, r := range s.readers {
		if runs {
			start[r] = r.previousStart(s.topics[0])
		}
	}
	slices.SortStableFunc(s.readers, func(a, b *subscriber) int {
		return cmp.Or(cmp.Compare(start[a], start[b]), cmp.Compare(a.rangeKey(), b.rangeKey()))
	})
}

// previousStart returns the start of the reader's previous range of a topic. A reader that had none comes after all
// those that did, ordered by its range of another topic.
func (s *subscriber) previousStart(t msg.TopicID) int64 {
	if had := s.before[t]; len(had) > 0 {
		return int64(had[0])
	}
	for _, other := range s.before.topics() {
		return 1<<32 + int64(s.before[other][0])
	}
	return 1 << 33
}

// rangeKey is the sort key of members that had no partitions before.
func (s *subscriber) rangeKey() string {
	if s.instance != nil {
		return *s.instance
	}
	return s.id
}
