package kafka

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// Metadata (3) describes the cluster's nodes and topics, and the leader of each partition.
//
// v0: an empty list of topics means all. v1: null means all, and an empty list none; rack, controller, internal. v2:
// cluster id. v4: the client decides whether missing topics may be created. v5: offline replicas. v7: leader epochs.
// v8: authorized operations; those of the cluster only up to v10. v9: flexible. v10: topic ids in responses; v12: in
// requests. v13: a top-level error.
//
// A request is rejected as a whole if one of its topics has neither name nor id, or has an id before v12, as in
// Kafka.
//
// A topic that does not exist is created if the client and auto.create.topics.enable allow it. The response then waits,
// for a bounded time, until the topic has leaders, so that clients which never retry can continue.
func init() {
	setAnswerSize(register(0, 13, (*Server).metadata), (*Server).metadataAnswerSize)
}

// topicCreationTimeout bounds how long an answer waits for the creation of a topic.
const topicCreationTimeout = time.Second

func (s *Server) metadata(c *conn.Call, req *kmsg.MetadataRequest) {
	observeClient(c)
	if !identifiesTopics(req) {
		c.Failed(kerr.InvalidRequest.Code)
		c.Reply(metadataErrorResponse(req, kerr.InvalidRequest))
		return
	}
	s.Broker.AutoCreate(c.Client(), topicsToCreate(req), topicCreationTimeout, func(created broker.AutoCreation) {
		reply := func() {
			resp := s.describeMetadata(c, req, created.Failed)
			if slices.ContainsFunc(resp.Topics, lacksLeader) {
				s.noteNoLeader(c)
			}
			c.Reply(resp)
		}
		if created.Requested {
			reply()
			return
		}
		image := s.Image()
		topics := requestedTopics(image, req)
		s.awaitElections(image, topics, func() { s.awaitLeadersForLegacyClient(c, topics, reply) })
	})
}

// identifiesTopics reports whether the request identifies every topic in a way that its version supports.
func identifiesTopics(req *kmsg.MetadataRequest) bool {
	for i := range req.Topics {
		byID := msg.TopicID(req.Topics[i].TopicID) != msg.TopicID{}
		if byID && req.Version < 12 || !byID && req.Topics[i].Topic == nil {
			return false
		}
	}
	return true
}

// metadataErrorResponse answers a whole request with err: for each topic, and at the top level in versions that have
// an error there.
func metadataErrorResponse(req *kmsg.MetadataRequest, err *kerr.Error) *kmsg.MetadataResponse {
	resp := req.ResponseKind().(*kmsg.MetadataResponse)
	resp.ControllerID, resp.ErrorCode = -1, err.Code
	for i := range req.Topics {
		t := kmsg.NewMetadataResponseTopic()
		t.ErrorCode, t.TopicID, t.Topic = err.Code, req.Topics[i].TopicID, new(orEmpty(req.Topics[i].Topic))
		resp.Topics = append(resp.Topics, t)
	}
	return resp
}

// metadataAnswerSize estimates how much memory the answer takes.
func (s *Server) metadataAnswerSize(req *kmsg.MetadataRequest) (size int) {
	for _, t := range requestedTopics(s.Image(), req) {
		size += len(t.Partitions) * partitionAnswerSize
	}
	if requestsAllTopics(req) {
		return size + len(s.Image().Topics())*partitionAnswerSize
	}
	return size + len(req.Topics)*partitionAnswerSize
}

func requestsAllTopics(req *kmsg.MetadataRequest) bool {
	return req.Topics == nil || req.Version == 0 && len(req.Topics) == 0
}

// requestedTopics returns the existing topics that the request asks for.
func requestedTopics(image *metadata.Image, req *kmsg.MetadataRequest) []*metadata.Topic {
	if requestsAllTopics(req) {
		return image.Topics()
	}
	var all []*metadata.Topic
	for i := range req.Topics {
		topic, ok := image.Topic(orEmpty(req.Topics[i].Topic))
		if !ok {
			topic, ok = image.TopicByID(req.Topics[i].TopicID)
		}
		if ok {
			all = append(all, topic)
		}
	}
	return all
}

// topicsToCreate returns the names of the topics that the client wants to be created if they are missing.
func topicsToCreate(req *kmsg.MetadataRequest) (names []string) {
	if req.Version >= 4 && !req.AllowAutoTopicCreation {
		return nil
	}
	for i := range req.Topics {
		if name := req.Topics[i].Topic; name != nil {
			names = append(names, *name)
		}
	}
	return names
}

func (s *Server) describeMetadata(c *conn.Call, req *kmsg.MetadataRequest, refused map[string]error) *kmsg.MetadataResponse {
	resp := req.ResponseKind().(*kmsg.MetadataResponse)
	image := s.Image()
	cluster := image.ClusterID()
	resp.ClusterID = &cluster
	if resp.ControllerID = s.controllerID(image, c.Listener); c.Listener == attachedListener {
		resp.ControllerID = s.Node // any node accepts admin requests, so none has to be passed on
	}
	for _, n := range image.Nodes() {
		if _, at, ok := s.aliveNodeEndpoint(image, n.ID, c.Listener); ok {
			resp.Brokers = append(resp.Brokers, kmsg.MetadataResponseBroker{NodeID: n.ID, Host: at.Host, Port: at.Port, Rack: rackOf(n)})
		}
	}
	if req.IncludeClusterAuthorizedOperations {
		resp.AuthorizedOperations = rights.ClusterOperations(s.Authority, c.Client())
	}
	defer s.addFencedLeaders(image, resp, c.Listener)
	if requestsAllTopics(req) {
		for _, t := range image.Topics() {
			if rights.ListedTopic.Shows(s.Authority, c.Client(), t.Name) {
				resp.Topics = append(resp.Topics, s.describeTopic(c, image, req, t))
			}
		}
		if _, wanted := findTag(&req.UnknownTags, model.HiddenTag); wanted {
			resp.Topics = append(resp.Topics, s.ListHiddenTopics(c.Client(), image.Topics())...)
		}
		return resp
	}
	// Each topic is described once, as in Kafka: a short request could name a topic with many partitions many times.
	type topic struct {
		name string
		id   msg.TopicID
	}
	described := map[topic]bool{}
	for i := range req.Topics {
		requested := topic{orEmpty(req.Topics[i].Topic), req.Topics[i].TopicID}
		if described[requested] {
			continue
		}
		described[requested] = true
		resp.Topics = append(resp.Topics, s.describeRequestedTopic(c, image, req, &req.Topics[i], refused))
		c.Failed(resp.Topics[len(resp.Topics)-1].ErrorCode)
	}
	return resp
}

// describeRequestedTopic describes a topic that was requested by name or, from v12 on, by id.
func (s *Server) describeRequestedTopic(c *conn.Call, image *metadata.Image, req *kmsg.MetadataRequest,
	requested *kmsg.MetadataRequestTopic, refused map[string]error) kmsg.MetadataResponseTopic {
	out := kmsg.NewMetadataResponseTopic()
	out.Topic, out.TopicID = requested.Topic, requested.TopicID
	byID := msg.TopicID(requested.TopicID) != msg.TopicID{}
	var topic *metadata.Topic
	var found bool
	switch {
	case byID:
		topic, found = image.TopicByID(requested.TopicID)
		out.Topic, out.ErrorCode = nil, kerr.UnknownTopicID.Code
	case !msg.ValidTopicName(*requested.Topic):
		out.ErrorCode = kerr.InvalidTopicException.Code
	default:
		topic, found = image.Topic(*requested.Topic)
		out.ErrorCode = kerr.UnknownTopicOrPartition.Code
		if err := refused[*requested.Topic]; err != nil {
			out.ErrorCode = msg.Code(err)
		}
	}
	if found {
		return s.describeTopic(c, image, req, topic)
	}
	return out
}

func (s *Server) describeTopic(c *conn.Call, image *metadata.Image, req *kmsg.MetadataRequest,
	t *metadata.Topic) kmsg.MetadataResponseTopic {
	out := kmsg.NewMetadataResponseTopic()
	out.Topic, out.TopicID, out.IsInternal = &t.Name, t.ID, t.Internal
	if req.IncludeTopicAuthorizedOperations {
		out.AuthorizedOperations = rights.TopicOperations(s.Authority, c.Client(), t.Name)
	}
	out.Partitions = make([]kmsg.MetadataResponseTopicPartition, len(t.Partitions))
	for i := range t.Partitions {
		s.describePartition(c, image, t, int32(i), &out.Partitions[i])
	}
	return out
}

// describePartition describes a partition as known to this node, whether or not this node hosts it.
func (s *Server) describePartition(c *conn.Call, image *metadata.Image, t *metadata.Topic, number int32,
	out *kmsg.MetadataResponseTopicPartition) {
	out.Default()
	out.Partition = number
	out.Replicas, out.OfflineReplicas = s.replicasOf(image, &t.Partitions[number], c.Listener)
	leadership, err := s.advertisedLeader(image, msg.TopicPartition{Topic: t.ID, Partition: number}, c.Listener)
	out.Leader, out.LeaderEpoch, out.ISR = leadership.Leader, leadership.Epoch, leadership.InSync
	if err == kerr.ListenerNotFound && c.Version < 6 {
		err = kerr.LeaderNotAvailable
	}
	if err != nil {
		out.ErrorCode = err.Code
	}
}
