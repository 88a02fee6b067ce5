package group

import (
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// deletedTopics are topics that have been deleted. Other topics may have their names by now.
type deletedTopics []deletedTopic

type deletedTopic struct {
	name string
	id   msg.TopicID
}

func (deletedTopics) Bytes() int { return 0 }

// maxDeletions is the number of deletions that a coordinator remembers.
const maxDeletions = 1000

// deletions holds the latest notifications of deleted topics, oldest first. Inactive coordinators get them too. The
// active one may fail before it has written that the offsets are removed, or there may be none. The next coordinator
// does it then.
type deletions struct {
	notifications []deletedTopics
	// since is the index of the first notification received since the coordinator began to load the log.
	since int
}

func (d *deletions) add(topics deletedTopics) {
	if d.notifications = append(d.notifications, topics); len(d.notifications) > maxDeletions {
		d.notifications, d.since = slices.Delete(d.notifications, 0, 1), max(d.since-1, 0)
	}
}

// begin is called when the coordinator begins to load the log.
func (d *deletions) begin() { d.since = len(d.notifications) }

// all returns the ids of all remembered topics by name, last only those of the last notification.
func (d *deletions) all() map[string][]msg.TopicID  { return d.from(0) }
func (d *deletions) last() map[string][]msg.TopicID { return d.from(len(d.notifications) - 1) }

// from also returns the zero id, which offsets without a topic id have, for topics that were deleted since the
// coordinator began to load the log. For topics deleted earlier, such offsets may already belong to another topic with
// the same name.
func (d *deletions) from(first int) map[string][]msg.TopicID {
	ids := map[string][]msg.TopicID{}
	for i, topics := range d.notifications[first:] {
		for _, t := range topics {
			ids[t.name] = append(ids[t.name], t.id)
			if first+i >= d.since {
				ids[t.name] = append(ids[t.name], msg.TopicID{})
			}
		}
	}
	return ids
}

// forgetTopics removes the offsets of deleted topics, given as ids by name. Offsets of a new topic with the same name
// are kept.
func (c *core) forgetTopics(gone map[string][]msg.TopicID) {
	if len(gone) == 0 {
		return
	}
	isGone := func(at namedPartition, v offset) bool { return slices.Contains(gone[at.topic], v.topic) }
	for _, g := range c.sorted() {
		if g.mentions(gone) {
			c.dropOffsets(g, isGone)
			g.kind.forgetTopics(c, g, isGone)
		}
	}
}

// mentions reports whether the group has offsets, committed or pending, for one of the topics.
func (g *group) mentions(topics map[string][]msg.TopicID) bool {
	some := false
	for topic := range g.kind.positions(g) {
		some = some || topics[topic] != nil
	}
	for _, pending := range g.pending {
		for topic := range pending {
			some = some || topics[topic] != nil
		}
	}
	return some
}

// forgetMissedDeletions removes offsets of topics that no longer exist and that were committed before the given time.
// Earlier deletions were not reported to this coordinator, and another one may have stopped before it had written them.
// The image is at least as recent as that time. Offsets committed later may belong to a topic that the image doesn't
// have yet.
func (c *core) forgetMissedDeletions(before time.Time) {
	isGone := func(_ namedPartition, v offset) bool {
		_, there := c.image.TopicByID(v.topic)
		return !there && v.topic != (msg.TopicID{}) && v.committed < before.UnixMilli()
	}
	for _, g := range c.sorted() {
		c.dropOffsets(g, isGone)
		g.kind.forgetTopics(c, g, isGone)
	}
}
