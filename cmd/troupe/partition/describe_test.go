package partition

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/clusterview"
	"github.com/troupe/troupe/gateway/ops/adminapi"
	"github.com/troupe/troupe/gateway/ops/overview"
)

// Until the cluster fences a frozen node, the metadata shows it as a leader that is in sync.
func TestPartitionDescribeNamesANodeThatDoesNotRespond(t *testing.T) {
	var v clusterview.View
	v.Nodes = []overview.Node{{ID: 1, State: overview.Silent + ", draining"}, {ID: 2, State: overview.Alive}}
	metadata := kmsg.MetadataResponseTopicPartition{Leader: 1, Replicas: []int32{1, 2}, ISR: []int32{1, 2}}
	got := describePartition(&v, clusterview.Partition{Topic: "orders", Partition: 0}, metadata).Replicas
	if got[0].Why != "its node does not respond" || got[1].Why != "" {
		t.Errorf("got %+v, want that only node 1 does not respond", got)
	}
}

func TestPartitionDescribeWaitsForEachReportAndOnceForAFrozenLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var v clusterview.View
		v.Nodes = []overview.Node{{ID: 1, State: overview.Alive}, {ID: 2, State: overview.Alive}}
		var all []partitionView
		for i := range int32(1000) {
			all = append(all, partitionView{Topic: "slow", Partition: i, Leader: 1})
			all = append(all, partitionView{Topic: "frozen", Partition: i, Leader: 2})
		}
		var unanswered atomic.Int32
		api := func(ctx context.Context, _, path string, _, response any) error {
			if strings.Contains(path, "frozen") {
				unanswered.Add(1)
				<-ctx.Done()
			} else {
				time.Sleep(time.Second)
			}
			response.(*adminapi.Partition).HighWatermark = 7
			return ctx.Err()
		}
		addLeaderReports(t.Context(), &v, api, cli.DefaultTimeout, all)
		for _, p := range all {
			if reported := p.End == 7; reported != (p.Leader == 1) {
				t.Fatalf("got %+v, want a report from node 1 only", p)
			}
		}
		if got := unanswered.Load(); got > detailRequests {
			t.Errorf("got %d requests for the frozen leader, want at most %d", got, detailRequests)
		}
	})
}
