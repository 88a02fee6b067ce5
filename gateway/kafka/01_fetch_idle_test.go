package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestFetchThatWouldNotWaitGetsTheRecordsOfAnIdlePartition(t *testing.T) {
	for name, change := range map[string]func(*kmsg.FetchRequest){
		"no max wait":  func(req *kmsg.FetchRequest) { req.MaxWaitMillis = 0 },
		"no min bytes": func(req *kmsg.FetchRequest) { req.MinBytes = 0 },
	} {
		env := newTestEnv(t)
		p := env.createTopic("topic", 1)[0]
		p.append("old")
		p.update(func(p *fakePartition) { p.idle = true })
		_, addr := env.startServer()
		req := newFetchRequest(13, "topic", 0, 0)
		change(req)
		if got := onlyFetched(t, roundTrip[*kmsg.FetchResponse](dial(t, addr), req)); len(got.RecordBatches) == 0 {
			t.Errorf("%s: got %+v, want the record", name, got)
		}
	}
}

func TestBusyPartitionDoesNotStarveAnIdleOne(t *testing.T) {
	env := newTestEnv(t)
	parts := env.createTopic("topic", 2)
	parts[0].append("new")
	parts[1].append("old")
	parts[1].update(func(p *fakePartition) { p.idle = true })
	_, addr := env.startServer()
	c := dial(t, addr)
	roundTrip[*kmsg.FetchResponse](c, newFetchRequest(13, "topic", 0, 0, 1))
	second := roundTrip[*kmsg.FetchResponse](c, newFetchRequest(13, "topic", 0, 0, 1))
	if got := second.Topics[0].Partitions[1]; len(got.RecordBatches) == 0 {
		t.Errorf("second fetch: got %+v, want the record of the idle partition", got)
	}
}

func TestPartitionThatCannotBeOpenedReportsAnErrorInsteadOfNone(t *testing.T) {
	env := newTestEnv(t)
	p := env.createTopic("topic", 1)[0]
	p.append("old")
	p.update(func(p *fakePartition) { p.idle, p.openErr = true, kerr.KafkaStorageError })
	_, addr := env.startServer()
	c := dial(t, addr)

	fetch := newFetchRequest(13, "topic", 1, 0)
	fetch.Topics[0].Partitions[0].LastFetchedEpoch = 2
	ends := &kmsg.OffsetForLeaderEpochRequest{Version: 4, Topics: []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: "topic",
		Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{CurrentLeaderEpoch: 3, LeaderEpoch: 2}}}}}
	producers := &kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{{Topic: "topic", Partitions: []int32{0}}}}
	for api, got := range map[string]int16{
		"Fetch":                onlyFetched(t, roundTrip[*kmsg.FetchResponse](c, fetch)).ErrorCode,
		"OffsetForLeaderEpoch": roundTrip[*kmsg.OffsetForLeaderEpochResponse](c, ends).Topics[0].Partitions[0].ErrorCode,
		"DescribeProducers":    roundTrip[*kmsg.DescribeProducersResponse](c, producers).Topics[0].Partitions[0].ErrorCode,
	} {
		if got != kerr.KafkaStorageError.Code {
			t.Errorf("%s: got error %v, want %v", api, kerr.ErrorForCode(got), kerr.KafkaStorageError)
		}
	}
}
