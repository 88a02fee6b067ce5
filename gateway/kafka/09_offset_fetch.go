package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/route"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// OffsetFetch (9) returns the committed offsets of a group.
//
// v2: null topics mean all; a top-level error; v5: leader epochs; v6: flexible; v7: only stable offsets; v8: several
// groups (KIP-709); v9: member epochs (KIP-848); v10: topic ids instead of names.
//
// A group that does not exist has offset -1 everywhere, without an error. If a client asks for stable offsets, those that
// an open transaction may change fail with UNSTABLE_OFFSET_COMMIT, and the client asks again. If a client requests all
// topics by id, the offsets of deleted topics are left out.
//
// If the coordinator is on another node, loading or unavailable, each requested partition has the error too. Kafka sets it only for the
// group, but aiokafka reads only the partitions' errors, and takes a missing partition for one without a committed offset.
//
// A partition that is named twice gets one result. A group that is named twice fails with INVALID_REQUEST the second
// time.
func init() {
	setAnswerSize(register(1, 10, (*Server).offsetFetch), offsetFetchAnswerSize)
}

func offsetFetchAnswerSize(_ *Server, req *kmsg.OffsetFetchRequest) (size int) {
	if req.Version < 8 && req.Topics == nil {
		size = groupAnswerSize
	}
	for i := range req.Topics {
		size += len(req.Topics[i].Partitions) * offsetAnswerSize
	}
	for i := range req.Groups {
		if req.Groups[i].Topics == nil {
			size += groupAnswerSize
		}
		for j := range req.Groups[i].Topics {
			size += len(req.Groups[i].Topics[j].Partitions) * offsetAnswerSize
		}
	}
	return size
}

func (s *Server) offsetFetch(c *conn.Call, req *kmsg.OffsetFetchRequest) {
	if c.Version < 8 {
		s.offsetFetchSingleGroup(c, req)
		return
	}
	resp := req.ResponseKind().(*kmsg.OffsetFetchResponse)
	resp.Groups = make([]kmsg.OffsetFetchResponseGroup, len(req.Groups))
	g := route.NewGather(s.Clock, groupTimeout, func(int) {
		for i := range resp.Groups {
			if out := &resp.Groups[i]; isCoordinatorError(out.ErrorCode) {
				out.Topics = failedOffsets(req.Groups[i].Topics, out.ErrorCode)
			}
		}
		c.Reply(resp)
	})
	seen := map[string]bool{}
	for i := range req.Groups {
		requested, out := &req.Groups[i], &resp.Groups[i]
		out.Group, out.ErrorCode = requested.Group, kerr.CoordinatorNotAvailable.Code
		if seen[requested.Group] {
			out.ErrorCode = kerr.InvalidRequest.Code
			continue
		}
		seen[requested.Group] = true
		q, missing := s.offsetsToFetch(c, requested, req.RequireStable)
		_, withLosses := findTag(&requested.UnknownTags, model.LossTag)
		deliver := g.Expect()
		s.postGroup(requested.Group, q, func(err error) {
			deliver(func() {
				if out.ErrorCode = msg.Code(err); err == nil {
					out.Topics = s.fetchedTopics(q, missing, withLosses)
				}
				if c.Version >= 10 && q.All {
					out.Topics = slices.DeleteFunc(out.Topics,
						func(t kmsg.OffsetFetchResponseGroupTopic) bool { return t.TopicID == msg.TopicID{} })
				}
				c.Failed(out.ErrorCode)
			})
		})
	}
	g.Seal()
}

// isCoordinatorError reports whether an error is about the coordinator, and says nothing about the group.
func isCoordinatorError(code int16) bool {
	return code == kerr.NotCoordinator.Code || code == kerr.CoordinatorLoadInProgress.Code || code == kerr.CoordinatorNotAvailable.Code
}

// failedOffsets returns the requested partitions, each with an error.
func failedOffsets(requested []kmsg.OffsetFetchRequestGroupTopic, code int16) []kmsg.OffsetFetchResponseGroupTopic {
	var all []kmsg.OffsetFetchResponseGroupTopic
	for _, t := range requested {
		out := kmsg.NewOffsetFetchResponseGroupTopic()
		out.Topic, out.TopicID = t.Topic, t.TopicID
		for _, number := range t.Partitions {
			p := kmsg.NewOffsetFetchResponseGroupTopicPartition()
			p.Partition, p.Offset, p.LeaderEpoch, p.Metadata, p.ErrorCode = number, -1, -1, new(string), code
			out.Partitions = append(out.Partitions, p)
		}
		all = append(all, out)
	}
	return all
}

// offsetsToFetch returns the request to the coordinator for one group, and the requested topics whose id is unknown:
// they are not part of it.
func (s *Server) offsetsToFetch(c *conn.Call, requested *kmsg.OffsetFetchRequestGroup, requireStable bool) (*msg.FetchOffsets,
	[]kmsg.OffsetFetchRequestGroupTopic) {
	q := &msg.FetchOffsets{Group: requested.Group, MemberID: requested.MemberID, MemberEpoch: requested.MemberEpoch,
		All: requested.Topics == nil, RequireStable: requireStable}
	var missing []kmsg.OffsetFetchRequestGroupTopic
	for _, t := range requested.Topics {
		name := t.Topic
		if c.Version >= 10 {
			topic, ok := s.Image().TopicByID(t.TopicID)
			if !ok {
				missing = append(missing, t)
				continue
			}
			name = topic.Name
		}
		for _, p := range t.Partitions {
			q.Offsets = append(q.Offsets, msg.CommittedOffset{Topic: name, TopicID: t.TopicID, Partition: p})
		}
	}
	q.Offsets = dedupe(q.Offsets, partitionOf)
	return q, missing
}

func partitionOf(o msg.CommittedOffset) namedPartition { return namedPartition{o.Topic, o.Partition} }

// fetchedTopics converts fetched offsets, which are ordered by topic, to an answer, and adds the missing topics with
// an error.
func (s *Server) fetchedTopics(q *msg.FetchOffsets, missing []kmsg.OffsetFetchRequestGroupTopic,
	withLosses bool) []kmsg.OffsetFetchResponseGroupTopic {
	image := s.Image()
	var topics []kmsg.OffsetFetchResponseGroupTopic
	for i := range q.Offsets {
		o := &q.Offsets[i]
		if n := len(topics); n == 0 || topics[n-1].Topic != o.Topic {
			topics = append(topics, newFetchedTopic(image, o))
		}
		t := &topics[len(topics)-1]
		p := kmsg.NewOffsetFetchResponseGroupTopicPartition()
		p.Partition, p.Offset, p.LeaderEpoch, p.Metadata = o.Partition, o.Offset, o.LeaderEpoch, &o.Metadata
		p.ErrorCode = msg.Code(o.Err)
		if withLosses && o.Loss != (msg.Loss{}) {
			p.UnknownTags.Set(model.LossTag, model.EncodeLoss(o.Loss))
		}
		t.Partitions = append(t.Partitions, p)
	}
	return append(topics, failedOffsets(missing, kerr.UnknownTopicID.Code)...)
}

func newFetchedTopic(image *metadata.Image, o *msg.CommittedOffset) kmsg.OffsetFetchResponseGroupTopic {
	t := kmsg.NewOffsetFetchResponseGroupTopic()
	t.Topic, t.TopicID = o.Topic, o.TopicID
	if topic, ok := image.Topic(o.Topic); ok && o.TopicID == (msg.TopicID{}) {
		t.TopicID = topic.ID
	}
	return t
}

// offsetFetchSingleGroup answers the versions that have a single group. Before v2 there is no top-level error, and
// each partition has it.
func (s *Server) offsetFetchSingleGroup(c *conn.Call, req *kmsg.OffsetFetchRequest) {
	q := &msg.FetchOffsets{Group: req.Group, MemberEpoch: msg.Unassigned, All: req.Topics == nil && c.Version >= 2,
		RequireStable: req.RequireStable}
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			q.Offsets = append(q.Offsets, msg.CommittedOffset{Topic: t.Topic, Partition: p, Offset: -1, LeaderEpoch: -1})
		}
	}
	q.Offsets = dedupe(q.Offsets, partitionOf)
	s.askGroup(c, req.Group, q, func(err error) {
		resp := req.ResponseKind().(*kmsg.OffsetFetchResponse)
		resp.ErrorCode = msg.Code(err)
		c.Failed(resp.ErrorCode)
		if err != nil && c.Version >= 2 && !isCoordinatorError(resp.ErrorCode) {
			c.Reply(resp)
			return
		}
		if err != nil {
			// The coordinator may still be using the request.
			q = &msg.FetchOffsets{Offsets: unknownOffsets(req)}
		}
		for _, t := range s.fetchedTopics(q, nil, false) {
			topic := kmsg.NewOffsetFetchResponseTopic()
			topic.Topic = t.Topic
			for _, p := range t.Partitions {
				out := kmsg.NewOffsetFetchResponseTopicPartition()
				out.Partition, out.Offset, out.LeaderEpoch, out.Metadata, out.ErrorCode = p.Partition, p.Offset, p.LeaderEpoch, p.Metadata,
					p.ErrorCode
				if err != nil {
					out.ErrorCode = msg.Code(err)
				}
				topic.Partitions = append(topic.Partitions, out)
			}
			resp.Topics = append(resp.Topics, topic)
		}
		c.Reply(resp)
	})
}

// unknownOffsets returns the requested partitions, each with offset -1.
func unknownOffsets(req *kmsg.OffsetFetchRequest) []msg.CommittedOffset {
	var all []msg.CommittedOffset
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			all = append(all, msg.CommittedOffset{Topic: t.Topic, Partition: p, Offset: -1, LeaderEpoch: -1})
		}
	}
	return all
}
