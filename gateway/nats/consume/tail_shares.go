package consume

import (
	"cmp"
	"hash/fnv"
	"maps"
	"slices"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

// Shares. A queue group gets each record of a tail once, although the feeds of all its nodes read it. With each announcement, the leader
// tells a node which part of the records is for each group's members there, in proportion to their number. A group that the leader does
// not name gets all records. A node whose members have left before it has sent their part hands that over to another node of the group.

const (
	// Above maxNamedGroups on a topic, those on a single node are not named, which keeps announcements small. No more than maxShares are
	// named at all, which keeps them within a message.
	maxNamedGroups = 64
	maxShares      = 40_000
	// maxHandovers ends the passing on of a share among nodes that all stop.
	maxHandovers = 16
)

// groupID is a hash of a queue group's name and of the tail's subject.
type groupID uint64

func idOfGroup(subject, group string) groupID {
	h := fnv.New64a()
	h.Write([]byte(subject + " " + group))
	return groupID(h.Sum64())
}

// part is the records that fall into the slots from From up to To, of Of slots.
type part struct{ From, To, Of uint32 }

var wholePart = part{0, 1, 1}

func (p part) isEmpty() bool { return p == part{} }

// has uses Fibonacci hashing, which spreads offsets evenly also if transaction markers take every second one.
func (p part) has(partition int32, offset int64) bool {
	hash := (uint64(offset) + uint64(partition)) * 0x9e3779b97f4a7c15 >> 32
	slot := uint32(hash * uint64(p.Of) >> 32)
	return p.From <= slot && slot < p.To
}

// groupShare is the part for a group's members at one node. Lists of shares are sorted by group, and never changed.
type groupShare struct {
	Group groupID
	Part  part
}

// partOf returns a group's part, and false if the shares don't name the group.
func partOf(shares []groupShare, group groupID) (_ part, named bool) {
	i, named := slices.BinarySearchFunc(shares, group, func(s groupShare, group groupID) int { return cmp.Compare(s.Group, group) })
	if !named {
		return part{}, false
	}
	return shares[i].Part, true
}

// queueGroups has the members of the groups on a topic's tails, sorted by node.
type queueGroups map[groupID][]bus.QueueMembers

func tailSubjects(topic string) []string {
	return []string{protocol.TailSubject(topic), protocol.ASCIITailSubject(topic)}
}

func (c *Consumers) queueGroups(topic string) queueGroups {
	groups := queueGroups{}
	for _, subject := range tailSubjects(topic) {
		all := c.o.Bus.QueueMembers(subject)
		slices.SortFunc(all, func(a, b bus.QueueMembers) int { return cmp.Compare(a.Node, b.Node) })
		for _, m := range all {
			id := idOfGroup(subject, m.Group)
			if known := groups[id]; len(known) > 0 && known[len(known)-1].Node == m.Node {
				known[len(known)-1].Count += m.Count
			} else {
				groups[id] = append(known, m)
			}
		}
	}
	return groups
}

func (g queueGroups) isAt(group groupID, node msg.NodeID) bool {
	return slices.ContainsFunc(g[group], func(m bus.QueueMembers) bool { return m.Node == node })
}

func (g queueGroups) sharesOf(node msg.NodeID) (shares []groupShare) {
	for id, members := range g {
		if len(members) > 1 || len(g) <= maxNamedGroups {
			shares = append(shares, groupShare{id, partAt(members, node)})
		}
	}
	slices.SortFunc(shares, func(a, b groupShare) int { return cmp.Compare(a.Group, b.Group) })
	return shares[:min(len(shares), maxShares)]
}

func partAt(members []bus.QueueMembers, node msg.NodeID) (p part) {
	for _, m := range members {
		if m.Node == node {
			p.From, p.To = p.Of, p.Of+uint32(m.Count)
		}
		p.Of += uint32(m.Count)
	}
	switch p.To - p.From {
	case 0:
		return part{}
	case p.Of:
		return wholePart
	}
	return p
}

// nodeAfter returns the group's next node in a ring, and false if it has no other one.
func (g queueGroups) nodeAfter(group groupID, node msg.NodeID) (_ msg.NodeID, exists bool) {
	members := g[group]
	if len(members) == 0 {
		return 0, false
	}
	next := members[max(0, slices.IndexFunc(members, func(m bus.QueueMembers) bool { return m.Node > node }))].Node
	return next, next != node
}

// handOver passes a span's shares on whose groups have members only at other nodes, and returns the shares with these parts emptied.
func (c *Consumers) handOver(topic string, id msg.TopicPartition, s span, groups queueGroups) (left []groupShare) {
	passed := map[msg.NodeID][]groupShare{}
	left = slices.Clone(s.shares)
	for i, one := range s.shares {
		heir, exists := groups.nodeAfter(one.Group, c.o.Node)
		if exists && !one.Part.isEmpty() && !groups.isAt(one.Group, c.o.Node) && s.handovers < maxHandovers {
			passed[heir], left[i].Part = append(passed[heir], one), part{}
		}
	}
	for _, node := range slices.Sorted(maps.Keys(passed)) { // in a fixed order, for the simulator
		c.sendNews(node, topic, tailNews{Partition: id, From: s.next, End: s.end, Handovers: s.handovers + 1}, passed[node])
	}
	return left
}

// abandon hands over all shares of a span that this node won't send, even if it has members.
func (c *Consumers) abandon(topic string, id msg.TopicPartition, s span) {
	if s.next >= s.end || !slices.ContainsFunc(s.shares, func(one groupShare) bool { return !one.Part.isEmpty() }) {
		return
	}
	groups := c.queueGroups(topic)
	for group, members := range groups {
		groups[group] = slices.DeleteFunc(members, func(m bus.QueueMembers) bool { return m.Node == c.o.Node })
	}
	c.handOver(topic, id, s, groups)
}
