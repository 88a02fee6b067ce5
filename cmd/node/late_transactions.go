package node

import (
	"fmt"
	"slices"

	"github.com/troupe/troupe/actors/msg"
)

// lateTransactions lists the partitions led by this node whose oldest open transaction is late: its coordinator should have ended it, so it
// probably hangs. Such a partition is never idle. The margin of a third gives Kafka's 20 minutes with the default timeout.
func (n *Node) lateTransactions() []msg.TopicPartition {
	now := n.o.Clock.Now()
	before := now.UnixMilli() - n.intConfig("transaction.max.timeout.ms")*4/3
	return slices.DeleteFunc(n.actors.host.InTransaction(), func(id msg.TopicPartition) bool {
		p, hosted := n.actors.host.Partition(id)
		if !hosted {
			return true
		}
		state := p.View().State()
		return !state.ServesAsLeader(n.o.ID, now) || state.TransactionWrittenAt == 0 || state.TransactionWrittenAt >= before
	})
}

// nameLateTransactions returns those of lateTransactions that the reader sees, as TOPIC:PARTITION.
func (n *Node) nameLateTransactions(sees func(topic string) bool) (names []string) {
	for _, id := range n.lateTransactions() {
		if topic, exists := n.Image().TopicByID(id.Topic); exists && sees(topic.Name) {
			names = append(names, fmt.Sprintf("%s:%d", topic.Name, id.Partition))
		}
	}
	slices.Sort(names)
	return names
}
