//go:build e2e

package conformance

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/test/process"
)

func TestClientOfAnotherClusterOrNodeMustBootstrapAgain(t *testing.T) {
	address := process.Start(t).Bootstrap
	cluster := ask[*kmsg.MetadataResponse](dial(t, address), version(12, kmsg.NewPtrMetadataRequest()))
	id, node := cluster.ClusterID, cluster.Brokers[0].NodeID
	for i, test := range []struct {
		cluster *string
		node    int32
		want    *kerr.Error
	}{
		{nil, -1, nil}, {id, node, nil}, {id, -1, kerr.InvalidRequest}, {nil, node, kerr.InvalidRequest},
		{id, node + 1, kerr.RebootstrapRequired}, {new("other"), node, kerr.RebootstrapRequired},
	} {
		req := &kmsg.ApiVersionsRequest{Version: 5, ClientSoftwareName: "a", ClientSoftwareVersion: "1"}
		req.ClusterID, req.NodeID = test.cluster, test.node
		expect(t, fmt.Sprint("case ", i), ask[*kmsg.ApiVersionsResponse](dial(t, address), req).ErrorCode, test.want)
	}
}

func TestGroupWithAMemberIsNotDeletedAtVersion3(t *testing.T) {
	w := dial(t, process.Start(t).Bootstrap)
	createTopic(t, w, "t", 1, nil)
	findGroup(w, "g")
	ask[*kmsg.ConsumerGroupHeartbeatResponse](w, consumerHeartbeat("a", 0))
	deleted := ask[*kmsg.DeleteGroupsResponse](w, &kmsg.DeleteGroupsRequest{Version: 3, Groups: []string{"g"}})
	expect(t, "deleting the group", deleted.Groups[0].ErrorCode, kerr.NonEmptyGroup)
}
