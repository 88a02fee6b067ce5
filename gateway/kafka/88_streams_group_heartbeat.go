package kafka

import (
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// StreamsGroupHeartbeat (88) is the request with which the threads of a Kafka Streams application join a streams group, get their tasks,
// and leave (KIP-1071). Missing internal topics are created with the client's permissions and quota.
//
// v1: the acceptable recovery lag has 64 bits, and a status names missing client tags.
func init() { register(0, 1, (*Server).streamsGroupHeartbeat) }

// Kafka 4.4 has no public configs for these, and like Troupe assigns no warm-up tasks.
const (
	taskOffsetIntervalMillis = 60_000
	acceptableRecoveryLag    = 10_000
)

func (s *Server) streamsGroupHeartbeat(c *conn.Call, req *kmsg.StreamsGroupHeartbeatRequest) {
	q, a := streamsHeartbeatOf(c, req), &asker{s, c, c.Client()}
	if s.Authority.Mode() != auth.Off {
		q.Describable = func(topic string) bool { return a.sees(rights.ListedTopic, topic) }
	}
	answer := func(err error) {
		resp := req.ResponseKind().(*kmsg.StreamsGroupHeartbeatResponse)
		resp.ErrorCode, resp.ErrorMessage, resp.Status = msg.Code(err), errorText(err), []kmsg.StreamsGroupHeartbeatResponseStatus{}
		if err != nil {
			c.Failed(resp.ErrorCode)
			c.Reply(resp)
			return
		}
		fillStreamsHeartbeat(q, resp)
		a.createInternalTopics(q.Missing, resp)
	}
	if err := checkTopologyNames(q.Topology); err != nil {
		answer(err)
		return
	}
	s.askGroup(c, req.Group, q, answer)
}

// convertAll converts the elements of a list. Null stays null, and empty stays empty.
func convertAll[A, B any](all []A, convert func(A) B) []B {
	if all == nil {
		return nil
	}
	out := make([]B, len(all))
	for i := range all {
		out[i] = convert(all[i])
	}
	return out
}

func streamsHeartbeatOf(c *conn.Call, req *kmsg.StreamsGroupHeartbeatRequest) *msg.HeartbeatStreams {
	tasks := func(t kmsg.TaskIDs) msg.Tasks {
		return msg.Tasks{Subtopology: t.SubtopologyID, Partitions: t.Partitions}
	}
	offset := func(o kmsg.TaskOffset) msg.TaskOffset {
		return msg.TaskOffset{Subtopology: o.SubtopologyID, Partition: o.Partition, Offset: o.Offset}
	}
	q := &msg.HeartbeatStreams{
		HeartbeatConsumer: msg.HeartbeatConsumer{
			Group: req.Group, MemberID: req.MemberID, Epoch: req.MemberEpoch, InstanceID: req.InstanceID, Rack: req.RackID,
			ClientID: c.ClientID, ClientHost: clientHost(c), RebalanceTimeout: time.Duration(req.RebalanceTimeoutMillis) * time.Millisecond,
		},
		Tasks: msg.TaskRoles{Active: convertAll(req.ActiveTasks, tasks), Standby: convertAll(req.StandbyTasks, tasks),
			Warmup: convertAll(req.WarmupTasks, tasks)},
		Topology: topologyOf(req.Topology), Process: req.ProcessID, EndpointsEpoch: req.EndpointInformationEpoch,
		Offsets: convertAll(req.TaskOffsets, offset), EndOffsets: convertAll(req.TaskEndOffsets, offset), Shutdown: req.ShutdownApplication,
	}
	if e := req.UserEndpoint; e != nil {
		q.Endpoint = &msg.QueryEndpoint{Host: e.Host, Port: e.Port}
	}
	if req.ClientTags != nil {
		q.Tags = map[string]string{}
	}
	for _, tag := range req.ClientTags {
		q.Tags[tag.Key] = tag.Value
	}
	return q
}

func topologyOf(t *kmsg.StreamsGroupHeartbeatRequestTopology) *msg.Topology {
	if t == nil {
		return nil
	}
	topic := func(t kmsg.TopicInfo) msg.TopologyTopic {
		own := map[string]string{}
		for _, c := range t.Configs {
			own[c.Key] = c.Value
		}
		return msg.TopologyTopic{Name: t.Topic, Partitions: t.NumPartitions, ReplicationFactor: t.ReplicationFactor, Configs: own}
	}
	copartition := func(c kmsg.StreamsGroupHeartbeatRequestTopologySubtopologyCopartitionGroup) msg.Copartition {
		return msg.Copartition{Sources: c.SourceTopics, RepartitionSources: c.RepartitionSourceTopics}
	}
	subtopology := func(s kmsg.StreamsGroupHeartbeatRequestTopologySubtopology) msg.Subtopology {
		return msg.Subtopology{
			ID: s.SubtopologyID, Sources: s.SourceTopics, Patterns: s.SourceTopicRegex, RepartitionSinks: s.RepartitionSinkTopics,
			RepartitionSources: convertAll(s.RepartitionSourceTopics, topic), Changelogs: convertAll(s.StateChangelogTopics, topic),
			Copartitions: convertAll(s.CopartitionGroups, copartition),
		}
	}
	return &msg.Topology{Epoch: t.Epoch, Subtopologies: convertAll(t.Subtopologies, subtopology)}
}

// checkTopologyNames rejects names that no application may use.
func checkTopologyNames(t *msg.Topology) error {
	if t == nil {
		return nil
	}
	names := t.Topics()
	if internal := withhold(&names, func(name *string) bool { return !msg.InternalTopic(*name) }); len(internal) > 0 {
		return msg.Errorf(kerr.StreamsInvalidTopology, "Use of Kafka internal topics %s in a Kafka Streams topology is prohibited.",
			strings.Join(internal, ","))
	}
	if invalid := slices.DeleteFunc(names, msg.ValidTopicName); len(invalid) > 0 {
		return msg.Errorf(kerr.StreamsInvalidTopology, "Topic names %.1000s are not valid topic names.", strings.Join(invalid, ","))
	}
	return nil
}

func fillStreamsHeartbeat(q *msg.HeartbeatStreams, resp *kmsg.StreamsGroupHeartbeatResponse) {
	resp.MemberID, resp.MemberEpoch, resp.HeartbeatIntervalMillis = q.NewMemberID, q.NewEpoch, int32(q.Interval.Milliseconds())
	if q.Epoch < 0 {
		return
	}
	resp.TaskOffsetIntervalMillis, resp.AcceptableRecoveryLag = taskOffsetIntervalMillis, acceptableRecoveryLag
	for _, s := range q.Statuses {
		if s.Code != msg.MissingClientTags || resp.Version >= 1 {
			resp.Status = append(resp.Status, kmsg.StreamsGroupHeartbeatResponseStatus{StatusCode: s.Code, StatusDetail: s.Detail})
		}
	}
	if t := q.NewTasks; t != nil {
		resp.ActiveTasks, resp.StandbyTasks, resp.WarmupTasks = taskIDs(t.Active), taskIDs(t.Standby), taskIDs(t.Warmup)
	}
	resp.EndpointInformationEpoch, resp.PartitionsByUserEndpoint = q.NewEndpointsEpoch, convertAll(q.Endpoints, endpointPartitions)
}

// taskIDs never returns null, which would mean that nothing has changed.
func taskIDs(all []msg.Tasks) []kmsg.TaskIDs {
	ids := make([]kmsg.TaskIDs, len(all))
	for i, t := range all {
		ids[i] = kmsg.TaskIDs{SubtopologyID: t.Subtopology, Partitions: t.Partitions}
	}
	return ids
}

func endpointPartitions(e msg.EndpointPartitions) (out kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpoint) {
	out.UserEndpoint = kmsg.Endpoint{Host: e.Endpoint.Host, Port: e.Endpoint.Port}
	for _, t := range e.Active {
		out.ActivePartitions = append(out.ActivePartitions,
			kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpointActivePartition{Topic: t.Name, Partitions: t.Partitions})
	}
	for _, t := range e.Standby {
		out.StandbyPartitions = append(out.StandbyPartitions,
			kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpointStandbyPartition{Topic: t.Name, Partitions: t.Partitions})
	}
	return out
}
