package explain

import (
	"strings"
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/nodehealth"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/broker/admin"
)

type ledBy msg.NodeID

func (node ledBy) Leadership(msg.TopicPartition) (msg.Leadership, bool) {
	return msg.Leadership{Leader: msg.NodeID(node)}, true
}

func TestFullDiskOfTheCoordinatorIsNotBlamedOnClients(t *testing.T) {
	image := metadatatest.New(t).Topic(msg.OffsetsTopic, msg.TopicID{1}, 1).Image()
	for sick, want := range map[msg.NodeID]string{1: lagFullDisk, 2: lagNoOwner} {
		in := inquiry{Client: &admin.Client{Options: admin.Options{Image: func() *metadata.Image { return image }, Directory: ledBy(1),
			Health: func(node msg.NodeID) (s nodehealth.Status, known bool) {
				if node == sick {
					s.Sick = msg.FullDisk
				}
				return s, true
			}}}}
		counts := countsOf(&msg.DescribedShare{Lag: 9})
		q := Queue{Total: counts, Partitions: []QueuePartition{{QueueCounts: counts}}, fullDisk: in.fullDiskOf("g")}
		q.judge(trend{}, 0)
		s := GroupStory{State: "Empty", Partitions: []GroupPartition{{Topic: "t", Committed: 1, End: 10, Lag: 9}}, fullDisk: q.fullDisk}
		s.judge(trend{}, -1)
		for _, got := range [][2]string{{q.Verdict.Reason, q.Verdict.Why}, {q.Partitions[0].Reason, q.Partitions[0].Why},
			{s.Verdict.Reason, s.Verdict.Why}, {s.Partitions[0].Reason, s.Partitions[0].Why}} {
			if got[0] != want || strings.Contains(got[1], "node 1, has a full disk") != (sick == 1) {
				t.Errorf("with a full disk on node %d: got %q, want the reason %q", sick, got, want)
			}
		}
	}
}
