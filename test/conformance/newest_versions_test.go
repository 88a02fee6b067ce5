package conformance

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/test/internal/process"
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

func TestTransactionsCommitOffsetsByTopicID(t *testing.T) {
	w := dial(t, process.Start(t).Bootstrap)
	topic := createTopic(t, w, "t", 1, nil)
	findGroup(w, "g")
	epoch := ask[*kmsg.ConsumerGroupHeartbeatResponse](w, consumerHeartbeat("a", 0)).MemberEpoch
	ask[kmsg.Response](w, &kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: "x", CoordinatorType: 1})
	begin := version(5, kmsg.NewPtrInitProducerIDRequest())
	begin.TransactionalID, begin.TransactionTimeoutMillis = new("x"), 60_000
	producer := ask[*kmsg.InitProducerIDResponse](w, begin)
	for ; kerr.IsRetriable(kerr.ErrorForCode(producer.ErrorCode)); time.Sleep(10 * time.Millisecond) {
		producer = ask[*kmsg.InitProducerIDResponse](w, begin)
	}
	for i, test := range []struct {
		version int16
		group   string
		topic   [16]byte
		epoch   int32
		want    *kerr.Error
	}{
		{6, "g", topic, epoch, nil}, {6, "g", [16]byte{1}, epoch, kerr.UnknownTopicID},
		{6, "g", topic, epoch + 1, kerr.StaleMemberEpoch}, {5, "g", topic, epoch + 1, kerr.IllegalGeneration},
		{6, "none", topic, epoch, kerr.GroupIDNotFound}, {5, "none", topic, epoch, kerr.IllegalGeneration},
	} {
		findGroup(w, test.group)
		got := ask[*kmsg.TxnOffsetCommitResponse](w, &kmsg.TxnOffsetCommitRequest{
			Version: test.version, TransactionalID: "x", ProducerID: producer.ProducerID, ProducerEpoch: producer.ProducerEpoch,
			Group: test.group, MemberID: "a", Generation: test.epoch, Topics: []kmsg.TxnOffsetCommitRequestTopic{
				{Topic: "t", TopicID: test.topic, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 7}}},
			},
		}).Topics[0]
		expect(t, fmt.Sprint("case ", i), got.Partitions[0].ErrorCode, test.want)
		if test.version >= 6 && got.TopicID != test.topic {
			t.Errorf("case %d: got topic %v, want %v", i, got.TopicID, test.topic)
		}
	}
	deleted := ask[*kmsg.DeleteGroupsResponse](w, &kmsg.DeleteGroupsRequest{Version: 3, Groups: []string{"g"}})
	expect(t, "deleting the group", deleted.Groups[0].ErrorCode, kerr.NonEmptyGroup)
}
