package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/test/poll"
)

type answerable interface{ Answer(error) }

// The budget bounds how many large answers are produced at the same time. Small ones do not wait.
func TestLargeAnswersWaitForBudget(t *testing.T) {
	received := make(chan answerable, 3)
	s, first := startWithCoordinator(t, func(m msg.Message) error { received <- m.(answerable); return nil })
	// Leave room for one group and a half, and no overdraft.
	taken, overdraft := s.Expansion.For(auth.Anonymous), s.Expansion.For(auth.Anonymous)
	taken.GrowUpTo(1<<30, groupAnswerSize*3/2)
	overdraft.Grow(nil, 1<<30)
	defer taken.Release()
	defer overdraft.Release()
	req := kmsg.NewPtrDescribeGroupsRequest()
	req.Version, req.Groups = 5, []string{"g"}
	first.send(req)
	start := <-received
	second := dial(t, first.RemoteAddr().String())
	second.send(req)
	poll.Until(t, "the second to wait", func() bool { return s.Expansion.Waiting() > 0 })
	third := dial(t, first.RemoteAddr().String())
	third.send(kmsg.NewPtrHeartbeatRequest())
	(<-received).Answer(nil) // small answers do not wait
	third.receive()
	start.Answer(nil)
	first.receive()
	(<-received).Answer(nil)
	second.receive()
}

// Otherwise a short request could cause an answer of any size.
func TestRepeatedResourcesAreDescribedOnce(t *testing.T) {
	_, c := startWithCoordinator(t, func(m msg.Message) error { m.(answerable).Answer(nil); return nil })
	groups := kmsg.NewPtrDescribeGroupsRequest()
	groups.Version, groups.Groups = 5, []string{"g", "g", "h", "g"}
	if n := len(roundTrip[*kmsg.DescribeGroupsResponse](c, groups).Groups); n != 2 {
		t.Errorf("DescribeGroups returned %d groups, want 2", n)
	}
	consumers := kmsg.NewPtrConsumerGroupDescribeRequest()
	consumers.Groups = groups.Groups
	if n := len(roundTrip[*kmsg.ConsumerGroupDescribeResponse](c, consumers).Groups); n != 2 {
		t.Errorf("ConsumerGroupDescribe returned %d groups, want 2", n)
	}
	deleted := kmsg.NewPtrDeleteGroupsRequest()
	deleted.Version, deleted.Groups = 2, groups.Groups
	if n := len(roundTrip[*kmsg.DeleteGroupsResponse](c, deleted).Groups); n != 2 {
		t.Errorf("DeleteGroups returned %d groups, want 2", n)
	}
	described := kmsg.NewPtrDescribeConfigsRequest()
	described.Version = 4
	topic := kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "t"}
	described.Resources = []kmsg.DescribeConfigsRequestResource{topic, topic}
	if n := len(roundTrip[*kmsg.DescribeConfigsResponse](c, described).Resources); n != 1 {
		t.Errorf("DescribeConfigs returned %d resources, want 1", n)
	}
	producers := kmsg.NewPtrDescribeProducersRequest()
	producers.Topics = []kmsg.DescribeProducersRequestTopic{{Topic: "t", Partitions: []int32{0, 0}}, {Topic: "t", Partitions: []int32{0}}}
	if r := roundTrip[*kmsg.DescribeProducersResponse](c, producers); len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1 {
		t.Errorf("DescribeProducers returned %+v, want one partition", r.Topics)
	}
	offsets := kmsg.NewPtrOffsetFetchRequest()
	offsets.Version = 9
	group := kmsg.NewOffsetFetchRequestGroup()
	group.Group, group.Topics = "g", []kmsg.OffsetFetchRequestGroupTopic{{Topic: "t", Partitions: []int32{0, 0}},
		{Topic: "t", Partitions: []int32{0}}}
	offsets.Groups = []kmsg.OffsetFetchRequestGroup{group, group}
	fetched := roundTrip[*kmsg.OffsetFetchResponse](c, offsets).Groups
	if len(fetched[0].Topics) != 1 || len(fetched[0].Topics[0].Partitions) != 1 || fetched[1].ErrorCode != kerr.InvalidRequest.Code {
		t.Errorf("OffsetFetch returned %+v, want one partition, and INVALID_REQUEST for the repeated group", fetched)
	}
}
