package kafka

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/broker/route"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// StreamsGroupDescribe (89) describes streams groups with their topologies and tasks (KIP-1071).
//
// v1: the assignor's name. The processors of a topology (KIP-1331) are "not stored", as in Kafka without a plug-in.
//
// A group that is named twice is described once.
func init() {
	a := register(0, 1, (*Server).streamsGroupDescribe)
	setAnswerSize(a, func(_ *Server, req *kmsg.StreamsGroupDescribeRequest) int { return len(req.Groups) * groupAnswerSize })
}

// descriptionNotStored is a TopologyDescriptionStatus.
const descriptionNotStored = 1

func (s *Server) streamsGroupDescribe(c *conn.Call, req *kmsg.StreamsGroupDescribeRequest) {
	resp := req.ResponseKind().(*kmsg.StreamsGroupDescribeResponse)
	req.Groups = dedupe(req.Groups, identity)
	resp.Groups = make([]kmsg.StreamsGroupDescribeResponseGroup, len(req.Groups))
	g := route.NewGather(s.Clock, groupTimeout, func(int) { c.Reply(resp) })
	for i, id := range req.Groups {
		out := &resp.Groups[i]
		*out = failedStreamsGroup(id, kerr.CoordinatorNotAvailable.Code, nil)
		if req.IncludeAuthorizedOperations {
			out.AuthorizedOperations = rights.GroupOperations(s.Authority, c.Client(), id)
		}
		q := &msg.DescribeStreams{DescribeGroup: msg.DescribeGroup{Group: id}}
		deliver := g.Expect()
		s.postGroup(id, q, func(err error) {
			deliver(func() {
				out.ErrorCode, out.ErrorMessage = msg.Code(err), errorText(err)
				if err != nil {
					c.Failed(out.ErrorCode)
					return
				}
				fillStreamsGroupDescription(q, out)
				if req.IncludeTopologyDescription {
					out.TopologyDescriptionStatus = descriptionNotStored
				}
			})
		})
	}
	g.Seal()
}

func failedStreamsGroup(id string, code int16, message *string) kmsg.StreamsGroupDescribeResponseGroup {
	out := kmsg.NewStreamsGroupDescribeResponseGroup()
	out.Group, out.ErrorCode, out.ErrorMessage = id, code, message
	return out
}

func fillStreamsGroupDescription(q *msg.DescribeStreams, out *kmsg.StreamsGroupDescribeResponseGroup) {
	out.State, out.Epoch, out.AssignmentEpoch, out.AssignorName = q.State, q.Epoch, q.AssignmentEpoch, &q.Assignor
	all := make([]kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology, len(q.Topology.Subtopologies))
	for i, s := range q.Topology.Subtopologies {
		d := &all[i]
		d.SubtopologyID, d.SourceTopics, d.RepartitionSinkTopics = s.ID, s.Sources, s.RepartitionSinks
		d.StateChangelogTopics, d.RepartitionSourceTopics = convertAll(s.Changelogs, topicInfo), convertAll(s.RepartitionSources, topicInfo)
	}
	out.Topology = &kmsg.StreamsGroupDescribeResponseGroupTopology{Epoch: q.Topology.Epoch, Subtopologies: all}
	for i := range q.Members {
		out.Members = append(out.Members, describeThread(&q.Members[i], &q.Threads[i]))
	}
}

func topicInfo(t msg.TopologyTopic) kmsg.TopicInfo {
	info := kmsg.TopicInfo{Topic: t.Name, NumPartitions: t.Partitions, ReplicationFactor: t.ReplicationFactor}
	for _, key := range slices.Sorted(maps.Keys(t.Configs)) {
		info.Configs = append(info.Configs, kmsg.TopicInfoConfig{Key: key, Value: t.Configs[key]})
	}
	return info
}

func describeThread(m *msg.DescribedMember, t *msg.DescribedThread) kmsg.StreamsGroupDescribeResponseGroupMember {
	offset := func(o msg.TaskOffset) kmsg.TaskOffset {
		return kmsg.TaskOffset{SubtopologyID: o.Subtopology, Partition: o.Partition, Offset: o.Offset}
	}
	tasks := func(t msg.TaskRoles) kmsg.StreamsAssignment {
		return kmsg.StreamsAssignment{ActiveTasks: taskIDs(t.Active), StandbyTasks: taskIDs(t.Standby)}
	}
	d := kmsg.StreamsGroupDescribeResponseGroupMember{
		MemberID: m.ID, MemberEpoch: m.Epoch, InstanceID: m.InstanceID, RackID: m.Rack, ClientID: m.ClientID, ClientHost: m.ClientHost,
		TopologyEpoch: t.TopologyEpoch, ProcessID: t.Process, Assignment: tasks(t.Assigned), TargetAssignment: tasks(t.Target),
		TaskOffsets: convertAll(t.Offsets, offset), TaskEndOffsets: convertAll(t.EndOffsets, offset),
	}
	if t.Endpoint != nil {
		d.UserEndpoint = &kmsg.StreamsGroupDescribeResponseGroupMemberUserEndpoint{Host: t.Endpoint.Host, Port: t.Endpoint.Port}
	}
	for _, key := range slices.Sorted(maps.Keys(t.Tags)) {
		d.ClientTags = append(d.ClientTags, kmsg.StreamsGroupDescribeResponseGroupMemberClientTag{Key: key, Value: t.Tags[key]})
	}
	return d
}
