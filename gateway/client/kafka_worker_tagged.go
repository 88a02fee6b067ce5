package client

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/queue"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

const (
	// taggedTakeWait is short, since a stop and a renewal wait for the take before them.
	taggedTakeWait = 200 * time.Millisecond
	// maxWorkerTagBytes keeps a request within what a node accepts in a tagged field.
	maxWorkerTagBytes = 256 << 10
	// topicsPerTake and workerGroupBytes are what a node accepts from a worker. A share session may have more.
	topicsPerTake, workerGroupBytes = 100, 255
	// workerIdleTimeout is the most that franz-go allows.
	workerIdleTimeout = 15 * time.Minute
)

// taggedWorker implements workerSession with model.WorkerTag, so that it can do over Kafka's protocol what a worker does over NATS.
//
// A node serves the requests of a connection one after the other, so acknowledgements have their own. If the connection of the takes
// closes, the node releases the worker's jobs. Renewals use that one, so that it is not closed as idle during a long job.
type taggedWorker struct {
	*workerConfig
	client      *config
	takes, acks *workerLink
}

// workerLink sends requests to one node, until one of them fails. Then it chooses anew. It also changes the worker's name, since the
// previous node may notice much later that the connection has closed, and must not release the jobs that were taken since.
type workerLink struct {
	cl *kgo.Client

	mu   sync.Mutex
	node *kgo.Broker // or nil
	name string
}

func (b *kafkaBackend) newTaggedWorker(c *workerConfig) (workerSession, error) {
	takes, err := b.newKafkaClient(kgo.ConnIdleTimeout(workerIdleTimeout))
	if err != nil {
		return nil, err
	}
	acks, err := b.newKafkaClient()
	if err != nil {
		takes.Close()
		return nil, err
	}
	return &taggedWorker{c, b.cfg, &workerLink{cl: takes}, &workerLink{cl: acks}}, nil
}

// use calls request with the node and the worker's name.
func (l *workerLink) use(ctx context.Context, request func(node *kgo.Broker, name string) error) error {
	l.mu.Lock()
	node, name := l.node, l.name
	l.mu.Unlock()
	if node == nil {
		q := kmsg.NewPtrMetadataRequest()
		q.Topics = []kmsg.MetadataRequestTopic{}
		r, err := q.RequestWith(ctx, l.cl)
		if err != nil {
			return err
		} else if len(r.Brokers) == 0 {
			return kerr.BrokerNotAvailable
		}
		l.mu.Lock()
		if l.node == nil {
			l.node, l.name = l.cl.Broker(int(r.Brokers[mathrand.IntN(len(r.Brokers))].NodeID)), rand.Text()[:16]
		}
		node, name = l.node, l.name
		l.mu.Unlock()
	}
	err := request(node, name)
	if response, responded := errors.AsType[*Error](err); err != nil && (!responded || model.MovesWorker(response.Code)) {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.node == node {
			l.node = nil
		}
	}
	return err
}

func (s *taggedWorker) isKafka() bool { return false }

func (s *taggedWorker) take(stop context.Context, n int) (jobs []*heldJob, _ error) {
	ctx, cancel := context.WithTimeout(context.Background(), taggedTakeWait+s.client.timeout) // to cancel it would close the connection
	defer cancel()
	err := s.takes.use(stop, func(node *kgo.Broker, name string) error {
		q := kmsg.NewPtrShareFetchRequest()
		q.GroupID, q.MemberID, q.MaxRecords, q.MaxWaitMillis = &s.group, &name, int32(n), int32(taggedTakeWait.Milliseconds())
		q.BatchSize = int32(min(s.concurrency, jobsPerRequest) * (1 + kafkaPrefetch))
		if s.prefetch >= 0 {
			q.BatchSize = q.MaxRecords
		}
		topics, _ := json.Marshal(s.topics) // it has nothing that could fail
		q.UnknownTags.Set(model.WorkerTag, topics)
		r, err := q.RequestWith(ctx, node)
		if err == nil {
			err = s.responseError(r.ErrorCode, r.ErrorMessage)
		}
		if err == nil {
			jobs, err = decodeTaggedJobs(r, name)
		}
		return err
	})
	return jobs, wrapError(s.operation(), err)
}

func (s *taggedWorker) responseError(code int16, message *string) error {
	if message == nil {
		message = new("")
	}
	return wrapBrokerError(s.operation(), kerr.ErrorForCode(code), *message)
}

// workerTagOf returns the value of model.WorkerTag, and whether there is one.
func workerTagOf(tags *kmsg.Tags) (value []byte, found bool) {
	tags.Each(func(tag uint32, v []byte) {
		if tag == model.WorkerTag {
			value, found = v, true
		}
	})
	return value, found
}

func decodeTaggedJobs(r *kmsg.ShareFetchResponse, worker string) (jobs []*heldJob, failure error) {
	var topics []string
	tag, _ := workerTagOf(&r.UnknownTags)
	if err := json.Unmarshal(tag, &topics); err != nil || len(topics) != len(r.Topics) {
		return nil, fmt.Errorf("invalid response: got the names %.200q for %d topics", tag, len(r.Topics))
	}
	lock := time.Duration(r.AcquisitionLockTimeoutMillis) * time.Millisecond
	for i, t := range r.Topics {
		for _, p := range t.Partitions {
			var acquired []protocol.Acquired
			for _, a := range p.AcquiredRecords {
				acquired = append(acquired, protocol.Acquired{First: a.FirstOffset, Last: a.LastOffset, Deliveries: int(a.DeliveryCount)})
			}
			run := batchRun{partition: TopicPartition{topics[i], p.Partition}, batches: p.Records}
			_, released := workerTagOf(&p.UnknownTags)
			decoded, err := acquiredJobs(run, acquired, released, lock, worker)
			jobs, failure = append(jobs, decoded...), errors.Join(failure, err)
		}
	}
	return jobs, failure
}

func (s *taggedWorker) acknowledge(ctx context.Context, acks []jobAck) []error {
	request, starts := receiptsOf(acks)
	tag, _ := json.Marshal(request) // it has only plain values
	if half := len(acks) / 2; len(tag) > maxWorkerTagBytes {
		return append(s.acknowledge(ctx, acks[:half]), s.acknowledge(ctx, acks[half:])...)
	}
	link := s.acks
	if acks[0].Outcome == queue.Renew {
		link = s.takes
	}
	results, err := s.request(ctx, link, tag)
	return receiptErrors(len(acks), starts, results, err)
}

// request sends a ShareAcknowledge once. The error is that of the whole request.
func (s *taggedWorker) request(ctx context.Context, link *workerLink, tag []byte) (results model.AckResults, _ error) {
	const operation = "sending ShareAcknowledge"
	err := link.use(ctx, func(node *kgo.Broker, name string) error {
		q := kmsg.NewPtrShareAcknowledgeRequest()
		q.GroupID, q.MemberID = &s.group, &name
		q.UnknownTags.Set(model.WorkerTag, tag)
		r, err := q.RequestWith(ctx, node)
		if err == nil {
			err = s.responseError(r.ErrorCode, r.ErrorMessage)
		}
		if err != nil {
			return err
		}
		text, _ := workerTagOf(&r.UnknownTags)
		if err := json.Unmarshal(text, &results); err != nil {
			return err
		}
		return fromProtocolError(operation, results.Error)
	})
	if len(results.Failed) > 0 {
		return results, nil
	}
	return results, wrapError(operation, err)
}

func (s *taggedWorker) leave(ctx context.Context) error {
	defer s.takes.cl.Close()
	defer s.acks.cl.Close()
	if s.takes.node == nil { // no other request is running
		return nil
	}
	_, err := s.request(ctx, s.takes, nil)
	return err
}
