package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// CreateTopics (19) creates topics. Each topic succeeds or fails on its own.
//
//	v2    adds the throttle time; the lowest version that current clients use
//	v4    -1 partitions and -1 replicas mean the cluster's defaults (KIP-464)
//	v5    the response has the number of partitions and replicas, and the configs (KIP-525)
//	v7    the response has the topic's id (KIP-516)
//
// A topic that the request names more than once is not created, and has one entry in the response, with
// INVALID_REQUEST.
//
// The response comes when the topics are in this node's metadata image and, within a time limit, have leaders,
// so that a client which asks for a leader at once gets one.
func init() { register(2, 7, (*Server).createTopics) }

func (s *Server) createTopics(c *conn.Call, req *kmsg.CreateTopicsRequest) {
	if !s.chargeNewTopics(c, req) {
		return
	}
	byLink := c.Client().IsLink()
	build := func() *msg.CreateTopics {
		q := &msg.CreateTopics{ValidateOnly: req.ValidateOnly}
		for i := range req.Topics {
			q.Topics = append(q.Topics, newTopic(&req.Topics[i]))
			q.Topics[i].ByLink = byLink
		}
		return q
	}
	s.Broker.DecideNewTopics(c.Client(), requestTimeout(req.TimeoutMillis), build, func(q *msg.CreateTopics, err error) {
		c.Reply(s.createTopicsResponse(req, q, err))
	})
}

func newTopic(t *kmsg.CreateTopicsRequestTopic) *msg.NewTopic {
	n := &msg.NewTopic{Name: t.Topic, Partitions: t.NumPartitions, ReplicationFactor: t.ReplicationFactor, Configs: map[string]*string{}}
	for _, cfg := range t.Configs {
		n.Configs[cfg.Name] = cfg.Value
	}
	if len(t.ReplicaAssignment) == 0 {
		return n
	}
	n.Assignment = make([][]msg.NodeID, len(t.ReplicaAssignment))
	for _, a := range t.ReplicaAssignment {
		// A partition number out of range leaves another partition's replica list empty, which the controller
		// rejects.
		if a.Partition >= 0 && int(a.Partition) < len(n.Assignment) {
			n.Assignment[a.Partition] = append(n.Assignment[a.Partition], a.Replicas...)
		}
	}
	return n
}

func (s *Server) createTopicsResponse(req *kmsg.CreateTopicsRequest, q *msg.CreateTopics, requestErr error) *kmsg.CreateTopicsResponse {
	resp := req.ResponseKind().(*kmsg.CreateTopicsResponse)
	for i := range req.Topics {
		err := itemError(requestErr, func() error { return q.Topics[i].Err })
		t := kmsg.NewCreateTopicsResponseTopic()
		t.Topic, t.ErrorCode, t.ErrorMessage = req.Topics[i].Topic, msg.Code(err), errorText(err)
		t.NumPartitions, t.ReplicationFactor = -1, -1
		if err == nil {
			created := q.Topics[i]
			t.TopicID, t.NumPartitions, t.ReplicationFactor = created.ID, created.Partitions, created.ReplicationFactor
			t.Configs, t.ErrorMessage = s.createdConfigs(created), warningText(q.Slot())
		}
		resp.Topics = append(resp.Topics, t)
	}
	resp.Topics = dedupe(resp.Topics, func(t kmsg.CreateTopicsResponseTopic) string { return t.Topic })
	return resp
}

// warningText returns the controller's warning as the message of a success, or nil. Kafka's clients ignore a message without an error.
func warningText(q *msg.Completion) *string {
	if q.Warning == "" {
		return nil
	}
	return &q.Warning
}

// createdConfigs returns the configs in force for a new topic, which the answer has from v5 on.
func (s *Server) createdConfigs(t *msg.NewTopic) []kmsg.CreateTopicsResponseTopicConfig {
	own := map[string]string{}
	for name, value := range t.Configs {
		if value != nil {
			own[name] = *value
		}
	}
	layers := s.configs.Node().Topic(s.Image(), t.Name)
	layers.Own = own // set explicitly, as the topic does not exist after a validation
	var all []kmsg.CreateTopicsResponseTopicConfig
	for _, v := range configs.Describe(msg.TopicResource, layers) {
		cfg := kmsg.NewCreateTopicsResponseTopicConfig()
		cfg.Name, cfg.Value, cfg.Source = v.Key.Name, v.Value, int8(v.Source)
		cfg.ReadOnly, cfg.IsSensitive = v.Key.ReadOnly, v.Key.Sensitive
		all = append(all, cfg)
	}
	return all
}
