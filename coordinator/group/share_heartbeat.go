package group

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

// heartbeatShare handles the heartbeat of a member of a share group. An earlier epoch is accepted, as nothing depends on it.
func (c *core) heartbeatShare(q *msg.HeartbeatShare) error {
	if err := checkShareHeartbeat(q); err != nil {
		return err
	}
	g, k, err := c.shareGroup(q.Group, q.Epoch == 0)
	if err != nil {
		return err
	}
	m := k.members.get(q.MemberID)
	switch {
	case m == nil && q.Epoch != 0:
		return msg.Errorf(kerr.UnknownMemberID, "Member %.255s is not a member of group %.255s.", q.MemberID, q.Group)
	case m == nil && len(k.members.list) >= c.settings.shareMaxSize:
		return msg.Errorf(kerr.GroupMaxSizeReached, "joining group %.255q: it has the %d members that group.share.max.size allows", g.id,
			c.settings.shareMaxSize)
	case q.Epoch == leaveEpoch:
		c.removeShareMember(g, k, m)
		c.addEvent(g, memberLeft, m.id, 0, "")
		q.NewEpoch = leaveEpoch
		return nil
	case q.Epoch > k.epoch:
		return msg.Errorf(kerr.FencedMemberEpoch, "the member has epoch %d, and its group only %d: join again", q.Epoch, k.epoch)
	}
	if m, err = c.updateShareMember(g, k, m, q); err != nil {
		return err
	}
	c.assignShare(g, k, m)
	c.renewShareSession(g, k, m)
	q.NewEpoch, q.Interval, m.confirmed = m.epoch, k.times.heartbeat, max(m.confirmed, q.Epoch)
	if q.Topics != nil || m.confirmed < m.changedIn {
		q.Assignment = new(c.describeAssignment(m.assigned))
	}
	return nil
}

func checkShareHeartbeat(q *msg.HeartbeatShare) error {
	invalid := func(why string) error { return msg.Errorf(kerr.InvalidRequest, "%s", why) }
	switch {
	case q.Group == "":
		return invalid("GroupId can't be empty.")
	case q.MemberID == "":
		return invalid("MemberId can't be empty.")
	case q.Rack != nil && *q.Rack == "":
		return invalid("RackId can't be empty.")
	case q.Epoch == 0 && len(q.Topics) == 0:
		return invalid("SubscribedTopicNames must be set in first request.")
	case q.Epoch < leaveEpoch:
		return invalid("MemberEpoch is invalid.")
	}
	return nil
}

// updateShareMember stores what a heartbeat says about a member, which is nil if it is new.
func (c *core) updateShareMember(g *group, k *shared, m *shareMember, q *msg.HeartbeatShare) (*shareMember, error) {
	isNew, growth := m == nil, 0
	if isNew {
		m, growth = &shareMember{id: q.MemberID}, memberOverhead+len(q.MemberID)+len(g.id)
	}
	topics, rack := m.topics, cmp.Or(q.Rack, m.rack)
	if q.Topics != nil {
		topics = slices.Compact(slices.Sorted(slices.Values(q.Topics)))
	}
	subscribes := isNew || !slices.Equal(topics, m.topics)
	if !subscribes && orEmpty(rack) == orEmpty(m.rack) && q.ClientID == m.clientID && q.ClientHost == m.clientHost {
		return m, nil
	}
	growth += sizeOfNames(topics) + len(q.ClientID) + len(orEmpty(rack)) - sizeOfNames(m.topics) - len(m.clientID) - len(orEmpty(m.rack))
	if err := c.reserve(g.id, growth, kerr.GroupMaxSizeReached); err != nil {
		return nil, err
	}
	m.topics, m.rack, m.clientID, m.clientHost = topics, rack, q.ClientID, q.ClientHost
	c.write(shareMemberRecord(g.id, m))
	if subscribes {
		c.raiseShareEpoch(g, k)
	}
	if isNew {
		k.members.add(m.id, m)
		c.addEvent(g, memberJoined, m.id, 0, "")
	}
	return m, nil
}

func (c *core) removeShareMember(g *group, k *shared, m *shareMember) {
	k.members.remove(m.id)
	c.write(tombstone(shareMemberKeyOf(g.id, m.id)))
	c.raiseShareEpoch(g, k)
}

func (c *core) raiseShareEpoch(g *group, k *shared) {
	k.epoch++
	c.write(shareGroupRecord(g.id, k.epoch))
}

func (c *core) renewShareSession(g *group, k *shared, m *shareMember) {
	if k.times.image != c.image {
		k.times = c.resolveTimes(g, typeShare)
	}
	m.lastSeen, m.deadline = c.now, c.now.Add(k.times.sessionTimeout)
	c.setAlarm(g, m.deadline)
}

// assignShare brings a member's assignment up to date. A change always comes with an epoch that the member has not had.
func (c *core) assignShare(g *group, k *shared, m *shareMember) {
	if m.epoch == k.epoch && m.image == c.image {
		return
	}
	if next := c.sharePartitions(k, m); m.assigned == nil || !next.equal(m.assigned) {
		if m.epoch == k.epoch {
			c.raiseShareEpoch(g, k)
		}
		c.charge(g, max(0, next.size()-m.assigned.size()))
		m.assigned, m.changedIn = next, k.epoch
	}
	m.epoch, m.image = k.epoch, c.image
}

// sharedPairs is the number of pairs of a member and a partition of a topic up to which each member gets each partition. Every fetch
// looks at all partitions of its member.
const sharedPairs = 4096

// sharePartitions returns the partitions of a member. In a large group they are dealt out in turn, each to at least two members.
func (c *core) sharePartitions(k *shared, m *shareMember) assignment {
	all := assignment{}
	for _, name := range m.topics {
		t, exists := c.image.Topic(name)
		if !exists {
			continue
		}
		each, readers, place := max(2, (sharedPairs+len(t.Partitions)-1)/max(1, len(t.Partitions))), 1, 0
		if len(k.members.list) > each {
			readers, place = k.placeAmongReaders(m, name)
		}
		for p := range len(t.Partitions) {
			if (place+readers-p*each%readers)%readers < each {
				all[t.ID] = append(all[t.ID], int32(p))
			}
		}
	}
	return all
}

// placeAmongReaders returns how many members read a topic of m, and how many of them come before m.
func (k *shared) placeAmongReaders(m *shareMember, topic string) (readers, place int) {
	for _, other := range k.members.list {
		if other == m {
			place = readers
		}
		if other.reads(topic) {
			readers++
		}
	}
	return readers, place
}
