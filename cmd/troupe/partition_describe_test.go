package main

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/ops/overview"
)

// Until the cluster fences a frozen node, the metadata shows it as a leader that is in sync.
func TestPartitionDescribeNamesANodeThatDoesNotRespond(t *testing.T) {
	var v clusterView
	v.Nodes = []overview.Node{{ID: 1, State: overview.Silent + ", draining"}, {ID: 2, State: overview.Alive}}
	metadata := kmsg.MetadataResponseTopicPartition{Leader: 1, Replicas: []int32{1, 2}, ISR: []int32{1, 2}}
	got := v.describe(chosen{"orders", 0}, metadata).Replicas
	if got[0].Why != "its node does not respond" || got[1].Why != "" {
		t.Errorf("got %+v, want that only node 1 does not respond", got)
	}
}
