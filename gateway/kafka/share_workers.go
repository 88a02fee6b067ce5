package kafka

import (
	"cmp"
	"encoding/json"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/share"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// Kafka's protocol can't give a record back without using up an attempt, so a member can't safely fetch far ahead. With model.WorkerTag,
// ShareFetch and ShareAcknowledge carry the requests of a worker instead, as NATS and HTTP do. It has no share session, and may use any
// node. But like a member, it releases its records if the connection closes on which it takes them.

// errStrandedWorker makes an idle worker choose a node again. Otherwise a partition whose only replica is here would keep it from the rest.
var errStrandedWorker error = msg.Errorf(kerr.BrokerNotAvailable, "the node is cut off from most of the topics' leaders: ask another node")

func workerOf(c *conn.Call, group, name *string) share.Worker {
	return share.Worker{Client: c.Client(), Group: orEmpty(group), Name: orEmpty(name)}
}

// takeForWorker serves a ShareFetch whose tag has the names of topics.
func (s *Server) takeForWorker(c *conn.Call, req *kmsg.ShareFetchRequest, tag []byte) {
	q := share.Take{Worker: workerOf(c, req.GroupID, req.MemberID), MaxRecords: int(req.MaxRecords), Wait: s.shareWait(c, req),
		Fresh: max(0, int(req.MaxRecords)-max(1, int(req.BatchSize)))}
	a := &takeAnswer{shareFetchAnswer: shareFetchAnswer{ShareFetchResponse: req.ResponseKind().(*kmsg.ShareFetchResponse)},
		taken: &share.Taken{}}
	if err := decodeWorkerTag(tag, &q.Topics); err != nil {
		a.fail(c, err)
		return
	}
	stateOf(c.Connection()).worker.Store(&q.Worker)
	c.Interrupt(s.Broker.Shares().Take(q, func(taken *share.Taken, err error) {
		if err == nil && len(taken.Deliveries) == 0 && s.Broker.IsInMinority(s.Broker.PartitionsOf(q.Topics)) {
			taken.Release()
			err = errStrandedWorker
		}
		if err != nil {
			untieWorker(c, model.ErrorOf(err))
			a.fail(c, err)
			return
		}
		if len(taken.Deliveries) > 0 && c.Connection().HungUp() { // as when this node was frozen
			taken.Return()
		}
		a.fill(taken)
		c.Finish(a)
	}))
}

func decodeWorkerTag(tag []byte, to any) error {
	if err := json.Unmarshal(tag, to); err != nil {
		return msg.Errorf(kerr.InvalidRequest, "invalid request of a worker: %.300v", err)
	}
	return nil
}

// takeAnswer holds the memory of its records until it is written.
type takeAnswer struct {
	shareFetchAnswer
	taken *share.Taken
}

// Done implements conn.Answer.
func (a *takeAnswer) Done() { a.taken.Release() }

func (a *takeAnswer) fill(taken *share.Taken) {
	a.taken, a.AcquisitionLockTimeoutMillis = taken, int32(taken.Lock/time.Millisecond)
	names := []string{}
	for _, d := range taken.Deliveries {
		p := kmsg.NewShareFetchResponseTopicPartition()
		p.Partition = d.Partition.Partition
		a.deliver(&p, &d)
		if d.Released {
			p.UnknownTags.Set(model.WorkerTag, nil)
		}
		a.Topics = append(a.Topics, kmsg.ShareFetchResponseTopic{TopicID: d.Partition.Topic,
			Partitions: []kmsg.ShareFetchResponseTopicPartition{p}})
		names = append(names, taken.Topics[d.Partition.Topic])
	}
	tag, _ := json.Marshal(names) // it has nothing that could fail
	a.UnknownTags.Set(model.WorkerTag, tag)
}

// acknowledgeForWorker serves a ShareAcknowledge whose tag has model.JobAcks, or is empty for a worker that leaves.
func (s *Server) acknowledgeForWorker(c *conn.Call, req *kmsg.ShareAcknowledgeRequest, tag []byte) {
	w, resp := workerOf(c, req.GroupID, req.MemberID), req.ResponseKind().(*kmsg.ShareAcknowledgeResponse)
	reply := func(errs []error, err error) {
		results := model.AckResultsOf(errs, err)
		untieWorker(c, results.Error)
		c.Failed(msg.Code(cmp.Or(err, cmp.Or(errs...))))
		text, _ := json.Marshal(results) // it has nothing that could fail
		resp.UnknownTags.Set(model.WorkerTag, text)
		c.Reply(resp)
	}
	if len(tag) == 0 {
		stateOf(c.Connection()).worker.Store(nil)
		s.Broker.Shares().Leave(w, func(err error) { reply(nil, err) })
		return
	}
	var acks model.JobAcks
	if err := decodeWorkerTag(tag, &acks); err != nil {
		reply(nil, err)
		return
	}
	s.Broker.Shares().AcknowledgeReceipts(w.Client, w.Group, acks.Acks, reply)
}

// untieWorker lets a worker keep its records if an error makes it turn to another node.
func untieWorker(c *conn.Call, err *model.Error) {
	if err != nil && model.MovesWorker(err.Code) {
		stateOf(c.Connection()).worker.Store(nil)
	}
}
