package health

import (
	"fmt"
	"slices"

	"github.com/troupe/troupe/actors/msg"
)

// LateTransactions lists the partitions led by this node whose oldest open transaction is late: its coordinator should have ended it, so it
// probably hangs. Such a partition is never idle. The margin of a third gives Kafka's 20 minutes with the default timeout.
func (c *Checker) LateTransactions() []msg.TopicPartition {
	now := c.Clock.Now()
	before := now.UnixMilli() - c.MaxTransactionMillis*4/3
	return slices.DeleteFunc(c.Host.InTransaction(), func(id msg.TopicPartition) bool {
		p, hosted := c.Host.Partition(id)
		if !hosted {
			return true
		}
		state := p.View().State()
		return !state.ServesAsLeader(c.Node.ID, now) || state.TransactionWrittenAt == 0 || state.TransactionWrittenAt >= before
	})
}

// nameLateTransactions returns those of LateTransactions that the reader sees, as TOPIC:PARTITION.
func (c *Checker) nameLateTransactions(sees func(topic string) bool) (names []string) {
	for _, id := range c.LateTransactions() {
		if topic, exists := c.Image().TopicByID(id.Topic); exists && sees(topic.Name) {
			names = append(names, fmt.Sprintf("%s:%d", topic.Name, id.Partition))
		}
	}
	slices.Sort(names)
	return names
}
