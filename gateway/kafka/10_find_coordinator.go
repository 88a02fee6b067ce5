package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// FindCoordinator (10) finds the node that coordinates a group or a transactional id.
//
// v1: key types, 0 for groups and 1 for transactions; v3: flexible; v4: several keys (KIP-699); v6: share groups,
// type 2.
//
// The coordinator is the leader of the key's partition of the offsets topic or the transactions topic. That topic is
// created if it does not exist yet. The address is the one that the node advertises for the client's listener. Share
// groups have group coordinators, too. Keys of type 2, with which Kafka's brokers find the state of one, fail with
// COORDINATOR_NOT_AVAILABLE.
func init() { register(0, 6, (*Server).findCoordinator) }

// Key types.
const (
	groupKey       = 0
	transactionKey = 1
	shareKey       = 2
)

func (s *Server) findCoordinator(c *conn.Call, req *kmsg.FindCoordinatorRequest) {
	kind := req.CoordinatorType
	switch {
	case kind < 0 || kind > shareKey || kind == shareKey && c.Version < 6:
		s.answerCoordinators(c, req, nil, msg.Errorf(kerr.InvalidRequest, "this version does not support the coordinator type"))
	case kind == shareKey:
		s.answerCoordinators(c, req, nil, msg.Errorf(kerr.CoordinatorNotAvailable, "group coordinators have the state of share groups"))
	case kind == transactionKey:
		s.Broker.EnsureTransactionsTopic(func(topic *metadata.Topic, err error) { s.answerCoordinators(c, req, topic, err) })
	default:
		s.Broker.EnsureOffsetsTopic(func(topic *metadata.Topic, err error) { s.answerCoordinators(c, req, topic, err) })
	}
}

func (s *Server) answerCoordinators(c *conn.Call, req *kmsg.FindCoordinatorRequest, topic *metadata.Topic, err error) {
	resp := req.ResponseKind().(*kmsg.FindCoordinatorResponse)
	if c.Version < 4 {
		k := s.coordinatorOf(c, req.CoordinatorKey, topic, err)
		resp.ErrorCode, resp.ErrorMessage, resp.NodeID, resp.Host, resp.Port = k.ErrorCode, k.ErrorMessage, k.NodeID, k.Host, k.Port
	}
	missing := resp.ErrorCode == kerr.CoordinatorNotAvailable.Code
	for _, key := range req.CoordinatorKeys {
		k := s.coordinatorOf(c, key, topic, err)
		missing = missing || k.ErrorCode == kerr.CoordinatorNotAvailable.Code
		resp.Coordinators = append(resp.Coordinators, k)
	}
	if missing {
		s.noteNoLeader(c)
	}
	c.Reply(resp)
}

// coordinatorOf returns the answer for one key: err, if it is not nil, or the coordinator.
func (s *Server) coordinatorOf(c *conn.Call, key string, topic *metadata.Topic, err error) kmsg.FindCoordinatorResponseCoordinator {
	k := kmsg.NewFindCoordinatorResponseCoordinator()
	k.Key, k.NodeID, k.Port = key, -1, -1
	if err == nil {
		leadership, _ := s.advertisedLeader(s.Image(),
			msg.TopicPartition{Topic: topic.ID, Partition: msg.GroupPartition(key, len(topic.Partitions))}, c.Listener)
		if _, at, ok := nodeEndpoint(s.Image(), leadership.Leader, c.Listener); ok {
			k.NodeID, k.Host, k.Port = leadership.Leader, at.Host, at.Port
			return k
		}
		err = msg.Errorf(kerr.CoordinatorNotAvailable, "the coordinator is being elected: try again")
	}
	k.ErrorCode, k.ErrorMessage = msg.Code(err), errorText(err)
	c.Failed(k.ErrorCode)
	return k
}
