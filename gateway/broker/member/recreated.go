package member

import (
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
)

// maxFormerTopics bounds Member.formerTopics, since a pattern may match ever new topics.
const maxFormerTopics = 1000

// noteFormerTopic is called before a partition is removed. The client may still commit the records that it has got.
func (m *Member) noteFormerTopic(p *partition) {
	if !p.delivered || m.settings.Managed || m.settings.Proxied {
		return
	}
	if m.formerTopics == nil || len(m.formerTopics) >= maxFormerTopics {
		m.formerTopics = map[Place]msg.TopicID{}
	}
	m.formerTopics[p.place] = p.id.Topic
}

// bindToTopics gives offsets without a topic id that of their partition's last records. The coordinator then rejects those of a deleted
// topic, which would skip the records of a new one with its name.
func (m *Member) bindToTopics(offsets []model.Position) {
	for i := range offsets {
		o := &offsets[i]
		if o.TopicID != (msg.TopicID{}) || m.settings.Managed || m.settings.Proxied {
			continue
		}
		at := Place{o.Topic, o.Partition}
		o.TopicID = m.formerTopics[at]
		if p := m.partition(at); p != nil && p.delivered {
			o.TopicID = p.id.Topic
		}
	}
}
