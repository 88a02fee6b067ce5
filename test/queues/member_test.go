//go:build e2e

package queues

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sort"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/wal/record"
)

// The acknowledge types.
const (
	accept int8 = iota + 1
	release
	reject
)

type dialer func(ctx context.Context, network, address string) (net.Conn, error)

// connection sends one request at a time.
type connection struct {
	net.Conn
	timeout time.Duration
}

func call[P kmsg.Response](c connection, version int16, q kmsg.Request) (resp P, err error) {
	q.SetVersion(version)
	var size [4]byte
	if err = c.SetDeadline(time.Now().Add(c.timeout)); err == nil {
		_, err = c.Write(kmsg.NewRequestFormatter().AppendRequest(nil, q, 1))
	}
	if err == nil {
		_, err = io.ReadFull(c, size[:])
	}
	if err != nil {
		return resp, err
	}
	frame := make([]byte, binary.BigEndian.Uint32(size[:]))
	if _, err = io.ReadFull(c, frame); err != nil {
		return resp, err
	}
	resp = q.ResponseKind().(P)
	return resp, resp.ReadFrom(frame[5:]) // after the correlation id, and no tagged fields
}

// member has a share session for one partition.
type member struct {
	connection
	group, id string
	topic     [16]byte
	partition int32
	epoch     int32
}

// connect finds the leader of a partition through a node.
func connect(ctx context.Context, dial dialer, seed string, timeout time.Duration, topic string, m member) (*member, error) {
	first, err := dial(ctx, "tcp", seed)
	if err != nil {
		return nil, err
	}
	defer first.Close()
	all, err := call[*kmsg.MetadataResponse](connection{first, timeout}, 12,
		&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}})
	if err != nil {
		return nil, err
	}
	for _, p := range all.Topics[0].Partitions {
		for _, b := range all.Brokers {
			if p.Partition == m.partition && b.NodeID == p.Leader {
				m.topic, m.timeout = all.Topics[0].TopicID, timeout
				m.Conn, err = dial(ctx, "tcp", net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))))
				return &m, err
			}
		}
	}
	return nil, fmt.Errorf("partition %d of %s has no leader", m.partition, topic)
}

// job is a record that was acquired.
type job struct {
	record.Record
	deliveries int
}

// fetch returns the acquired records, and the size of the batches.
func (m *member) fetch(n int32, wait time.Duration) (jobs []job, size int, _ error) {
	resp, err := call[*kmsg.ShareFetchResponse](m.connection, 2, &kmsg.ShareFetchRequest{GroupID: &m.group, MemberID: &m.id,
		ShareSessionEpoch: m.epoch, MaxWaitMillis: int32(wait.Milliseconds()), MaxBytes: 1 << 20, MaxRecords: n, ShareAcquireMode: 1,
		Topics: []kmsg.ShareFetchRequestTopic{{TopicID: m.topic,
			Partitions: []kmsg.ShareFetchRequestTopicPartition{{Partition: m.partition}}}}})
	if err != nil {
		return nil, 0, err
	}
	if m.epoch++; resp.ErrorCode != 0 || len(resp.Topics) == 0 {
		return nil, 0, kerr.ErrorForCode(resp.ErrorCode)
	}
	p := resp.Topics[0].Partitions[0]
	var records []record.Record
	for rest := p.Records; len(rest) > 0; {
		var b record.Batch
		if b, rest, err = record.Next(rest); err != nil {
			return nil, 0, errors.Join(errWrong, err)
		}
		for r, err := range b.Records() {
			if records = append(records, r); err != nil {
				return nil, 0, errors.Join(errWrong, err)
			}
		}
	}
	for _, acquired := range p.AcquiredRecords {
		for offset := acquired.FirstOffset; offset <= acquired.LastOffset; offset++ {
			at := sort.Search(len(records), func(i int) bool { return records[i].Offset >= offset })
			if at == len(records) || records[at].Offset != offset {
				return nil, 0, fmt.Errorf("%w: offset %d is acquired, but not in the response", errWrong, offset)
			}
			jobs = append(jobs, job{records[at], int(acquired.DeliveryCount)})
		}
	}
	return jobs, len(p.Records), kerr.ErrorForCode(p.ErrorCode)
}

var errWrong = errors.New("invalid response")

// acknowledge sends the outcome of each job.
func (m *member) acknowledge(jobs []job, outcome func(job) int8) error {
	p := kmsg.ShareAcknowledgeRequestTopicPartition{Partition: m.partition}
	for _, j := range jobs {
		p.AcknowledgementBatches = append(p.AcknowledgementBatches, kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{
			FirstOffset: j.Offset, LastOffset: j.Offset, AcknowledgeTypes: []int8{outcome(j)}})
	}
	resp, err := call[*kmsg.ShareAcknowledgeResponse](m.connection, 2, &kmsg.ShareAcknowledgeRequest{GroupID: &m.group, MemberID: &m.id,
		ShareSessionEpoch: m.epoch,
		Topics: []kmsg.ShareAcknowledgeRequestTopic{{TopicID: m.topic,
			Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{p}}}})
	if err != nil {
		return err
	}
	if m.epoch++; resp.ErrorCode != 0 {
		return kerr.ErrorForCode(resp.ErrorCode)
	}
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}

// setConfigs returns the request that sets configs of a resource, given as names and values in turn.
func setConfigs(kind kmsg.ConfigResourceType, name string, pairs ...string) *kmsg.IncrementalAlterConfigsRequest {
	r := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kind, ResourceName: name}
	for pair := range slices.Chunk(pairs, 2) {
		r.Configs = append(r.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: pair[0], Value: &pair[1]})
	}
	return &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{r}}
}

const groupResource = kmsg.ConfigResourceTypeGroupConfig
