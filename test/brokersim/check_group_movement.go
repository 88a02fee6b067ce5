package brokersim

import (
	"encoding/binary"
	"maps"
	"slices"

	"github.com/troupe/troupe/actors/msg"
)

// groupMovement checks that a coordinator's assignment gives every member an equal share, give or take one partition,
// and moves no more partitions than necessary: members that were in the group before lose only what exceeds their
// share. Partitions of members that have left may go to a single one first.
type groupMovement struct {
	book *groupBook
	// members are those of the group, target is their target assignment, and before the previous one, as far as they
	// are in the log.
	members        map[string]bool
	target, before map[string][]int32
	// compares is true once the group has had a target in its current life.
	compares bool
}

// forget forgets all members.
func (k *groupMovement) forget() {
	k.members, k.target, k.before, k.compares = map[string]bool{}, map[string][]int32{}, map[string][]int32{}, false
}

// wrote handles a record about a member, or about the target as a whole, which completes it.
func (k *groupMovement) wrote(kind int16, member string, value []byte) {
	switch {
	case kind == MemberKey && value == nil:
		delete(k.members, member)
	case kind == MemberKey:
		k.members[member] = true
	case kind == targetMemberKey && value == nil:
		delete(k.target, member)
		delete(k.before, member)
	case kind == targetMemberKey:
		k.target[member] = targetOf(value, k.book.group.o.speak[0] == streaming)
		if !k.members[member] {
			k.before[member] = k.target[member] // a static member that returns with another id
		}
	case kind == targetKey && value != nil:
		k.compare()
		k.before, k.compares = maps.Clone(k.target), true
	}
}

// targetOf decodes the partitions of the only topic. After a version there are compact arrays, of topics and of their
// partitions. Active tasks have the topic id zero, and come before standbys.
func targetOf(value []byte, tasks bool) (all []int32) {
	topics, used := binary.Uvarint(value[2:])
	if topics < 2 || tasks && msg.TopicID(value[2+used:]) != (msg.TopicID{}) {
		return nil
	}
	rest := value[2+used+len(msg.TopicID{}):]
	n, used := binary.Uvarint(rest)
	for i := range int(n) - 1 {
		all = append(all, int32(binary.BigEndian.Uint32(rest[used+4*i:])))
	}
	return all
}

// compare compares a target with the previous one. A group that has just changed its protocol begins with what its
// members own.
func (k *groupMovement) compare() {
	if !k.compares || len(k.members) == 0 || k.givesOrphans() {
		return
	}
	name, partitions, moved := k.book.group.name, len(k.book.group.topic.partitions), 0
	var had []int
	for member := range k.members {
		had = append(had, len(k.before[member]))
		for _, p := range k.before[member] {
			if !slices.Contains(k.target[member], p) {
				moved++
			}
		}
		share, n := partitions/len(k.members), len(k.target[member])
		if n < share || n > share+1 || n > share && partitions%len(k.members) == 0 {
			k.book.violated("group movement", "group %s: of %d partitions for %d members, %s is to have %d", name, partitions,
				len(k.members), member, n)
		}
	}
	if must := excess(had, partitions); moved > must {
		k.book.violated("group movement", "group %s: %d partitions of %d move, and %d had to: %v became %v", name, moved, partitions, must,
			k.before, k.target)
	}
}

// givesOrphans reports whether the target differs from the previous one only by partitions that nobody had, and one member gets.
func (k *groupMovement) givesOrphans() bool {
	had := map[int32]bool{}
	for _, partitions := range k.before {
		for _, p := range partitions {
			had[p] = true
		}
	}
	changed := 0
	for member := range k.members {
		before, now := k.before[member], k.target[member]
		if slices.Equal(before, now) {
			continue
		}
		changed++
		for _, p := range before {
			if !slices.Contains(now, p) {
				return false
			}
		}
		for _, p := range now {
			if had[p] && !slices.Contains(before, p) {
				return false
			}
		}
	}
	return changed == 1
}

// excess returns how many partitions exceed an even share, if the members with the most partitions get the larger
// shares.
func excess(had []int, partitions int) (n int) {
	slices.Sort(had)
	slices.Reverse(had)
	for i, load := range had {
		share := partitions / len(had)
		if i < partitions%len(had) {
			share++
		}
		n += max(0, load-share)
	}
	return n
}
