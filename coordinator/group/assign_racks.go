package group

import (
	"slices"

	"github.com/troupe/troupe/actors/msg"
)

// A member can read from a replica in its own rack if there is one (KIP-392). So partitions go to members in the racks
// of their replicas, as far as an even distribution allows (KIP-881, here for the coordinator's assignors).

// locality holds the racks of each partition's replicas. It is nil if racks don't matter.
type locality struct {
	number map[string]int // by rack name
	of     map[msg.TopicID][][]int
}

// noRack is the number of an unknown rack, or one without replicas.
const noRack = -1

// localityOf returns nil if racks make no difference: no member is in a rack with replicas, or every partition has a
// replica in all racks.
func localityOf(q assignorInput) *locality {
	if q.racks == nil {
		return nil
	}
	l := &locality{number: map[string]int{}, of: map[msg.TopicID][][]int{}}
	for _, t := range q.topics.order() {
		l.of[t] = make([][]int, len(q.racks[t]))
		for p, names := range q.racks[t] {
			l.of[t][p] = l.numbers(names)
		}
	}
	everywhere := true
	for _, partitions := range l.of {
		for _, racks := range partitions {
			everywhere = everywhere && len(racks) == len(l.number)
		}
	}
	inOne := slices.ContainsFunc(q.members, func(m subscriber) bool { return l.rack(m.rack) != noRack })
	if everywhere || !inOne {
		return nil
	}
	return l
}

// numbers returns the numbers of racks, without duplicates.
func (l *locality) numbers(names []string) []int {
	var all []int
	for _, name := range names {
		if name == "" {
			continue
		}
		n, known := l.number[name]
		if !known {
			n = len(l.number)
			l.number[name] = n
		}
		if !slices.Contains(all, n) {
			all = append(all, n)
		}
	}
	return all
}

func (l *locality) rack(name string) int {
	if l == nil {
		return noRack
	}
	if n, known := l.number[name]; known {
		return n
	}
	return noRack
}

// racks returns the racks in which a partition has replicas.
func (l *locality) racks(t msg.TopicID, p int32) []int {
	if l == nil || int(p) >= len(l.of[t]) {
		return nil
	}
	return l.of[t][p]
}

// local reports whether a partition has a replica in a rack.
func (l *locality) local(rack int, t msg.TopicID, p int32) bool {
	return slices.Contains(l.racks(t, p), rack)
}

// localize moves partitions to members in the racks of their replicas. A member that has a remote partition gives it to
// a reader in one of the partition's racks. In return it gets a partition that is no worse for it, or none if the
// receiver has one partition less. Each step makes more partitions local, so the loop terminates.
func (u *uniformAssignment) localize() {
	if u.locality == nil {
		return
	}
	u.recordHolders()
	for moved := true; moved; {
		moved = false
		u.listOffers()
		for _, t := range u.order {
			for p := range u.holder[t] {
				moved = !u.exhausted() && u.makeLocal(t, int32(p)) || moved
			}
		}
	}
	u.buildAssignments()
}

// offered is a partition that its member would give to another rack.
type offered struct {
	topic     msg.TopicID
	partition int32
}

// offerKey is a class of members, and a rack that they would give partitions to. The partitions under anyRack have no
// replica in the class's own rack.
type offerKey struct {
	class *class
	to    int
}

const anyRack = -2

// recordHolders records the member that holds each partition, and the highest load.
func (u *uniformAssignment) recordHolders() {
	u.holder = map[msg.TopicID][]*share{}
	for t := range u.taken {
		u.holder[t] = make([]*share, u.topics[t])
	}
	for _, s := range u.shares {
		u.maxLoad = max(u.maxLoad, s.load)
		s.holds = make(map[msg.TopicID]int, len(s.assigned))
		for t, partitions := range s.assigned {
			s.holds[t] = len(partitions)
			for _, p := range partitions {
				u.holder[t][p] = s
			}
		}
	}
}

// buildAssignments builds the members' assignments from what recordHolders and the later exchanges recorded.
func (u *uniformAssignment) buildAssignments() {
	for _, s := range u.shares {
		s.assigned = assignment{}
	}
	for _, t := range u.order {
		for p, s := range u.holder[t] {
			if s != nil {
				s.assigned[t] = append(s.assigned[t], int32(p))
			}
		}
	}
}

// listOffers lists the partitions that each member would give to each rack: those with a replica there, and, for any
// rack, those without a replica in the member's own rack.
func (u *uniformAssignment) listOffers() {
	u.offers = map[offerKey][]offered{}
	for _, t := range u.order {
		for p, s := range u.holder[t] {
			if s == nil {
				continue
			}
			one := offered{t, int32(p)}
			here := s.class.rack
			for _, r := range u.locality.racks(t, one.partition) {
				if r != here {
					u.offers[offerKey{s.class, r}] = append(u.offers[offerKey{s.class, r}], one)
				}
			}
			if !u.locality.local(here, t, one.partition) {
				u.offers[offerKey{s.class, anyRack}] = append(u.offers[offerKey{s.class, anyRack}], one)
			}
		}
	}
}

// makeLocal moves a partition that isn't local to a member in one of its racks, if possible.
func (u *uniformAssignment) makeLocal(t msg.TopicID, p int32) bool {
	u.steps++
	s := u.holder[t][p]
	if s == nil || u.locality.local(s.class.rack, t, p) {
		return false
	}
	for _, k := range u.readers[t] {
		u.steps++
		if u.locality.local(k.rack, t, p) && (u.handOver(s, k, t, p) || u.exchange(s, k, t, p)) {
			return true
		}
	}
	return false
}

// handOver gives a partition to a member of class k that has one partition less, if the distribution stays as even as
// it is. That requires that s has the highest load of all, and that no other reader of the topic, or of the receiver's
// topics, has less than the receiver.
func (u *uniformAssignment) handOver(s *share, k *class, t msg.TopicID, p int32) bool {
	to := k.shares[0]
	if s.load != u.maxLoad || to.load+1 != s.load || u.leastLoaded(t).load < to.load {
		return false
	}
	for other := range to.holds {
		if to.holds[other] > 0 && u.leastLoaded(other).load < to.load {
			return false
		}
	}
	u.reassign(to, t, p)
	u.changeLoad(s, -1)
	u.changeLoad(to, 1)
	return true
}

// exchange gives a partition to a member of class k, which reads the same topics as s and is in one of the partition's
// racks. In return, s gets a partition that is no worse for it.
func (u *uniformAssignment) exchange(s *share, k *class, t msg.TopicID, p int32) bool {
	if k.kind != s.class.kind {
		return false
	}
	for _, key := range []offerKey{{k, s.class.rack}, {k, anyRack}} {
		for len(u.offers[key]) > 0 {
			u.steps++
			list := u.offers[key]
			one := list[len(list)-1]
			u.offers[key] = list[:len(list)-1]
			x := u.holder[one.topic][one.partition]
			if x.class != k || key.to == anyRack && u.locality.local(k.rack, one.topic, one.partition) {
				continue // already exchanged
			}
			u.reassign(s, one.topic, one.partition)
			u.reassign(x, t, p)
			return true
		}
	}
	return false
}

// reassign moves a partition to a member. The caller adjusts the loads.
func (u *uniformAssignment) reassign(to *share, t msg.TopicID, p int32) {
	u.holder[t][p].holds[t]--
	u.holder[t][p] = to
	to.holds[t]++
}
