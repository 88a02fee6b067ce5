package kafka

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/share"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/kafka/conn"
	"github.com/troupe/troupe/gateway/quota"
)

// ShareFetch (78) acknowledges records of a share group, and acquires further ones (KIP-932).
//
// v2: a strict limit on the records (KIP-1206), and the renewal of locks (KIP-1222).
//
// A member gets no more than its part of the partition's locks, so a response may have a part of a batch in either acquire mode. It is
// sent as soon as there are records, whatever the min bytes. Acknowledgements are applied on arrival, and are durable when the response
// is sent.
func init() { register(1, 2, (*Server).shareFetch) }

// The acquire modes.
const (
	batchOptimized = 0
	recordLimit    = 1
)

func (s *Server) shareFetch(c *conn.Call, req *kmsg.ShareFetchRequest) {
	if tag, tagged := findTag(&req.UnknownTags, model.WorkerTag); tagged {
		s.takeForWorker(c, req, tag)
		return
	}
	x := s.newShareExchange(c, req.GroupID, req.MemberID, req.ShareSessionEpoch, req.IsRenewAck)
	var named, forgotten []msg.TopicPartition
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			id := msg.TopicPartition{Topic: t.TopicID, Partition: p.Partition}
			named = append(named, id)
			for _, b := range p.AcknowledgementBatches {
				x.addAcks(id, b.FirstOffset, b.LastOffset, b.AcknowledgeTypes)
			}
		}
	}
	for _, t := range req.ForgottenTopicsData {
		for _, p := range t.Partitions {
			forgotten = append(forgotten, msg.TopicPartition{Topic: t.TopicID, Partition: p})
		}
	}
	partitions, err := []msg.TopicPartition(nil), checkShareFetch(req, x)
	if err == nil {
		partitions, err = x.continueSession(named, forgotten)
	}
	a := &shareFetchAnswer{ShareFetchResponse: req.ResponseKind().(*kmsg.ShareFetchResponse),
		memory: s.fetchBudget.For(c.Client().Principal)}
	if err != nil {
		a.fail(c, err)
		return
	}
	q := &x.request
	if q.MaxRecords = int(req.MaxRecords); q.MaxRecords > 0 && !q.Leave {
		q.Partitions = x.permitted(partitions)
		q.WholeBatches, q.Payer, q.Memory = req.ShareAcquireMode == batchOptimized, c.Client(), &a.memory
		q.MaxBytes = s.Quotas.AtOnce(c.Client(), quota.Consumed, min(int(req.MaxBytes), s.Limits.FetchMaxBytes))
		if len(x.failures) == 0 {
			q.Wait = s.shareWait(c, req)
		}
	}
	if req.ShareSessionEpoch == firstSessionEpoch {
		for _, id := range partitions {
			x.outcomeOf(id)
		}
	}
	*req = kmsg.ShareFetchRequest{Version: req.Version}
	c.ReleaseFrame(x.size())
	x.serve(func(r *share.Response) { a.finish(x, r) })
}

func (s *Server) shareWait(c *conn.Call, req *kmsg.ShareFetchRequest) time.Duration {
	wait := min(requestTimeout(req.MaxWaitMillis), share.MaxTakeWait)
	if expires := stateOf(c.Connection()).login.expires; !expires.IsZero() {
		return max(0, min(wait, expires.Sub(s.Clock.Now()))) // no later record is for this client
	}
	return wait
}

func checkShareFetch(req *kmsg.ShareFetchRequest, x *shareExchange) error {
	switch {
	case req.ShareAcquireMode != batchOptimized && req.ShareAcquireMode != recordLimit:
		return msg.Errorf(kerr.InvalidRequest, "invalid acquire mode: got %d, want 0 or 1", req.ShareAcquireMode)
	case req.IsRenewAck && req.MaxBytes|req.MinBytes|req.MaxRecords|req.MaxWaitMillis != 0:
		return msg.Errorf(kerr.InvalidRequest, "a request that renews locks must have 0 as its limits and its wait")
	case req.ShareSessionEpoch == firstSessionEpoch && len(x.outcomes) > 0:
		return msg.Errorf(kerr.InvalidRequest, "the first request of a share session can't acknowledge records")
	}
	return nil
}

// shareFetchAnswer is a response that holds the memory of its records until it is written.
type shareFetchAnswer struct {
	*kmsg.ShareFetchResponse
	memory budget.Reservation
	bytes  int
}

// Encode implements conn.Answer.
func (a *shareFetchAnswer) Encode(o *conn.Outgoing) {
	o.Text = a.AppendTo(append(slices.Grow(o.Text, a.bytes), 0)) // the header has no tagged fields
}

// Done implements conn.Answer.
func (a *shareFetchAnswer) Done() { a.memory.Release() }

func (a *shareFetchAnswer) fail(c *conn.Call, err error) {
	a.ErrorCode, a.ErrorMessage = msg.Code(err), errorText(err)
	c.Failed(a.ErrorCode)
	c.Finish(a)
}

// shareFetchCode returns the code for a partition's error. Java's consumer throws an exception for those that it does not expect.
func shareFetchCode(err error) int16 {
	if errors.Is(err, kerr.RequestTimedOut) || errors.Is(err, kerr.ThrottlingQuotaExceeded) {
		return kerr.ReplicaNotAvailable.Code
	}
	return msg.Code(err)
}

// deliver puts the records of a delivery into its partition.
func (a *shareFetchAnswer) deliver(p *kmsg.ShareFetchResponseTopicPartition, d *share.Delivery) {
	if p.Records = []byte{}; len(d.Batches) == 1 {
		p.Records = d.Batches[0]
	} else if len(d.Batches) > 1 {
		p.Records = bytes.Join(d.Batches, nil)
	}
	for _, taken := range d.Ranges {
		p.AcquiredRecords = append(p.AcquiredRecords, kmsg.ShareFetchResponseTopicPartitionAcquiredRecord{FirstOffset: taken.First,
			LastOffset: taken.Last, DeliveryCount: int16(taken.Deliveries)})
	}
	a.bytes += len(p.Records)
}

func (a *shareFetchAnswer) finish(x *shareExchange, r *share.Response) {
	a.AcquisitionLockTimeoutMillis = x.lockMillis(r)
	for _, id := range x.sorted() {
		o, p := x.outcomes[id], kmsg.NewShareFetchResponseTopicPartition()
		p.Partition, p.ErrorCode, p.ErrorMessage = id.Partition, shareFetchCode(o.Err), errorText(o.Err)
		p.AcknowledgeErrorCode, p.AcknowledgeErrorMessage = msg.Code(o.ackErr), errorText(o.ackErr)
		x.call.Failed(p.ErrorCode)
		x.call.Failed(p.AcknowledgeErrorCode)
		if topic, exists := x.Image().TopicByID(id.Topic); exists && o.Err == nil && o.ackErr == nil {
			noteServed(x.call, topic, id.Partition)
		}
		a.deliver(&p, &o.Delivery)
		p.CurrentLeader.LeaderID, p.CurrentLeader.LeaderEpoch = x.redirect(id, o.Err)
		if len(a.Topics) == 0 || a.Topics[len(a.Topics)-1].TopicID != id.Topic {
			a.Topics = append(a.Topics, kmsg.ShareFetchResponseTopic{TopicID: id.Topic})
		}
		t := &a.Topics[len(a.Topics)-1]
		t.Partitions = append(t.Partitions, p)
	}
	for _, n := range x.leaders {
		a.NodeEndpoints = append(a.NodeEndpoints,
			kmsg.ShareFetchResponseNodeEndpoint{NodeID: n.node.ID, Host: n.at.Host, Port: n.at.Port, Rack: rackOf(n.node)})
	}
	x.call.Throttle(min(x.Quotas.Pause(x.request.Payer, quota.Consumed), maxFetchPause))
	x.call.Finish(a)
}
