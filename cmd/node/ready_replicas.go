package node

import (
	"fmt"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// checkReplicas returns an error unless all replicas that the metadata assigns to this node are in sync, or exempt. The replicas that
// run here are no measure: after the loss of a disk, the controller re-creates only a few at a time.
func (n *Node) checkReplicas(exempt func(msg.TopicPartition, *metadata.Partition) bool) error {
	o, behind, such := n.observe(), 0, ""
	for _, t := range o.Image.Topics() {
		for i := range t.Partitions {
			id, p := msg.TopicPartition{Topic: t.ID, Partition: int32(i)}, &t.Partitions[i]
			if o.Awaits(id, p) && (exempt == nil || !exempt(id, p)) {
				behind, such = behind+1, fmt.Sprintf("%s:%d", t.Name, i)
			}
		}
	}
	if behind > 0 {
		return fmt.Errorf("%d replicas on this node are not in sync yet, such as that of %s", behind, such)
	}
	if o.LostVote(n.o.ID) {
		return fmt.Errorf("the replica of the metadata log on node %d is not in sync yet", n.o.ID)
	}
	return nil
}
