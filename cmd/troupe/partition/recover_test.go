package partition

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/cmd/troupe/clusterview"
	"github.com/troupe/troupe/gateway/ops/overview"
)

func TestForcedRecoveryWaitsOnlyForPartitionsWithARunningMajority(t *testing.T) {
	for _, c := range []struct {
		replicas []int32
		want     int
	}{{[]int32{1, 2, 3}, 1}, {[]int32{1, 2}, 1}, {[]int32{1}, 0}, {[]int32{1, 3, 4}, 0}, {[]int32{1, 2, 3, 4}, 0}} {
		v := clusterview.View{Cluster: overview.Cluster{
			Nodes: []overview.Node{{ID: 1, State: overview.Alive}, {ID: 2, State: overview.Alive}, {ID: 3, State: overview.Fenced}},
			Topics: []kmsg.MetadataResponseTopic{
				{Topic: new("orders"), Partitions: []kmsg.MetadataResponseTopicPartition{{Leader: -1, Replicas: c.replicas}}},
			},
		}}
		if got := withRunningMajority(&v, []clusterview.Partition{{Topic: "orders", Partition: 0}}); got != c.want {
			t.Errorf("replicas on %v: got %d, want %d", c.replicas, got, c.want)
		}
	}
}

func TestForcedRecoveryEndsWhenADrainedNodeLeads(t *testing.T) {
	v := &clusterview.View{Cluster: overview.Cluster{
		Nodes:  []overview.Node{{ID: 1, State: overview.Alive + ", draining"}},
		Topics: []kmsg.MetadataResponseTopic{{Topic: new("orders"), Partitions: []kmsg.MetadataResponseTopicPartition{{Leader: 1}}}},
	}}
	if got := ledAgain([]clusterview.Partition{{Topic: "orders", Partition: 0}})(v, nil); !got.Finished {
		t.Errorf("got %q, want the end of the wait", got.Says)
	}
}

func TestRecoveryOfLostPartitionsDoesNotWaitForHiddenOnes(t *testing.T) {
	v := &clusterview.View{Cluster: overview.Cluster{Hidden: make([]kmsg.MetadataResponseTopic, 1)}}
	if got := ledAgain([]clusterview.Partition{{Topic: "orders", Partition: 0}})(v, nil); !got.Finished ||
		!strings.Contains(got.Says, "need Describe") {
		t.Errorf("got %+v, want the end of the wait, and the missing permission", got)
	}
}
