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

// bindToTopics fills in a missing topic id with the id of the topic from which the client got its records. The coordinator then rejects an
// offset of a deleted topic, which would skip records in a recreated topic. Offset 0 skips nothing, so it gets no id.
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
