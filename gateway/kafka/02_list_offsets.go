package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// ListOffsets (2) finds offsets by timestamp, and the start and end offsets of partitions.
//
// v1: one offset per partition; v2: read_committed; v4: leader epochs (KIP-320); v6: flexible; v7: the record with
// the greatest timestamp (KIP-734); v8: the earliest local offset (KIP-405); v9: the latest tiered offset; v10: a
// timeout; v11: the earliest offset that is not uploaded yet.
//
// A search by timestamp finds the first record with at least that timestamp, also inside a batch. If there is none,
// the offset is -1, not the log end. The same holds for the greatest timestamp if its record is in an open transaction, and
// the client reads committed records only. A partition that the request names twice gets one result, with INVALID_REQUEST,
// as in Kafka. A search may wait for object storage (02_list_offsets_remote.go), and one that depends on the end of the log for the
// sync of records that were acknowledged with acks=1.
func init() { register(1, 11, (*Server).listOffsets) }

// Special timestamps, which select an offset in another way than by time.
const (
	latestTimestamp                = -1
	earliestTimestamp              = -2
	maxTimestamp                   = -3
	earliestLocalTimestamp         = -4
	latestTieredTimestamp          = -5
	earliestPendingUploadTimestamp = -6
)

// timestampMinVersion maps each special timestamp to the first version that supports it.
var timestampMinVersion = map[int64]int16{
	latestTimestamp: 1, earliestTimestamp: 1, maxTimestamp: 7, earliestLocalTimestamp: 8, latestTieredTimestamp: 9,
	earliestPendingUploadTimestamp: 11,
}

func (s *Server) listOffsets(c *conn.Call, req *kmsg.ListOffsetsRequest) {
	resp := req.ResponseKind().(*kmsg.ListOffsetsResponse)
	if s.lookUpKey(c, req, resp) {
		return
	}
	listing := &offsetListing{server: s, call: c, req: req, resp: resp}
	image, counts := s.Image(), countNamedPartitions(req)
	resp.Topics = make([]kmsg.ListOffsetsResponseTopic, 0, len(req.Topics))
	for i := range req.Topics {
		requested, out := &req.Topics[i], kmsg.NewListOffsetsResponseTopic()
		topic, _ := image.Topic(requested.Topic)
		out.Topic = requested.Topic
		out.Partitions = make([]kmsg.ListOffsetsResponseTopicPartition, 0, len(requested.Partitions))
		for j := range requested.Partitions {
			name := namedPartition{requested.Topic, requested.Partitions[j].Partition}
			if counts[name] == answeredAlready {
				continue
			}
			out.Partitions = append(out.Partitions, kmsg.NewListOffsetsResponseTopicPartition())
			p := offsetLookup{topic: topic, requested: &requested.Partitions[j], result: &out.Partitions[len(out.Partitions)-1]}
			p.result.Partition = name.number
			if counts[name] > 1 {
				counts[name], p.result.ErrorCode = answeredAlready, kerr.InvalidRequest.Code
			} else if !listing.look(&p) {
				listing.waiting = append(listing.waiting, new(p))
			}
		}
		if len(out.Partitions) > 0 {
			resp.Topics = append(resp.Topics, out)
		}
	}
	listing.proceed()
}

type namedPartition struct {
	topic  string
	number int32
}

// answeredAlready marks a partition that was named more than once and has its answer.
const answeredAlready = -1

// countNamedPartitions counts how often a request names each partition.
func countNamedPartitions(req *kmsg.ListOffsetsRequest) map[namedPartition]int {
	counts := map[namedPartition]int{}
	for i := range req.Topics {
		for j := range req.Topics[i].Partitions {
			counts[namedPartition{req.Topics[i].Topic, req.Topics[i].Partitions[j].Partition}]++
		}
	}
	return counts
}

var noOffset = msg.TimedOffset{Offset: -1, Timestamp: -1, Epoch: -1}

func (s *Server) listOffset(c *conn.Call, req *kmsg.ListOffsetsRequest, p *offsetLookup) (msg.TimedOffset, error) {
	requested := p.requested
	if since, known := timestampMinVersion[requested.Timestamp]; requested.Timestamp < 0 && (!known || req.Version < since) {
		return noOffset, kerr.UnsupportedVersion
	}
	hosted, view, kafkaErr := s.findLocalLeaderInEpoch(p.topic, requested.Partition, requested.CurrentLeaderEpoch)
	if kafkaErr != nil {
		return noOffset, kafkaErr
	}
	if requested.Timestamp >= latestTimestamp || requested.Timestamp == maxTimestamp {
		if err := p.barrier.Check(s.Clock, hosted, view.State()); err != nil {
			return noOffset, err
		}
	}
	isolation := msg.Isolation(req.IsolationLevel)
	found, err := p.findOffset(msg.SearchAs(view, c.Client().Principal.Name), isolation)
	if err != nil {
		return noOffset, err
	}
	hidden := requested.Timestamp == maxTimestamp && found.Offset >= view.State().Readable(isolation)
	if found.Offset < 0 || hidden {
		return noOffset, nil
	}
	return found, nil
}

func (p *offsetLookup) findOffset(view msg.View, isolation msg.Isolation) (msg.TimedOffset, error) {
	state, timestamp := view.State(), p.requested.Timestamp
	switch timestamp {
	case latestTimestamp:
		offset, err := p.barrier.Latest(state, isolation)
		return msg.TimedOffset{Offset: offset, Timestamp: -1, Epoch: state.Epoch}, err
	case earliestLocalTimestamp:
		return msg.TimedOffset{Offset: state.LocalStart(), Timestamp: -1, Epoch: view.EpochAt(state.LocalStart())}, nil
	case earliestTimestamp:
		return msg.TimedOffset{Offset: state.LogStart, Timestamp: -1, Epoch: view.EpochAt(state.LogStart)}, nil
	case latestTieredTimestamp, earliestPendingUploadTimestamp:
		return tieredOffset(view, timestamp == earliestPendingUploadTimestamp), nil
	case maxTimestamp:
		return view.MaxTimestamp()
	default:
		return view.OffsetForTime(timestamp, isolation)
	}
}
