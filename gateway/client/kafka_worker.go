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

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/queue"
	"github.com/troupe/troupe/gateway/ops/anygroup"
	"github.com/troupe/troupe/gateway/ops/propagation"
)

const (
	// growthInterval is the least time from one change of a worker's limit until it is raised.
	growthInterval = time.Minute
	// shareFetchWait is short, as franz-go fetches from one node at a time when it is not to fetch ahead.
	shareFetchWait = 100 * time.Millisecond
	// shortestLock is the least that a cluster allows.
	shortestLock = time.Second
)

// kafkaWorker implements workerSession with franz-go's share consumer, for clusters that don't know model.WorkerTag.
type kafkaWorker struct {
	*workerConfig
	shareMember
	backend *kafkaBackend
	resized time.Time
	// succeeds is set if another membership of the worker may have taken the group's last place.
	succeeds bool
	// polled has the records of the last poll.
	polled []*kgo.Record

	mu sync.Mutex
	// failures has the errors of acknowledgements since the last flush.
	failures map[TopicPartition]error
}

// shareMember is one membership of a worker.
type shareMember struct {
	cl             *kgo.Client
	cancelRequests context.CancelFunc
	limit          int
}

func (b *kafkaBackend) joinQueue(ctx context.Context, c *workerConfig) (workerSession, error) {
	lacksShareGroups, servesWorkers := b.probeShareGroups(ctx)
	if lacksShareGroups {
		return nil, errNoQueues(c.operation())
	}
	if b.isConsumerGroup(ctx, c.group) { // franz-go would try to join it for ever, without an error
		return nil, errorf(kerr.GroupIDNotFound, "%s: it is not a share group: use another name, or delete it", c.operation())
	}
	if b.lacksQueue(ctx, c.group) { // joining would create it with Kafka's defaults
		return nil, c.missingQueue()
	}
	if servesWorkers && len(c.topics) <= topicsPerTake && len(c.group) <= workerGroupBytes {
		return b.newTaggedWorker(c)
	}
	s := &kafkaWorker{workerConfig: c, backend: b, failures: map[TopicPartition]error{}}
	return s, s.join(min(min(c.concurrency, jobsPerRequest)+max(c.prefetch, 0), jobsPerRequest))
}

// successor returns another session for the same worker.
func (s *kafkaWorker) successor() (*kafkaWorker, error) {
	next := &kafkaWorker{workerConfig: s.workerConfig, backend: s.backend, resized: s.resized, succeeds: true,
		failures: map[TopicPartition]error{}}
	return next, next.join(s.limit)
}

// join begins a membership whose fetches get up to limit records.
func (s *kafkaWorker) join(limit int) error {
	requests, cancel := context.WithCancel(context.Background())
	cl, err := s.backend.newKafkaClient(kgo.WithContext(requests), kgo.ShareGroup(s.group), kgo.ConsumeTopics(s.topics...),
		kgo.ShareMaxRecords(int32(limit)), kgo.ShareMaxRecordsStrict(), kgo.FetchMaxWait(shareFetchWait),
		kgo.ShareAckCallback(s.noteResults))
	if err != nil {
		cancel()
		return err
	}
	s.shareMember = shareMember{cl, cancel, limit}
	return nil
}

// resize makes the limit of fetches follow the handlers' pace. franz-go can't change it, so the worker joins as a new member. That takes
// up to a heartbeat interval with Apache Kafka, so it is done only for large changes. The worker must not hold records.
func (s *kafkaWorker) resize(ctx context.Context, wanted int) error {
	now, earlier := s.backend.cfg.clock.Now(), s.shareMember
	grows := wanted >= 2*s.limit && (s.resized.IsZero() || now.Sub(s.resized) >= growthInterval)
	if s.prefetch >= 0 || !grows && wanted > s.limit/4 {
		return nil
	}
	if err := s.join(wanted); err != nil {
		return err
	}
	s.resized = now
	ctx, cancel := s.backend.cfg.withTimeout(ctx)
	defer cancel()
	_ = earlier.leave(ctx) // otherwise its session expires
	return nil
}

// probeShareGroups reports whether the cluster lacks share groups, and whether it knows model.WorkerTag. Both are false if it can't find
// that out.
func (b *kafkaBackend) probeShareGroups(ctx context.Context) (lacks, servesWorkers bool) {
	ctx, cancel := b.cfg.withTimeout(ctx)
	defer cancel()
	q := kmsg.NewPtrApiVersionsRequest()
	q.ClientSoftwareName, q.ClientSoftwareVersion = "troupe-go", "1"
	q.UnknownTags.Set(model.WorkerTag, nil)
	r, err := q.RequestWith(ctx, b.adminClient.franz)
	if err != nil || r.ErrorCode != 0 {
		return false, false
	}
	_, servesWorkers = workerTagOf(&r.UnknownTags)
	return !slices.ContainsFunc(r.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool {
		return k.ApiKey == kmsg.ShareFetch.Int16()
	}), servesWorkers
}

// isConsumerGroup returns false if it can't find that out.
func (b *kafkaBackend) isConsumerGroup(ctx context.Context, group string) bool {
	ctx, cancel := b.cfg.withTimeout(ctx)
	defer cancel()
	return anygroup.Find(ctx, b.adminClient.franz, group, anygroup.Classic, anygroup.Consumer, anygroup.Streams).Err == nil
}

// lacksQueue reports whether a share group neither exists nor has configs. It returns false if it can't find that out.
func (b *kafkaBackend) lacksQueue(ctx context.Context, group string) bool {
	ctx, cancel := b.cfg.withTimeout(ctx)
	defer cancel()
	lacksConfigs := func() bool {
		own, err := b.groupConfigs(ctx, "describing the configs of group "+group, group)
		return err == nil && len(own) == 0
	}
	if !errors.Is(anygroup.Find(ctx, b.adminClient.franz, group, anygroup.Share).Err, kerr.GroupIDNotFound) || !lacksConfigs() {
		return false
	}
	propagation.AwaitConfigs(ctx, b.adminClient.franz, kmsg.ConfigResourceTypeGroupConfig, group) // they may be new on a faster node
	return lacksConfigs()
}

func (b *kafkaBackend) groupConfigs(ctx context.Context, operation, group string) (map[string]string, error) {
	q := kmsg.NewPtrDescribeConfigsRequest()
	q.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group}}
	r, err := q.RequestWith(ctx, b.adminClient.franz)
	if err != nil || len(r.Resources) != 1 {
		return nil, wrapError(operation, cmp.Or(err, error(kerr.UnknownServerError)))
	}
	own := map[string]string{}
	for _, c := range r.Resources[0].Configs {
		if c.Source == kmsg.ConfigSourceGroupConfig && c.Value != nil {
			own[c.Name] = *c.Value
		}
	}
	return own, wrapBrokerError(operation, kerr.ErrorForCode(r.Resources[0].ErrorCode), *cmp.Or(r.Resources[0].ErrorMessage, new("")))
}

func (b *kafkaBackend) setGroupConfigs(ctx context.Context, operation, group string, configs map[string]string) error {
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group}
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{
			Name: name, Value: new(configs[name]),
		})
	}
	q := kmsg.NewPtrIncrementalAlterConfigsRequest()
	q.Resources = append(q.Resources, resource)
	r, err := q.RequestWith(ctx, b.adminClient.franz)
	if err != nil || len(r.Resources) != 1 {
		return wrapError(operation, cmp.Or(err, error(kerr.UnknownServerError)))
	}
	if r.Resources[0].ErrorCode == 0 {
		propagation.AwaitConfigs(ctx, b.adminClient.franz, kmsg.ConfigResourceTypeGroupConfig, group)
	}
	return wrapBrokerError(operation, kerr.ErrorForCode(r.Resources[0].ErrorCode), *cmp.Or(r.Resources[0].ErrorMessage, new("")))
}

func (s *kafkaWorker) isKafka() bool { return true }

func (s *kafkaWorker) take(ctx context.Context, n int) (jobs []*heldJob, _ error) {
	if len(s.polled) > 0 { // the poll would accept the records whose locks the worker has lost
		s.cl.MarkAcks(kgo.AckRelease, s.polled...)
		if _, err := s.flush(ctx); err != nil {
			return nil, err
		}
	}
	s.polled = nil
	if err := s.resize(ctx, n); err != nil {
		return nil, err
	}
	fetches := s.cl.PollFetches(ctx)
	s.polled = fetches.Records()
	for _, r := range s.polled {
		left := time.Until(r.AcquisitionDeadline())
		if left <= 0 { // franz-go may begin one more fetch as a poll ends, whose locks can't be renewed before the next poll
			continue
		}
		jobs = append(jobs, &heldJob{Job: Job{messageFromRecord(r), int(r.DeliveryCount())}, record: r, lock: max(left, shortestLock),
			expires: s.backend.cfg.clock.Now().Add(left)})
	}
	if deleted := deletedTopics(fetches); len(deleted) > 0 && len(s.polled) == 0 { // or franz-go would not find a new topic of that name
		s.cl.PurgeTopicsFromConsuming(deleted...)
		s.cl.AddConsumeTopics(deleted...)
	}
	err := kafkaPollError(ctx, s.operation(), fetches)
	switch {
	case errors.Is(err, kerr.UnsupportedVersion):
		return jobs, errNoQueues(s.operation())
	case willRejoin(fetches) || errors.Is(err, kerr.FencedMemberEpoch) || s.succeeds && errors.Is(err, kerr.GroupMaxSizeReached):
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

func (s shareMember) leave(ctx context.Context) error {
	defer s.cancelRequests()
	defer context.AfterFunc(ctx, s.cancelRequests)() // otherwise closing waits for all outstanding responses
	err := s.cl.LeaveGroupContext(ctx)
	s.cl.Close()
	return wrapError("leaving a share group", err)
}
