//go:build e2e

package conformance

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/test/process"
)

// newTopic is a topic of one partition, as a request describes it.
func newTopic(name string) kmsg.CreateTopicsRequestTopic {
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions, t.ReplicationFactor = name, 1, 1
	return t
}

// TestRepeatedTopicIsRefusedOnce holds for every request that changes topics: what it names twice is left alone and answered once, and the
// request's other topics are changed.
func TestRepeatedTopicIsRefusedOnce(t *testing.T) {
	w := dial(t, process.Start(t).Bootstrap)
	answers := map[string]int16{}
	collect := func(topic string, code int16) {
		if _, before := answers[topic]; before {
			t.Errorf("%s is answered twice", topic)
		}
		answers[topic] = code
	}
	check := func(what string) {
		t.Helper()
		if len(answers) != 2 {
			t.Errorf("%s: got answers for %v, want once and twice", what, answers)
		}
		expect(t, what+", repeated", answers["twice"], kerr.InvalidRequest)
		expect(t, what+", named once", answers["once"], nil)
		clear(answers)
	}

	create := version(7, kmsg.NewPtrCreateTopicsRequest())
	create.TimeoutMillis = 5000
	create.Topics = []kmsg.CreateTopicsRequestTopic{newTopic("twice"), newTopic("once"), newTopic("twice")}
	for _, topic := range ask[*kmsg.CreateTopicsResponse](w, create).Topics {
		collect(topic.Topic, topic.ErrorCode)
	}
	check("CreateTopics")

	id := createTopic(t, w, "twice", 1, nil)
	widen := version(3, kmsg.NewPtrCreatePartitionsRequest())
	widen.TimeoutMillis = 5000
	for _, topic := range []string{"twice", "twice", "once", "twice"} {
		widen.Topics = append(widen.Topics, kmsg.CreatePartitionsRequestTopic{Topic: topic, Count: 2})
	}
	for _, topic := range ask[*kmsg.CreatePartitionsResponse](w, widen).Topics {
		collect(topic.Topic, topic.ErrorCode)
	}
	check("CreatePartitions")

	byID := version(6, kmsg.NewPtrDeleteTopicsRequest())
	byID.TimeoutMillis, byID.Topics = 5000, []kmsg.DeleteTopicsRequestTopic{{TopicID: id}, {TopicID: id}}
	if got := ask[*kmsg.DeleteTopicsResponse](w, byID).Topics; len(got) != 1 || got[0].TopicID != id ||
		got[0].ErrorCode != kerr.InvalidRequest.Code {
		t.Errorf("DeleteTopics of a repeated id: got %+v, want one entry with INVALID_REQUEST", got)
	}
	byBoth := version(6, kmsg.NewPtrDeleteTopicsRequest())
	byBoth.TimeoutMillis, byBoth.Topics = 5000, []kmsg.DeleteTopicsRequestTopic{{Topic: kmsg.StringPtr("twice")}, {TopicID: id}}
	if got := ask[*kmsg.DeleteTopicsResponse](w, byBoth).Topics; len(got) != 1 || got[0].TopicID != id || *got[0].Topic != "twice" ||
		got[0].ErrorCode != kerr.InvalidRequest.Code {
		t.Errorf("DeleteTopics of a topic by its name and its id: got %+v, want one entry with both and INVALID_REQUEST", got)
	}
	byName := version(5, kmsg.NewPtrDeleteTopicsRequest())
	byName.TimeoutMillis, byName.TopicNames = 5000, []string{"twice", "once", "twice"}
	for _, topic := range ask[*kmsg.DeleteTopicsResponse](w, byName).Topics {
		collect(*topic.Topic, topic.ErrorCode)
	}
	check("DeleteTopics")
}

func TestDisabledDeletionHasAnErrorThatOldClientsKnow(t *testing.T) {
	w := dial(t, process.Start(t, process.Args("--set", "delete.topic.enable=false")).Bootstrap)
	createTopic(t, w, "kept", 1, nil)
	for v, want := range map[int16]*kerr.Error{2: kerr.InvalidRequest, 3: kerr.TopicDeletionDisabled} {
		req := version(v, kmsg.NewPtrDeleteTopicsRequest())
		req.TimeoutMillis, req.TopicNames = 5000, []string{"kept"}
		expect(t, fmt.Sprintf("v%d", v), ask[*kmsg.DeleteTopicsResponse](w, req).Topics[0].ErrorCode, want)
	}
}

func TestUnknownElectionTypeIsAnErrorOfEachPartition(t *testing.T) {
	w := dial(t, process.Start(t).Bootstrap)
	for v := int16(1); v <= 2; v++ {
		req := version(v, kmsg.NewPtrElectLeadersRequest())
		req.ElectionType, req.TimeoutMillis = 2, 5000
		req.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: "a", Partitions: []int32{0, 3}}}
		resp := ask[*kmsg.ElectLeadersResponse](w, req)
		expect(t, "the whole", resp.ErrorCode, kerr.InvalidRequest)
		if len(resp.Topics) != 1 || resp.Topics[0].Topic != "a" || len(resp.Topics[0].Partitions) != 2 {
			t.Fatalf("v%d: got topics %+v, want partitions 0 and 3 of a", v, resp.Topics)
		}
		for i, p := range resp.Topics[0].Partitions {
			expect(t, fmt.Sprintf("partition %d", p.Partition), p.ErrorCode, kerr.InvalidRequest)
			if want := req.Topics[0].Partitions[i]; p.Partition != want || p.ErrorMessage == nil {
				t.Errorf("v%d: got partition %d with message %v, want %d with one", v, p.Partition, p.ErrorMessage, want)
			}
		}
	}
}

func TestDescribeClusterTellsEndpointTypesApart(t *testing.T) {
	w := dial(t, process.Start(t).Bootstrap)
	for _, c := range []struct {
		kind int8
		want *kerr.Error
	}{{1, nil}, {2, kerr.MismatchedEndpointType}, {0, kerr.UnsupportedEndpointType}, {9, kerr.UnsupportedEndpointType}} {
		for v := int16(1); v <= 2; v++ {
			req := version(v, kmsg.NewPtrDescribeClusterRequest())
			req.EndpointType = c.kind
			expect(t, fmt.Sprintf("type %d, v%d", c.kind, v), ask[*kmsg.DescribeClusterResponse](w, req).ErrorCode, c.want)
		}
	}
}

func TestEachNodeIsListedAsABrokerLogger(t *testing.T) {
	req := version(1, kmsg.NewPtrListConfigResourcesRequest())
	req.ResourceTypes = []int8{int8(kmsg.ConfigResourceTypeBrokerLogger)}
	got := ask[*kmsg.ListConfigResourcesResponse](dial(t, process.Start(t).Bootstrap), req).ConfigResources
	if len(got) != 1 || got[0].Name != "1" {
		t.Errorf("got resources %+v, want node 1", got)
	}
}

func TestResourcesWithoutConfigs(t *testing.T) {
	w := dial(t, process.Start(t).Bootstrap)
	for kind, want := range map[int8]*kerr.Error{16: nil, 99: kerr.UnsupportedVersion} {
		req := version(1, kmsg.NewPtrListConfigResourcesRequest())
		req.ResourceTypes = []int8{kind}
		resp := ask[*kmsg.ListConfigResourcesResponse](w, req)
		if expect(t, fmt.Sprintf("resources of type %d", kind), resp.ErrorCode, want); len(resp.ConfigResources) != 0 {
			t.Errorf("type %d: got resources %+v, want none", kind, resp.ConfigResources)
		}
	}
	for group, want := range map[string]*kerr.Error{"": kerr.InvalidRequest, "g": nil} {
		req := version(4, kmsg.NewPtrDescribeConfigsRequest())
		req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group}}
		expect(t, fmt.Sprintf("configs of group %q", group), ask[*kmsg.DescribeConfigsResponse](w, req).Resources[0].ErrorCode, want)
	}
}

func TestPagesOfTopicPartitions(t *testing.T) {
	w := dial(t, process.Start(t).Bootstrap)
	createTopic(t, w, "a", 3, nil)
	createTopic(t, w, "b", 2, nil)
	cursor := func(topic string, partition int32) *kmsg.DescribeTopicPartitionsRequestCursor {
		return &kmsg.DescribeTopicPartitionsRequestCursor{Topic: topic, Partition: partition}
	}
	for _, c := range []struct {
		what   string
		topics string
		limit  int32
		cursor *kmsg.DescribeTopicPartitionsRequestCursor
		want   string
	}{
		{"all", "", 2000, nil, "a 0 1 2, b 0 1"},
		{"from a cursor", "a b", 2000, cursor("a", 2), "a 2, b 0 1"},
		{"a full page", "a b", 4, nil, "a 0 1 2, b 0, next b 1"},
		{"a limit of none", "a", 0, nil, "a 0, next a 1"},
		{"a negative limit", "", -5, cursor("b", 1), "b 1"},
		{"a cursor of a topic that is not listed", "a b", 2000, cursor("aa", 0), "a error 42, b error 42"},
		{"a cursor of no topic, among all", "", 2000, cursor("aa", 0), "b 0 1"},
		{"a negative partition", "b a", 2000, cursor("a", -1), "b error 42, a error 42"},
	} {
		req := kmsg.NewPtrDescribeTopicPartitionsRequest()
		req.ResponsePartitionLimit, req.Cursor = c.limit, c.cursor
		for name := range strings.FieldsSeq(c.topics) {
			req.Topics = append(req.Topics, kmsg.DescribeTopicPartitionsRequestTopic{Topic: name})
		}
		if got := page(ask[*kmsg.DescribeTopicPartitionsResponse](w, req)); got != c.want {
			t.Errorf("%s: got %s, want %s", c.what, got, c.want)
		}
	}
}

// page is a page as text: its topics with their partitions, and where the next one begins.
func page(resp *kmsg.DescribeTopicPartitionsResponse) string {
	var all []string
	for _, t := range resp.Topics {
		one := *t.Topic
		if t.ErrorCode != 0 {
			one += fmt.Sprintf(" error %d", t.ErrorCode)
		}
		for _, p := range t.Partitions {
			one += fmt.Sprintf(" %d", p.Partition)
		}
		all = append(all, one)
	}
	if next := resp.NextCursor; next != nil {
		all = append(all, fmt.Sprintf("next %s %d", next.Topic, next.Partition))
	}
	return strings.Join(all, ", ")
}

func TestNoQuotasAreAnEmptyListAndNotNull(t *testing.T) {
	w := dial(t, process.Start(t).Bootstrap)
	if got := ask[*kmsg.DescribeClientQuotasResponse](w, version(1, kmsg.NewPtrDescribeClientQuotasRequest())); got.Entries == nil {
		t.Errorf("got null and %s, want an empty list", name(got.ErrorCode))
	}
}
