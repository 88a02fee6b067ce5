package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/audit"
	"github.com/troupe/troupe/gateway/broker/route"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// WriteTxnMarkers (27) ends transactions in partitions that this node leads. Operators send it to end a transaction that
// no coordinator knows any more (KIP-664). This cluster's own coordinators write markers without it.
//
// v1: flexible; v2: the version of the transaction protocol (KIP-1228).
func init() { register(1, 2, (*Server).writeTxnMarkers) }

// partitionMarkers are the markers of a request for one partition, and where their error codes belong.
type partitionMarkers struct {
	topic     string
	partition int32
	request   msg.WriteMarkers
	codes     []*int16
}

func (s *Server) writeTxnMarkers(c *conn.Call, req *kmsg.WriteTxnMarkersRequest) {
	resp := req.ResponseKind().(*kmsg.WriteTxnMarkersResponse)
	g := route.NewGather(s.Clock, groupTimeout, func(int) { s.replyAfterAudit(c, resp) })
	for _, p := range markersByPartition(req, resp) {
		deliver := g.Expect()
		client := c.Client()
		s.writeMarkers(p, func(err error) {
			s.Broker.Audit().Record(client, p.change(err))
			deliver(func() {
				for i, code := range p.codes {
					*code = msg.Code(itemError(err, func() error { return p.request.Markers[i].Err }))
					c.Failed(*code)
				}
			})
		})
	}
	g.Seal()
}

// change describes the markers for the audit log. Only tools send them, to end a hanging transaction.
func (p *partitionMarkers) change(requestErr error) audit.Change {
	c := audit.Change{Action: "write-markers", Resource: audit.Topic, Name: p.topic}.With("partition=%d", p.partition)
	for i := range p.request.Markers {
		m := &p.request.Markers[i]
		c = c.Part(itemError(requestErr, func() error { return m.Err }), "producer_id=%d commit=%t", m.ProducerID, m.Commit)
	}
	return c
}

// markersByPartition groups the markers of a request by partition, in the order of the request, and prepares the answer.
func markersByPartition(req *kmsg.WriteTxnMarkersRequest, resp *kmsg.WriteTxnMarkersResponse) []*partitionMarkers {
	known := map[namedPartition]*partitionMarkers{}
	var all []*partitionMarkers
	resp.Markers = make([]kmsg.WriteTxnMarkersResponseMarker, len(req.Markers))
	for i := range req.Markers {
		m, out := &req.Markers[i], &resp.Markers[i]
		out.ProducerID, out.Topics = m.ProducerID, make([]kmsg.WriteTxnMarkersResponseMarkerTopic, len(m.Topics))
		marker := msg.Marker{ProducerID: m.ProducerID, Epoch: m.ProducerEpoch, Commit: m.Committed, CoordinatorEpoch: m.CoordinatorEpoch,
			Version: max(msg.TransactionV1, msg.TransactionVersion(m.TransactionVersion))}
		for j, t := range m.Topics {
			out.Topics[j].Topic = t.Topic
			out.Topics[j].Partitions = make([]kmsg.WriteTxnMarkersResponseMarkerTopicPartition, len(t.Partitions))
			for k, number := range t.Partitions {
				result := &out.Topics[j].Partitions[k]
				result.Partition, result.ErrorCode = number, kerr.RequestTimedOut.Code
				name := namedPartition{t.Topic, number}
				if known[name] == nil {
					known[name] = &partitionMarkers{topic: t.Topic, partition: number}
					all = append(all, known[name])
				}
				p := known[name]
				p.request.Markers, p.codes = append(p.request.Markers, marker), append(p.codes, &result.ErrorCode)
			}
		}
	}
	return all
}

// writeMarkers sends markers to their partition, or to the group coordinator if they end transactions with offsets.
func (s *Server) writeMarkers(p *partitionMarkers, done func(error)) {
	topic, _ := s.Image().Topic(p.topic)
	if err := checkTransactional(topic, p.partition); err != nil {
		done(err)
		return
	}
	if _, _, err := s.findLocalLeader(topic, p.partition); err != nil {
		done(err)
		return
	}
	if topic.Name == msg.OffsetsTopic {
		s.Broker.LocalRouter().SendToPartition(route.Groups, msg.TopicPartition{Topic: topic.ID, Partition: p.partition}, &p.request, done)
		return
	}
	p.request.Done = done
	if err := s.At(s.Node, msg.PartitionName(msg.TopicPartition{Topic: topic.ID, Partition: p.partition})).Post(&p.request); err != nil {
		p.request.Refuse(err)
	}
}
