package rest

import "github.com/troupe/troupe/gateway/broker/model"

// renewalsPerRetention is how often offsets are renewed within offsets.retention.minutes.
const renewalsPerRetention = 10

// renewOffsets commits the offsets of assigned partitions again, as Kafka's automatic commits do. No member keeps them from expiring. It
// leaves out those that somebody else has changed, and tries again next time if it fails.
func (c *consumer) renewOffsets(q *request) {
	now := q.api.o.Clock.Now()
	if now.Sub(c.renewed) < c.broker.OffsetsRetention()/renewalsPerRetention {
		return
	}
	c.renewed = now
	committed, _ := c.committed(q.Context(), q.client)
	var all []model.Position
	for _, at := range c.assigned {
		if o, exists := committed[at]; exists && o.Error == nil && o.Offset == c.lastCommitted[at] {
			o.TopicID = c.topicIDs[at.Topic]
			all = append(all, o)
		}
	}
	if all != nil {
		_, _ = c.broker.GroupClient().Commit(q.Context(), q.client, c.id.group, all)
	}
}
