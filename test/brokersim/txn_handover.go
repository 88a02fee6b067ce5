package brokersim

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// HandOver lets leaders of partitions hand over to other replicas all the time until Check, most often those that
// coordinate transactions and groups. So coordinators move between any two steps of a client.
func (c *Cluster) HandOver() {
	c.transacts().client("operator", func(s *script) {
		for ; !c.healed; s.pause(150 * time.Millisecond) {
			t := c.topics[s.random.IntN(len(c.topics))]
			if internal := c.topicNamed([]string{msg.TransactionsTopic, msg.OffsetsTopic}[s.random.IntN(2)]); internal != nil &&
				!s.oneIn(4) {
				t = internal
			}
			id := t.partitions[s.random.IntN(len(t.partitions))]
			if n := c.leaderOf(id); n != nil {
				q := &msg.Transfer{To: msg.NoNode}
				q.Slot().Done = func(error) {}
				if err := n.inside.At(msg.PartitionName(id)).Post(q); err != nil {
					q.Refuse(err)
				}
			}
		}
	})
}
