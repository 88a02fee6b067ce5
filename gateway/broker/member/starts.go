package member

import (
	"slices"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
)

// A member with the reset latest begins at the ends of its partitions. Unless those are stored, the next session begins at later ends, and
// skips the records in between. With earliest, nobody would count the records that retention deletes before they are read. So a member
// that has asked for latest commits its starts as soon as they are known, and any other one from its first commit on. A managed client sees
// each assignment, and decides all this by itself. It may look for the end later than its session, and would then replace a stored start.

// TopicSize is the id of a topic and its number of partitions. It is zero for an unknown topic.
type TopicSize struct {
	ID         msg.TopicID
	Partitions int32
}

// noteTopicSizes remembers the size that each of the member's topics had when the member first saw it. One that was deleted and
// created again counts as having had no partitions, since all its records are later than the member's start.
func (m *Member) noteTopicSizes() {
	if m.SizeOf == nil || m.settings.Managed || m.settings.Reset != model.FromLatest {
		return
	}
	sizes := make(map[string]TopicSize, len(m.firstSizes))
	note := func(topic string) {
		size := m.SizeOf(topic)
		first, seen := m.firstSizes[topic]
		if seen && (size.ID == first.ID || size.Partitions == 0) {
			size = first
		} else if seen {
			size.Partitions = 0
		}
		if seen || size.Partitions > 0 {
			sizes[topic] = size
		}
	}
	for _, topic := range m.settings.Topics {
		note(topic)
	}
	for i, p := range m.partitions { // those of a pattern
		if i == 0 || p.place.Topic != m.partitions[i-1].place.Topic {
			note(p.place.Topic)
		}
	}
	m.firstSizes = sizes
}

// isAdded reports whether a partition was added to a topic that the member was reading. All its records are then later than the start.
func (m *Member) isAdded(p *partition) bool {
	first := m.firstSizes[p.place.Topic]
	return first.ID == p.id.Topic && p.place.Partition >= first.Partitions
}

// noteStart handles the offset at which a partition begins.
func (m *Member) noteStart(p *partition) {
	p.done, p.startUnstored = p.position, !m.settings.Managed
	switch {
	case slices.ContainsFunc(m.partitions, func(other *partition) bool { return other.start != nil && other.retryAt.IsZero() }):
		// One commit is enough for all. A partition that has failed before may take long, so it is not awaited.
	case m.settings.AutoCommit:
		m.commitAcknowledged(Commit{}, m.epoch, nil)
	case m.hasCommitted || m.storesAtOnce():
		m.storeStarts(nil)
	}
}

// storesAtOnce is false for the REST proxy: latest is its default, and its consumers may have been told to commit nothing.
func (m *Member) storesAtOnce() bool {
	return m.settings.Reset == model.FromLatest && !m.settings.Proxied
}

// repeatStarts follows each heartbeat, since the commit of a start may have failed, and the client need never commit.
func (m *Member) repeatStarts() {
	if m.storesAtOnce() {
		m.storeStarts(nil)
	}
}

// storeStarts commits the starts that the coordinator has not confirmed, except in the partitions of named. They have a commit of their
// own, so the response to the client's has only what it has sent.
func (m *Member) storeStarts(named []model.Position) {
	for _, o := range named {
		if p := m.partition(Place{o.Topic, o.Partition}); p != nil && p.isOf(o.TopicID) && o.Offset >= 0 {
			p.startUnstored = false
		}
	}
	var starts []msg.CommittedOffset
	for _, p := range m.partitions {
		// The client may have committed delivered records at another node. Only a start at latest is worth the risk of undoing that.
		isUnread := p.deliveredEnd == 0
		if p.startUnstored && (isUnread && m.storesAtOnce() || !m.transacts && (isUnread || m.settings.Reset != model.FromEarliest)) {
			starts = append(starts, msg.CommittedOffset{
				Topic: p.place.Topic, TopicID: p.id.Topic, Partition: p.place.Partition, Offset: p.committed, LeaderEpoch: -1,
			})
		}
	}
	m.commit(Commit{}, m.epoch, starts)
}

// CommittedInTransaction means that the client commits past its session. A start could undo such a commit, so none is stored any more,
// except one at latest in a partition that has delivered nothing.
func (m *Member) CommittedInTransaction() { m.transacts = true }
