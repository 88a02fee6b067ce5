package replicas

import (
	"fmt"
	"maps"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// loggedLosses is how many lost partitions the log names.
const loggedLosses = 10

// noteLosses tells the replicas here which other replicas are gone, and logs the partitions that have none left. It goes through the
// partitions only if a node's directory has come or gone.
func (r *Set) noteLosses(i *metadata.Image) {
	directories := map[msg.NodeID]string{}
	for _, n := range i.Nodes() {
		if !n.Fenced || !n.Leaving {
			directories[n.ID] = n.Directory
		}
	}
	if maps.Equal(directories, r.directories) {
		return
	}
	r.directories = directories
	var lost []string
	for _, t := range i.Topics() {
		for number := range t.Partitions {
			p := &t.Partitions[number]
			if goneReplicas(i, p) == nil {
				continue
			}
			if i.Lost(p) {
				lost = append(lost, fmt.Sprintf("%s:%d", t.Name, number))
			}
			partition, runs := r.o.Host.Partition(msg.TopicPartition{Topic: t.ID, Partition: int32(number)})
			if own, mine := r.replica(t, number); mine && runs {
				r.assign(i, partition, p, own.RaftID)
			}
		}
	}
	if len(lost) > 0 {
		r.o.Log.Error().Int("partitions", len(lost)).Strs("first", lost[:min(len(lost), loggedLosses)]).
			Msg("partitions have lost all their replicas, and are offline: start their nodes with their old data directories, or " +
				"start the partitions empty with `troupe partition recover --lost --unsafe`")
	}
}

// goneReplicas returns msg.Assign.Gone.
func goneReplicas(i *metadata.Image, p *metadata.Partition) (raftIDs []uint64) {
	for _, at := range p.Replicas {
		if i.Gone(p, at) {
			raftIDs = append(raftIDs, at.RaftID)
		}
	}
	return raftIDs
}
