package client

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/broker/queue"
)

const (
	// kafkaPrefetch is the default of Prefetch for each handler. franz-go has one limit for all its fetches, so it can't follow their pace.
	kafkaPrefetch = 3
	// shareFetchWait is short, as franz-go fetches from one node at a time when it is not to fetch ahead.
	shareFetchWait = 100 * time.Millisecond
	// shortestLock is the least that a cluster allows.
	shortestLock = time.Second
)

// kafkaWorker implements workerSession with franz-go's share consumer.
type kafkaWorker struct {
	*workerConfig
	backend        *kafkaBackend
	cl             *kgo.Client
	cancelRequests context.CancelFunc
	// polled has the records of the last poll.
	polled []*kgo.Record

	mu sync.Mutex
	// failures has the errors of acknowledgements since the last flush.
	failures map[TopicPartition]error
}

func (b *kafkaBackend) joinQueue(ctx context.Context, c *workerConfig) (workerSession, error) {
	if b.lacksShareGroups(ctx) {
		return nil, errNoQueues(c.operation())
	}
	prefetch := c.prefetch
	if prefetch < 0 {
		prefetch = kafkaPrefetch * min(c.concurrency, jobsPerRequest)
	}
	requests, cancel := context.WithCancel(context.Background())
	s := &kafkaWorker{workerConfig: c, backend: b, cancelRequests: cancel, failures: map[TopicPartition]error{}}
	var err error
	s.cl, err = b.newKafkaClient(kgo.WithContext(requests), kgo.ShareGroup(c.group), kgo.ConsumeTopics(c.topics...),
		kgo.ShareMaxRecords(int32(min(c.concurrency, jobsPerRequest)+min(prefetch, jobsPerRequest))), kgo.ShareMaxRecordsStrict(),
		kgo.FetchMaxWait(shareFetchWait), kgo.ShareAckCallback(s.noteResults))
	if err != nil {
		cancel()
		return nil, err
	}
	return s, nil
}

// lacksShareGroups returns false if it can't find that out.
func (b *kafkaBackend) lacksShareGroups(ctx context.Context) bool {
	ctx, cancel := b.cfg.withTimeout(ctx)
	defer cancel()
	q := kmsg.NewPtrApiVersionsRequest()
	q.ClientSoftwareName, q.ClientSoftwareVersion = "troupe-go", "1"
	r, err := q.RequestWith(ctx, b.adminClient.franz)
	return err == nil && r.ErrorCode == 0 && !slices.ContainsFunc(r.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool {
		return k.ApiKey == kmsg.ShareFetch.Int16()
	})
}

func (b *kafkaBackend) setGroupConfigs(ctx context.Context, operation, group string, configs map[string]string) error {
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group}
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: new(configs[name])})
	}
	q := kmsg.NewPtrIncrementalAlterConfigsRequest()
	q.Resources = append(q.Resources, resource)
	r, err := q.RequestWith(ctx, b.adminClient.franz)
	if err != nil || len(r.Resources) != 1 {
		return wrapError(operation, cmp.Or(err, error(kerr.UnknownServerError)))
	}
	return wrapBrokerError(operation, kerr.ErrorForCode(r.Resources[0].ErrorCode), *cmp.Or(r.Resources[0].ErrorMessage, new("")))
}

func (s *kafkaWorker) isKafka() bool { return true }

func (s *kafkaWorker) take(ctx context.Context, _ int) (jobs []*heldJob, _ error) {
	if len(s.polled) > 0 { // the poll would accept the records whose locks the worker has lost
		s.cl.MarkAcks(kgo.AckRelease, s.polled...)
		if _, err := s.flush(ctx); err != nil {
			return nil, err
		}
	}
	fetches := s.cl.PollFetches(ctx)
	s.polled = fetches.Records()
	for _, r := range s.polled {
		left := time.Until(r.AcquisitionDeadline())
		jobs = append(jobs, &heldJob{Job: Job{messageFromRecord(r), int(r.DeliveryCount())}, record: r, lock: max(left, shortestLock),
			expires: s.backend.cfg.clock.Now().Add(left)})
	}
	if deleted := deletedTopics(fetches); len(deleted) > 0 && len(jobs) == 0 { // or franz-go would not find a new topic of that name
		s.cl.PurgeTopicsFromConsuming(deleted...)
		s.cl.AddConsumeTopics(deleted...)
	}
	err := kafkaPollError(ctx, s.operation(), fetches)
	switch {
	case errors.Is(err, kerr.UnsupportedVersion):
		return jobs, errNoQueues(s.operation())
	case willRejoin(fetches) || errors.Is(err, kerr.FencedMemberEpoch):
		return jobs, nil
	}
	return jobs, err
}

func (s *kafkaWorker) acknowledge(ctx context.Context, acks []jobAck) []error {
	for _, a := range acks {
		if a.Outcome == queue.Return {
			a.Outcome = queue.Release
		}
		a.job.record.Ack(kgo.AckStatus(a.Outcome))
	}
	failures, err := s.flush(ctx)
	errs := make([]error, len(acks))
	for i, a := range acks {
		errs[i] = wrapError("sending ShareAcknowledge", cmp.Or(failures[a.job.id().TopicPartition], err))
	}
	return errs
}

func (s *kafkaWorker) noteResults(_ *kgo.Client, results kgo.ShareAckResults) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range results {
		if r.Err != nil {
			s.failures[TopicPartition{r.Topic, r.Partition}] = r.Err
		}
	}
}

// flush sends the acknowledgements that franz-go has, and returns the partitions for which that has failed.
func (s *kafkaWorker) flush(ctx context.Context) (map[TopicPartition]error, error) {
	err := s.cl.FlushAcks(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	failures := maps.Clone(s.failures)
	clear(s.failures)
	return failures, err
}

func (s *kafkaWorker) leave(ctx context.Context) error {
	defer s.cancelRequests()
	defer context.AfterFunc(ctx, s.cancelRequests)() // otherwise closing waits for all outstanding responses
	err := s.cl.LeaveGroupContext(ctx)
	s.cl.Close()
	return wrapError("leaving share group "+s.group, err)
}
