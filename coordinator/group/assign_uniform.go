package group

import (
	"container/heap"
	"slices"

	"github.com/troupe/troupe/actors/msg"
)

// uniform assigns equally many partitions to all members, as far as their subscriptions allow, and moves as few as
// possible:
//
//	keep     each member keeps the partitions that it had and still reads
//	give     each unassigned partition goes to the reader with the fewest partitions
//	balance  members with the most partitions hand some to readers with fewer, while that makes it more even
//	localize members exchange partitions to bring them into the racks of their replicas (assign_racks.go)
//
// In the result, a member has at most one partition more than any other reader of a topic that it has partitions of.
//
// Members that read the same topics form a class; if racks matter, they must also be in the same rack. Each class is
// ordered by load, so the reader of a topic with the lowest load is the first member of one of the classes.
func uniform(q assignorInput) map[string]assignment {
	u := newUniform(q)
	u.assign(q.members)
	result := make(map[string]assignment, len(q.members))
	for _, s := range u.shares {
		for _, partitions := range s.assigned {
			slices.Sort(partitions)
		}
		result[s.id] = s.assigned
	}
	return result
}

func (u *uniformAssignment) assign(members []subscriber) {
	u.keep(members)
	u.give()
	u.balance()
	u.localize()
}

// share is the assignment of one member.
type share struct {
	id       string
	order    int // index among the members
	class    *class
	at       int // index in the class
	queue    int // index in uniformAssignment.queue, or -1
	assigned assignment
	load     int
	holds    map[msg.TopicID]int // number of partitions of each topic, while localizing
}

// class is a heap of the members that read the same topics in the same rack, lowest load first.
type class struct {
	topics []msg.TopicID
	kind   int // equal for classes that read the same topics
	rack   int
	shares []*share
}

func (c *class) Len() int { return len(c.shares) }
func (c *class) Less(i, j int) bool {
	a, b := c.shares[i], c.shares[j]
	return a.load < b.load || a.load == b.load && a.order < b.order
}
func (c *class) Swap(i, j int) {
	c.shares[i], c.shares[j] = c.shares[j], c.shares[i]
	c.shares[i].at, c.shares[j].at = i, j
}
func (c *class) Push(x any) { c.shares = append(c.shares, x.(*share)) }
func (c *class) Pop() any   { panic("group: members never leave their class") }

// uniformAssignment is the state of an assignment that is being computed.
type uniformAssignment struct {
	topics   sizes
	locality *locality
	order    []msg.TopicID // those with readers, sorted
	shares   []*share      // by member
	classes  []*class
	readers  map[msg.TopicID][]*class
	taken    map[msg.TopicID][]bool
	queue    loadHeap // members that may still have partitions to hand over
	steps    int      // members and partitions looked at, a measure of the work done

	// The following fields are used while localizing: the holder of each partition, the highest load, and the
	// partitions on offer.
	holder  map[msg.TopicID][]*share
	maxLoad int
	offers  map[offerKey][]offered
}

func newUniform(q assignorInput) *uniformAssignment {
	u := &uniformAssignment{topics: q.topics, locality: localityOf(q), readers: map[msg.TopicID][]*class{}, taken: map[msg.TopicID][]bool{}}
	type classKey struct{ kind, rack int }
	kinds, classes := map[string]int{}, map[classKey]*class{}
	var text []byte
	for i, m := range q.members {
		text = text[:0]
		for _, t := range m.topics {
			text = append(text, t[:]...)
		}
		kind, known := kinds[string(text)]
		if !known {
			kind = len(kinds)
			kinds[string(text)] = kind
		}
		key := classKey{kind, u.locality.rack(m.rack)}
		k := classes[key]
		if k == nil {
			k = &class{topics: m.topics, kind: kind, rack: key.rack}
			classes[key] = k
			u.classes = append(u.classes, k)
			for _, t := range m.topics {
				u.readers[t] = append(u.readers[t], k)
			}
		}
		s := &share{id: m.id, order: i, class: k, at: len(k.shares), queue: -1, assigned: assignment{}}
		k.shares = append(k.shares, s)
		u.shares = append(u.shares, s)
	}
	for t := range u.readers {
		u.order = append(u.order, t)
		u.taken[t] = make([]bool, q.topics[t])
	}
	slices.SortFunc(u.order, compareTopics)
	return u
}

// keep lets members keep the partitions that they had, if they still read the topic and no other member has the
// partition.
func (u *uniformAssignment) keep(members []subscriber) {
	for i, m := range members {
		s := u.shares[i]
		for _, t := range m.before.topics() {
			if _, reads := slices.BinarySearchFunc(m.topics, t, compareTopics); !reads {
				continue
			}
			for _, p := range m.before[t] {
				if int(p) < len(u.taken[t]) && !u.taken[t][p] {
					u.take(s, t, p)
				}
			}
		}
	}
	for _, k := range u.classes {
		heap.Init(k)
	}
}

func (u *uniformAssignment) take(s *share, t msg.TopicID, p int32) {
	u.taken[t][p] = true
	s.assigned[t] = append(s.assigned[t], p)
	s.load++
}

// give assigns the unassigned partitions to the readers with the lowest load, preferring one in the partition's racks
// if it has no more than that. Topics with few readers go first, since they leave less choice.
func (u *uniformAssignment) give() {
	byChoice := slices.Clone(u.order)
	slices.SortStableFunc(byChoice, func(a, b msg.TopicID) int { return u.countReaders(a) - u.countReaders(b) })
	for _, t := range byChoice {
		for p, taken := range u.taken[t] {
			if !taken {
				s := u.chooseReader(t, int32(p))
				u.take(s, t, int32(p))
				heap.Fix(s.class, s.at)
			}
		}
	}
}

// chooseReader returns the member that gets an unassigned partition. Beyond maxAssignorSteps, the classes take turns.
func (u *uniformAssignment) chooseReader(t msg.TopicID, p int32) *share {
	if u.exhausted() {
		u.steps++
		return u.readers[t][u.steps%len(u.readers[t])].shares[0]
	}
	s := u.leastLoaded(t)
	if near := u.leastLoadedLocal(t, p); near != nil && near.load == s.load {
		return near
	}
	return s
}

func (u *uniformAssignment) exhausted() bool { return u.steps > maxAssignorSteps }

func (u *uniformAssignment) countReaders(t msg.TopicID) int {
	n := 0
	for _, k := range u.readers[t] {
		n += len(k.shares)
	}
	return n
}

// leastLoaded returns the reader of a topic with the lowest load.
func (u *uniformAssignment) leastLoaded(t msg.TopicID) *share {
	u.steps += len(u.readers[t])
	best := u.readers[t][0].shares[0]
	for _, k := range u.readers[t][1:] {
		if s := k.shares[0]; s.load < best.load || s.load == best.load && s.order < best.order {
			best = s
		}
	}
	return best
}

// leastLoadedLocal returns the reader with the lowest load in one of the partition's racks, or nil if there is none.
func (u *uniformAssignment) leastLoadedLocal(t msg.TopicID, p int32) *share {
	if u.locality == nil {
		return nil
	}
	u.steps += len(u.readers[t])
	var best *share
	for _, k := range u.readers[t] {
		if s := k.shares[0]; u.locality.local(k.rack, t, p) && (best == nil || s.load < best.load || s.load == best.load &&
			s.order < best.order) {
			best = s
		}
	}
	return best
}

// balance moves partitions from the members with the highest load to others. Each move brings two loads closer
// together, so the loop terminates. A member that finds no receiver is tried again after others have moved partitions.
func (u *uniformAssignment) balance() {
	for moved := true; moved; {
		moved = false
		u.queue = slices.Clone(u.shares)
		for i, s := range u.queue {
			s.queue = i
		}
		heap.Init(&u.queue)
		for len(u.queue) > 0 && !u.exhausted() {
			if u.reduceLoad(u.queue[0]) {
				moved = true
			} else {
				heap.Pop(&u.queue)
			}
		}
	}
}

// changeLoad changes a member's load by one and restores the order of both heaps.
func (u *uniformAssignment) changeLoad(s *share, by int) {
	s.load += by
	heap.Fix(s.class, s.at)
	if s.queue >= 0 {
		heap.Fix(&u.queue, s.queue)
	}
}

// reduceLoad moves one partition to the reader with the lowest load among all readers of the member's topics, if that
// load is lower by at least two.
func (u *uniformAssignment) reduceLoad(s *share) bool {
	u.steps += len(s.class.topics)
	var to *share
	var topic msg.TopicID
	for _, t := range s.class.topics {
		if len(s.assigned[t]) == 0 {
			continue
		}
		if b := u.leastLoaded(t); b.load+1 < s.load && (to == nil || b.load < to.load) {
			to, topic = b, t
		}
	}
	if to == nil {
		return false
	}
	has := s.assigned[topic]
	at := u.choosePartition(s, to, topic)
	to.assigned[topic] = append(to.assigned[topic], has[at])
	if s.assigned[topic] = slices.Delete(has, at, at+1); len(has) == 1 {
		delete(s.assigned, topic)
	}
	u.changeLoad(s, -1)
	u.changeLoad(to, 1)
	return true
}

// choosePartition chooses the partition of a topic to hand over: the last one that is closer to the receiver, or simply
// the last one.
func (u *uniformAssignment) choosePartition(s, to *share, t msg.TopicID) int {
	has := s.assigned[t]
	best, gain := len(has)-1, -2
	if u.locality == nil {
		return best
	}
	for at := len(has) - 1; at >= 0 && gain < 1; at-- {
		u.steps++
		n := 0
		if u.locality.local(to.class.rack, t, has[at]) {
			n++
		}
		if u.locality.local(s.class.rack, t, has[at]) {
			n--
		}
		if n > gain {
			best, gain = at, n
		}
	}
	return best
}

// loadHeap is a heap of members, highest load first.
type loadHeap []*share

func (h loadHeap) Len() int { return len(h) }
func (h loadHeap) Less(i, j int) bool {
	return h[i].load > h[j].load || h[i].load == h[j].load && h[i].order < h[j].order
}
func (h loadHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i]; h[i].queue, h[j].queue = i, j }
func (h *loadHeap) Push(any)     { panic("group: members only leave the heap") }
func (h *loadHeap) Pop() any {
	last := len(*h) - 1
	x := (*h)[last]
	x.queue = -1
	*h = (*h)[:last]
	return x
}
