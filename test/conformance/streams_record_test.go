//go:build e2e

package conformance

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/process"
)

var recordFrom = flag.String("streams.record", "", "rewrite "+kafkaResponses+" from the new Kafka cluster of one node at this address")

// Both files have lines of a step's name, a colon, and its response.
const (
	kafkaResponses = "testdata/streams-kafka-4.4.0.txt"
	ourDifferences = "testdata/streams-differences.txt"
)

func TestStreamsGroupsRespondAsKafkaDoes(t *testing.T) {
	address := *recordFrom
	if address == "" {
		address = process.Start(t).Bootstrap
	}
	s := &streamsScript{t: t, w: dial(t, address)}
	if err := s.w.conn.SetDeadline(time.Now().Add(5 * time.Minute)); err != nil {
		t.Fatal(err)
	}
	s.run()
	if *recordFrom != "" {
		if err := os.WriteFile(kafkaResponses, []byte(strings.Join(s.lines, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	want := readResponses(t, kafkaResponses)
	for step, ours := range readResponses(t, ourDifferences) {
		if want[step] == ours {
			t.Errorf("%s is listed as a difference, but is none", step)
		}
		want[step] = ours
	}
	for _, line := range s.lines {
		if step, got, _ := strings.Cut(line, ": "); got != want[step] {
			t.Errorf("%s:\n got %s\nwant %s", step, got, want[step])
		}
	}
	if len(s.lines) != len(want) {
		t.Errorf("got %d responses, want %d", len(s.lines), len(want))
	}
}

func readResponses(t *testing.T, path string) map[string]string {
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]string{}
	for line := range strings.SplitSeq(string(text), "\n") {
		if step, response, found := strings.Cut(line, ": "); found && line[0] != '#' {
			all[step] = response
		}
	}
	return all
}

// streamsScript sends requests about one group at a time, and notes the responses.
type streamsScript struct {
	t     *testing.T
	w     *wire
	group string
	lines []string
}

func (s *streamsScript) note(step, format string, args ...any) {
	if step != "" {
		s.lines = append(s.lines, s.group+", "+step+": "+fmt.Sprintf(format, args...))
	}
}

// awaitKafka lets a change reach Kafka's coordinator, which no response tells. Troupe has applied it before it responds.
func awaitKafka() {
	if *recordFrom != "" {
		time.Sleep(time.Second)
	}
}

// begin turns to a group, which assigns without delay unless settings, pairs of names and values, say otherwise.
func (s *streamsScript) begin(group string, settings ...string) {
	s.group = group
	own := map[string]string{"streams.initial.rebalance.delay.ms": "0", "streams.assignment.interval.ms": "0"}
	for pair := range slices.Chunk(settings, 2) {
		own[pair[0]] = pair[1]
	}
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group}
	for key, value := range own {
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: &value})
	}
	req := &kmsg.IncrementalAlterConfigsRequest{Version: 1, Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}}
	expect(s.t, "configuring "+group, ask[*kmsg.IncrementalAlterConfigsResponse](s.w, req).Resources[0].ErrorCode, nil)
	awaitKafka()
	s.awaitCoordinator()
}

func (s *streamsScript) awaitCoordinator() {
	poll.Until(s.t, "a coordinator", func() bool {
		ask[kmsg.Response](s.w, &kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: s.group})
		return !kerr.IsRetriable(kerr.ErrorForCode(s.describe("").ErrorCode))
	})
}

// failure includes the message where the code alone does not tell the cause.
func failure(code int16, message *string) string {
	switch kerr.TypedErrorForCode(code) {
	case kerr.InvalidRequest, kerr.StreamsInvalidTopology, kerr.GroupIDNotFound:
		return name(code) + " " + *cmp.Or(message, new(""))
	}
	return name(code)
}

// sortedBy formats a list whose order has no meaning.
func sortedBy[T any](all []T, format func(T) string) (texts []string) {
	for _, one := range all {
		texts = append(texts, format(one))
	}
	slices.Sort(texts)
	return texts
}

// fields formats a struct of kmsg.
func fields[T any](v T) string { return strings.ReplaceAll(fmt.Sprint(v), " {map[]}", "") }

// send notes a heartbeat's response, and applies it to the member.
func (s *streamsScript) send(step string, m *streamsMember, req *heartbeat) *kmsg.StreamsGroupHeartbeatResponse {
	r := ask[*kmsg.StreamsGroupHeartbeatResponse](s.w, req)
	if r.ErrorCode != 0 {
		s.note(step, "%s", failure(r.ErrorCode, r.ErrorMessage))
		return r
	}
	m.epoch, m.endpoints = r.MemberEpoch, r.EndpointInformationEpoch
	if r.ActiveTasks != nil {
		m.active, m.standby = r.ActiveTasks, r.StandbyTasks
	}
	text := fmt.Sprintf("%s in epoch %d", r.MemberID, r.MemberEpoch)
	if r.MemberEpoch >= 0 {
		text += fmt.Sprintf(" has %v, standbys %v", sortedBy(m.active, fields), sortedBy(m.standby, fields))
	}
	if len(r.Status) > 0 {
		text += ", status " + fields(r.Status)
	}
	if r.PartitionsByUserEndpoint != nil {
		text += fmt.Sprint(", endpoints ", sortedBy(r.PartitionsByUserEndpoint, fields))
	}
	s.note(step, "%s", text)
	return r
}

func (s *streamsScript) describe(step string) kmsg.StreamsGroupDescribeResponseGroup {
	req := &kmsg.StreamsGroupDescribeRequest{Version: 1, Groups: []string{s.group}, IncludeTopologyDescription: true}
	g := ask[*kmsg.StreamsGroupDescribeResponse](s.w, req).Groups[0]
	if g.ErrorCode != 0 {
		s.note(step, "%s", failure(g.ErrorCode, g.ErrorMessage))
		return g
	}
	members := sortedBy(g.Members, func(m kmsg.StreamsGroupDescribeResponseGroupMember) string {
		return fields([]any{m.MemberID, m.MemberEpoch, *cmp.Or(m.InstanceID, new("dynamic")), m.ClientID, m.TopologyEpoch, m.ProcessID,
			fields(m.UserEndpoint), m.ClientTags, m.TaskOffsets, m.Assignment, m.TargetAssignment})
	})
	s.note(step, "%s, epochs %d and %d, %s, description %d, topology %s, members %v", g.State, g.Epoch, g.AssignmentEpoch, *g.AssignorName,
		g.TopologyDescriptionStatus, fields(*g.Topology), members)
	return g
}

// commit commits the offset 7 in a partition of the topic two.
func (s *streamsScript) commit(step, member string, epoch, partition int32) {
	req := version(9, kmsg.NewPtrOffsetCommitRequest())
	req.Group, req.MemberID, req.Generation = s.group, member, epoch
	req.Topics = []kmsg.OffsetCommitRequestTopic{
		{Topic: "two", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: partition, Offset: 7, LeaderEpoch: -1}}}}
	s.note(step, "%s", name(ask[*kmsg.OffsetCommitResponse](s.w, req).Topics[0].Partitions[0].ErrorCode))
}

// commitInTransaction is commit in a transaction of its own, which stays open.
func (s *streamsScript) commitInTransaction(step, member string, epoch, partition int32) {
	var p *kmsg.InitProducerIDResponse
	poll.Until(s.t, "a producer id", func() bool {
		ask[kmsg.Response](s.w, &kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: step, CoordinatorType: 1})
		req := version(4, kmsg.NewPtrInitProducerIDRequest())
		req.TransactionalID, req.TransactionTimeoutMillis = &step, 600_000
		p = ask[*kmsg.InitProducerIDResponse](s.w, req)
		return p.ErrorCode == 0
	})
	req := &kmsg.TxnOffsetCommitRequest{Version: 5, TransactionalID: step, Group: s.group, ProducerID: p.ProducerID,
		ProducerEpoch: p.ProducerEpoch, MemberID: member, Generation: epoch, Topics: []kmsg.TxnOffsetCommitRequestTopic{
			{Topic: "two", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Partition: partition, Offset: 7, LeaderEpoch: -1}}}}}
	var code int16
	poll.Until(s.t, "the commit", func() bool {
		code = ask[*kmsg.TxnOffsetCommitResponse](s.w, req).Topics[0].Partitions[0].ErrorCode
		return !kerr.IsRetriable(kerr.ErrorForCode(code))
	})
	s.note(step, "%s", name(code))
}

func (s *streamsScript) fetch(step string) {
	req := &kmsg.OffsetFetchRequest{Version: 7, Group: s.group,
		Topics: []kmsg.OffsetFetchRequestTopic{{Topic: "two", Partitions: []int32{0}}}}
	s.note(step, "offset %d", ask[*kmsg.OffsetFetchResponse](s.w, req).Topics[0].Partitions[0].Offset)
}

func (s *streamsScript) list(step string) {
	poll.Until(s.t, "the list of groups", func() bool {
		resp := ask[*kmsg.ListGroupsResponse](s.w, &kmsg.ListGroupsRequest{Version: 5})
		if resp.ErrorCode == 0 {
			s.note(step, "%s", fields(slices.DeleteFunc(resp.Groups,
				func(g kmsg.ListGroupsResponseGroup) bool { return g.Group != s.group })))
		}
		return resp.ErrorCode == 0
	})
}

func (s *streamsScript) delete(step string) {
	req := &kmsg.DeleteGroupsRequest{Version: 2, Groups: []string{s.group}}
	s.note(step, "%s", name(ask[*kmsg.DeleteGroupsResponse](s.w, req).Groups[0].ErrorCode))
}

func (s *streamsScript) joinClassic(step string) {
	req := &kmsg.JoinGroupRequest{Version: 3, Group: s.group, SessionTimeoutMillis: 120_000, RebalanceTimeoutMillis: 120_000,
		ProtocolType: "x", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "stream", Metadata: []byte{}}}}
	s.note(step, "%s", name(ask[*kmsg.JoinGroupResponse](s.w, req).ErrorCode))
}
