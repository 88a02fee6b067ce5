package sim

import (
	"encoding/json"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/broker/model"
	subjects "github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/brokersim"
)

// An error is never invented for a request that took effect: the broker does not get one that is rejected, and one whose response is lost
// has no error.

// protocolStep is what a request means to an outage, over either protocol.
type protocolStep int

const (
	otherStep protocolStep = iota
	assignmentStep
	offsetsStep
	commitStep
	// transactionalCommitStep keeps its response, or the transaction would never reach its end.
	transactionalCommitStep
	endTransactionStep
)

// meetOutage returns the outage that strikes a request, or nil. The first such request begins it.
func (x *trial) meetOutage(instance string, step protocolStep) *outage {
	o := x.outage.Load()
	switch {
	case o == nil:
		return nil
	case step == assignmentStep:
		o.assigned.Store(true)
		return nil
	case o.action == offsetsRejected && step == offsetsStep && o.assigned.Load():
	case o.action == commitsRejected && (step == commitStep || step == transactionalCommitStep):
	case o.action == responsesLost && (step == commitStep || step == endTransactionStep):
		x.timeline.sawAbsence(instance, disconnectInstance)
	default:
		return nil
	}
	o.begun.Store(true)
	return o
}

// disturbKafka returns the response to a request that an outage rejects, or else whether the broker's response is to be lost. The first
// rejection waits for the backlog, so that an application which then seeks to the end has something to skip.
func (x *trial) disturbKafka(instance string, request kmsg.Request) (rejection kmsg.Response, lose bool) {
	o := x.meetOutage(instance, findKafkaStep(request))
	if q, ok := request.(*kmsg.OffsetCommitRequest); ok {
		x.timeline.sawAttempt(instance, q, o != nil)
	}
	if o == nil || o.action == responsesLost {
		return nil, o != nil
	}
	select {
	case <-o.loaded:
	case <-o.over:
	}
	x.timeline.sawRejection(instance, request)
	return rejectAsLoading(request), false
}

func findKafkaStep(request kmsg.Request) protocolStep {
	switch q := request.(type) {
	case *kmsg.SyncGroupRequest:
		return assignmentStep
	case *kmsg.ConsumerGroupHeartbeatRequest:
		if q.MemberEpoch <= 0 || q.Topics != nil { // it joins, leaves, or acknowledges a change
			return assignmentStep
		}
	case *kmsg.OffsetFetchRequest:
		return offsetsStep
	case *kmsg.OffsetCommitRequest:
		return commitStep
	case *kmsg.TxnOffsetCommitRequest:
		return transactionalCommitStep
	case *kmsg.EndTxnRequest:
		return endTransactionStep
	}
	return otherStep
}

// rejectAsLoading answers a commit or a request for offsets as a coordinator does after a failover.
func rejectAsLoading(request kmsg.Request) kmsg.Response {
	code, response := kerr.CoordinatorLoadInProgress.Code, request.ResponseKind()
	switch r := response.(type) {
	case *kmsg.OffsetFetchResponse:
		rejectOffsetFetch(request.(*kmsg.OffsetFetchRequest), r, code)
	case *kmsg.OffsetCommitResponse:
		for _, t := range request.(*kmsg.OffsetCommitRequest).Topics {
			topic := kmsg.OffsetCommitResponseTopic{Topic: t.Topic, TopicID: t.TopicID}
			for _, p := range t.Partitions {
				topic.Partitions = append(topic.Partitions,
					kmsg.OffsetCommitResponseTopicPartition{Partition: p.Partition, ErrorCode: code})
			}
			r.Topics = append(r.Topics, topic)
		}
	case *kmsg.TxnOffsetCommitResponse:
		for _, t := range request.(*kmsg.TxnOffsetCommitRequest).Topics {
			topic := kmsg.TxnOffsetCommitResponseTopic{Topic: t.Topic, TopicID: t.TopicID}
			for _, p := range t.Partitions {
				topic.Partitions = append(topic.Partitions,
					kmsg.TxnOffsetCommitResponseTopicPartition{Partition: p.Partition, ErrorCode: code})
			}
			r.Topics = append(r.Topics, topic)
		}
	}
	return response
}

// rejectOffsetFetch puts the error in the response or its groups, and also in each partition, as Troupe does: aiokafka reads only those.
func rejectOffsetFetch(q *kmsg.OffsetFetchRequest, r *kmsg.OffsetFetchResponse, code int16) {
	r.ErrorCode = code
	for _, g := range q.Groups {
		group := kmsg.OffsetFetchResponseGroup{Group: g.Group, ErrorCode: code}
		for _, t := range g.Topics {
			topic := kmsg.OffsetFetchResponseGroupTopic{Topic: t.Topic, TopicID: t.TopicID}
			for _, p := range t.Partitions {
				topic.Partitions = append(topic.Partitions, kmsg.OffsetFetchResponseGroupTopicPartition{
					Partition: p, Offset: -1, LeaderEpoch: -1, Metadata: new(""), ErrorCode: code,
				})
			}
			group.Topics = append(group.Topics, topic)
		}
		r.Groups = append(r.Groups, group)
	}
	for _, t := range q.Topics {
		topic := kmsg.OffsetFetchResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			topic.Partitions = append(topic.Partitions,
				kmsg.OffsetFetchResponseTopicPartition{Partition: p, Offset: -1, LeaderEpoch: -1, Metadata: new(""), ErrorCode: code})
		}
		r.Topics = append(r.Topics, topic)
	}
}

// disturbKafka adds the failure of the output topic, which real processes meet in awaitWrite.
func (i *Instance) disturbKafka(request kmsg.Request) (rejection kmsg.Response, lose bool) {
	x := i.trial
	if q, ok := request.(*kmsg.ProduceRequest); ok && x.app.Output != "" && x.outageOf(storeFails) != nil {
		for _, t := range q.Topics {
			if t.Topic == x.app.Output || t.Topic == "" && t.TopicID == x.outputID {
				return rejectProduce(q), false
			}
		}
	}
	return x.disturbKafka(i.name, request)
}

// disturbNATS returns the response to a message that an outage rejects, or nil. It loses a response by changing the reply subject. The
// connection stays open, as it carries all other requests too.
func (i *Instance) disturbNATS(m *brokersim.NATSMessage) (rejection *brokersim.NATSMessage) {
	x, a := i.trial, subjects.Parse(m.Subject)
	if brokersim.IsPublishSubject(m.Subject) && a.Topic == x.app.Output && x.outageOf(storeFails) != nil {
		return rejectNATS(m, kerr.TopicAuthorizationFailed)
	}
	switch o := x.meetOutage(i.name, findNATSStep(a, m.Payload)); {
	case o == nil:
	case o.action == responsesLost:
		m.Reply = "_INBOX.lost"
	default:
		return rejectNATS(m, kerr.CoordinatorLoadInProgress)
	}
	return nil
}

func findNATSStep(a subjects.Address, payload []byte) protocolStep {
	switch {
	case a.Kind == subjects.AdminRequest && a.Verb == subjects.EndTransaction:
		return endTransactionStep
	case a.Kind != subjects.GroupRequest:
	case a.Verb == subjects.VerbPull:
		return assignmentStep
	case a.Verb == subjects.VerbDescribe:
		return offsetsStep
	case a.Verb == subjects.VerbCommit:
		var q model.CommitRequest
		if json.Unmarshal(payload, &q) == nil && q.Transaction != nil {
			return transactionalCommitStep
		}
		return commitStep
	}
	return otherStep
}

func rejectNATS(request *brokersim.NATSMessage, e *kerr.Error) *brokersim.NATSMessage {
	failure := model.Error{Code: e.Code, Name: e.Message, Message: "an outage (simulated)", Retriable: e.Retriable}
	return &brokersim.NATSMessage{
		Subject: request.Reply, Header: fmt.Appendf(nil, "NATS/1.0\r\n%s: %s\r\n\r\n", subjects.ErrorName, e.Message),
		Payload: subjects.ErrorPayload(&failure),
	}
}
