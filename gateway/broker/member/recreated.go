package member

import (
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
)

// maxFormerTopics bounds Member.formerTopics, since a pattern may match ever new topics.
const maxFormerTopics = 1000

// noteFormerTopic is called before a partition is removed. The client may still commit the records that it has got.
func (m *Member) noteFormerTopic(p *partition) {
	if p.deliveredEnd == 0 || m.settings.Managed || m.settings.Proxied {
		return
	}
	if m.formerTopics == nil || len(m.formerTopics) >= maxFormerTopics {
		m.formerTopics = map[Place]msg.TopicID{}
	}
	m.formerTopics[p.place] = p.id.Topic
}

// bindToTopics gives offsets without a topic id that of the records which they can be behind. The coordinator then rejects those of a
// deleted topic, which would skip the records of a new one with its name, unless they are 0.
func (m *Member) bindToTopics(offsets []model.Position) {
	for i := range offsets {
		o := &offsets[i]
		if o.TopicID != (msg.TopicID{}) || o.Offset == 0 || m.settings.Managed || m.settings.Proxied {
			continue
		}
		at := Place{o.Topic, o.Partition}
		o.TopicID = m.formerTopics[at]
		if p := m.partition(at); p != nil && p.deliveredEnd > 0 {
			if o.TopicID == (msg.TopicID{}) || o.Offset <= max(p.deliveredEnd, p.position) {
				o.TopicID = p.id.Topic
			}
		}
	}
}
