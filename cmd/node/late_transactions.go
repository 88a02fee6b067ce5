package node

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/validate"
)

// lateBefore returns the time in milliseconds before which a transaction's last write makes it late: its coordinator should have ended
// it, so it probably hangs. The margin of a third gives Kafka's 20 minutes with the default timeout.
func (n *Node) lateBefore(now time.Time) int64 {
	timeout := validate.NewConfigs(n.o.ID, n.static()).BrokerNumber(n.Image(), "transaction.max.timeout.ms")
	return now.UnixMilli() - int64(timeout)*4/3
}

func hasLateTransaction(state *msg.State, lateBefore int64) bool {
	return state.TransactionWrittenAt != 0 && state.TransactionWrittenAt < lateBefore
}

// lateTransactions names the partitions led by this node whose oldest open transaction is late. Such a partition is never idle.
func (n *Node) lateTransactions(sees func(topic string) bool) (names []string) {
	now := n.o.Clock.Now()
	before := n.lateBefore(now)
	for _, id := range n.actors.host.Open() {
		p, hosted := n.actors.host.Partition(id)
		topic, exists := n.Image().TopicByID(id.Topic)
		if !hosted || !exists {
			continue
		}
		if state := p.View().State(); state.ServesAsLeader(n.o.ID, now) && hasLateTransaction(state, before) && sees(topic.Name) {
			names = append(names, fmt.Sprintf("%s:%d", topic.Name, id.Partition))
		}
	}
	slices.Sort(names)
	return names
}
