package client

import (
	"context"
	"errors"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/wal/record"
)

// kafkaSender publishes with a franz-go client, which batches, retries, and is idempotent. It does not use franz-go's
// limit of buffered bytes but a budget of its own, because in franz-go a context that ends also fails the other
// messages of its batch.
type kafkaSender struct {
	cl              *kgo.Client
	cfg             publisherConfig
	budget          budget
	requestsWritten requestCounter
	ctx             context.Context
	cancel          context.CancelFunc

	// shared means that others may publish during a flush, unlike in a transaction.
	shared bool

	mu       sync.Mutex // also that of the splitter
	buffer   kafkaBuffer
	delivery *kafkaDelivery // for messages that are buffered now

	topics  kafkaTopics
	linked  linkedTopics
	reasons rejectionReasons

	splitter kafkaSplitter
	// aborts counts the aborted transactions, whose messages must not be sent again in a later one. It changes only with resending locked.
	aborts    atomic.Int64
	resending sync.Mutex
}

func (b *kafkaBackend) newSender(c publisherConfig) (sender, error) {
	s := newKafkaSender(c)
	s.splitter.splits, s.shared = isSplittable, true
	opts := s.options(b.cfg)
	switch c.acks {
	case AcksAll:
		// A message may fail without a response. franz-go then raises the producer's epoch, so that a request that is
		// still on its way can't be appended after later messages.
		opts = append(opts, kgo.AllowIdempotentProduceCancellation())
	case AcksLeader:
		opts = append(opts, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	case AcksNone:
		// No response names a new leader, and all messages are lost until the client has looked it up.
		opts = append(opts, kgo.RequiredAcks(kgo.NoAck()), kgo.DisableIdempotentWrite(), kgo.MetadataMaxAge(2*metadataMinAge))
	}
	var err error
	if s.cl, err = b.newKafkaClient(opts...); err != nil {
		return nil, err
	}
	return s, nil
}

// newKafkaSender creates a sender that needs a franz-go client.
func newKafkaSender(c publisherConfig) *kafkaSender {
	s := &kafkaSender{cfg: c, budget: budget{maxBytes: c.bufferBytes}}
	// One invalid message fails a transaction anyway.
	s.splitter = kafkaSplitter{mu: &s.mu, splits: isTooLarge, resend: s.resend, topics: map[string]*splitTopic{}}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// options returns the options of the franz-go client, except for those that depend on the acks.
func (s *kafkaSender) options(cfg *config) []kgo.Opt {
	codecs := map[record.Compression]kgo.CompressionCodec{
		record.None: kgo.NoCompression(), record.Gzip: kgo.GzipCompression(), record.Snappy: kgo.SnappyCompression(),
		record.Lz4: kgo.Lz4Compression(), record.Zstd: kgo.ZstdCompression(),
	}
	s.splitter.kafkaLog = cfg.kafkaLog()
	opts := []kgo.Opt{
		kgo.ProducerBatchCompression(codecs[s.cfg.compression]),
		// franz-go rejects larger values.
		kgo.ProducerBatchMaxBytes(int32(min(s.cfg.batchBytes, 100<<20))), kgo.ProducerLinger(min(max(s.cfg.linger, 0), time.Minute)),
		kgo.RecordPartitioner(kafkaPartitioner{s.cfg.partitioner, s.cfg.byKey}),
		kgo.MaxBufferedRecords(math.MaxInt32),
		kgo.UnknownTopicRetries(8), // some seconds: the leader may be the last to learn of a new topic
		kgo.WithHooks(&s.requestsWritten, &s.splitter), kgo.WithLogger(&s.splitter),
	}
	if s.cfg.createsTopics {
		opts = append(opts, kgo.AllowAutoTopicCreation())
	}
	if cfg.hooks.Batch != nil {
		opts = append(opts, kgo.WithHooks(kafkaBatchHook(cfg.hooks.Batch)))
	}
	return opts
}

func (s *kafkaSender) send(ctx context.Context, m Message, f *Future) {
	size := m.size()
	if m.Topic == "" {
		f.resolve(Ack{}, errorf(kerr.InvalidTopicException, "publishing to %q: invalid topic name", m.Topic))
		return
	}
	if err := s.budget.acquire(ctx, size); err != nil {
		f.resolve(Ack{}, err)
		return
	}
	now := time.Now()
	if m.Time.IsZero() { // or franz-go would read the clock again
		m.Time = now
	}
	p := newKafkaMessage()
	r := &p.record
	r.Topic, r.Partition, r.Timestamp, r.Key, r.Value = m.Topic, m.Partition, m.Time, m.Key, m.Value
	for _, h := range m.Headers {
		r.Headers = append(r.Headers, kgo.RecordHeader(h))
	}
	p.sender, p.cl, p.future, p.size, p.written = s, s.cl, f, size, s.requestsWritten.produce.Load()
	p.aborts = s.aborts.Load()
	s.mu.Lock()
	p.delivery = s.currentDelivery(now)
	s.buffer.add(p)
	admitted := s.splitter.admit(p)
	s.mu.Unlock()
	if admitted {
		s.produce(p)
	}
}

func (s *kafkaSender) produce(m *kafkaMessage) {
	m.generation = s.topics.beginBuffering(m.record.Topic, m.cl)
	defer s.topics.endBuffering()
	m.cl.Produce(m.delivery.ctx, &m.record, m.promise)
}

// resend publishes a round of the splitter.
func (s *kafkaSender) resend(round []*kafkaMessage) {
	s.resending.Lock()
	defer s.resending.Unlock()
	for _, m := range round {
		switch {
		case m.aborts != s.aborts.Load():
			m.fail(errTransactionEnded)
		case m.overtaken != nil:
			m.fail(m.overtaken)
		default:
			s.produce(m)
		}
	}
}

// stopResending must precede the abort of a transaction.
func (s *kafkaSender) stopResending() {
	s.resending.Lock()
	defer s.resending.Unlock()
	s.aborts.Add(1)
}

// kafkaMessage is a message that franz-go has not finished with.
type kafkaMessage struct {
	record kgo.Record
	// promise is finish, bound once for all uses of the kafkaMessage.
	promise func(*kgo.Record, error)
	sender  *kafkaSender
	cl      *kgo.Client // a transactional sender may replace its own before the result arrives
	future  *Future
	size    int
	// generation is that of the topic, and written the number of produce requests, when the message was buffered.
	generation int
	written    int64
	aborts     int64 // of the sender, at that time

	delivery *kafkaDelivery
	// number, previous and next are its place in the sender's buffer.
	number         int64
	previous, next *kafkaMessage
	// overtaken is the rejection of its batch, if a later message was appended before it could be sent again.
	overtaken error
}

// acknowledgedKafkaMessages has kafkaMessages for reuse.
var acknowledgedKafkaMessages sync.Pool

func newKafkaMessage() *kafkaMessage {
	m, ok := acknowledgedKafkaMessages.Get().(*kafkaMessage)
	if !ok {
		m = &kafkaMessage{}
		m.promise = m.finish
	}
	return m
}

func (m *kafkaMessage) finish(r *kgo.Record, err error) {
	if err != nil {
		m.fail(err)
		return
	}
	s := m.sender
	s.budget.release(m.size)
	m.future.resolve(Ack{Partition: r.Partition, Offset: s.offset(r), Time: millis(r.Timestamp)}, nil)
	s.mu.Lock()
	s.splitter.takeBack(m, nil)
	s.buffer.remove(m)
	s.mu.Unlock()
	*m = kafkaMessage{promise: m.promise}
	acknowledgedKafkaMessages.Put(m)
}

// fail completes a message with an error, unless the splitter will send it again.
func (m *kafkaMessage) fail(err error) {
	s, r, cause := m.sender, &m.record, err
	if m.overtaken != nil || errors.Is(err, kerr.InvalidRecord) && s.linked.reason(s.ctx, m.cl, r) != "" {
		cause = errFinal
	}
	s.mu.Lock()
	again := s.splitter.takeBack(m, cause)
	s.mu.Unlock()
	if again {
		return
	}
	s.budget.release(m.size)
	s.topics.recordFailure(r.Topic, m.generation, err)
	m.future.resolve(Ack{}, s.publishError(m.cl, m.delivery, r, err, s.requestsWritten.produce.Load() > m.written))
	s.mu.Lock()
	defer s.mu.Unlock()
	s.buffer.remove(m) // last, so that a flush finds the failure
}

// offset returns the record's offset, or -1 if there was no acknowledgement.
func (s *kafkaSender) offset(r *kgo.Record) int64 {
	if s.cfg.acks == AcksNone {
		return -1
	}
	return r.Offset
}

// requestCounter counts the requests that were written, even if only in part. franz-go reports neither whether a record
// was in one of them, nor how often it has sent the end of a transaction.
type requestCounter struct{ produce, transactionOffsets, endTransaction atomic.Int64 }

func (n *requestCounter) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, written int, _, _ time.Duration, _ error) {
	switch {
	case written == 0:
	case key == int16(kmsg.Produce):
		n.produce.Add(1)
	case key == int16(kmsg.TxnOffsetCommit):
		n.transactionOffsets.Add(1)
	case key == int16(kmsg.EndTxn):
		n.endTransaction.Add(1)
	}
}

// publishError converts the error of a publish into one of this package. sent says that the message may have been in a
// request.
func (s *kafkaSender) publishError(cl *kgo.Client, d *kafkaDelivery, r *kgo.Record, err error, sent bool) error {
	var brokerErr *kerr.Error
	switch {
	case errors.Is(err, kgo.ErrClientClosed):
		return ErrClosed
	case errors.As(err, &brokerErr) && (brokerErr == kerr.InvalidRecord || brokerErr == kerr.InvalidTimestamp):
		if reason := s.rejectionReason(cl, r, brokerErr); reason != "" {
			return errorf(brokerErr, "publishing to %s: %s", r.Topic, reason)
		}
	case errors.As(err, &brokerErr) && !brokerErr.Retriable:
	case d.ctx.Err() != nil:
		return s.timeoutError(r.Topic, sent)
	case errors.Is(err, context.DeadlineExceeded):
		e := errorf(kerr.RequestTimedOut, "publishing to %s: given up with an earlier message that was not acknowledged within %v", r.Topic,
			s.cfg.deliveryTimeout)
		e.Unknown = sent
		return e
	}
	return wrapError("publishing to "+r.Topic, err)
}

// rejectionReason returns the node's message for an invalid record, or "".
func (s *kafkaSender) rejectionReason(cl *kgo.Client, r *kgo.Record, rejection *kerr.Error) string {
	if rejection == kerr.InvalidRecord {
		if reason := s.linked.reason(s.ctx, cl, r); reason != "" {
			return reason
		}
	}
	return s.reasons.find(s.ctx, cl, r, rejection)
}

// timeoutError returns the error of a message whose delivery timeout has passed.
func (s *kafkaSender) timeoutError(topic string, sent bool) error {
	e := errorf(kerr.RequestTimedOut, "publishing to %s: not acknowledged within %v", topic, s.cfg.deliveryTimeout)
	e.Unknown = sent
	return e
}

func (s *kafkaSender) flush(ctx context.Context) error {
	if s.shared {
		return s.flushEarlier(ctx)
	}
	return s.splitter.flush(ctx, s.cl)
}

func (s *kafkaSender) close(ctx context.Context) error {
	s.budget.close()
	err := s.flush(ctx)
	s.cl.Close()
	s.cancel()
	return err
}

// kafkaPartitioner adapts a Partitioner to franz-go.
type kafkaPartitioner struct {
	choose Partitioner
	byKey  bool
}

func (p kafkaPartitioner) ForTopic(topic string) kgo.TopicPartitioner {
	sticky := kgo.StickyPartitioner().ForTopic(topic)
	return &kafkaTopicPartitioner{kafkaPartitioner: p, sticky: sticky}
}

// kafkaTopicPartitioner uses franz-go's sticky partitioner for messages for which the Partitioner returns a negative
// number.
type kafkaTopicPartitioner struct {
	kafkaPartitioner
	sticky kgo.TopicPartitioner
	// current saves an allocation for each call of choose. franz-go partitions one record of a topic at a time.
	current Message
}

func (p *kafkaTopicPartitioner) chooseFor(r *kgo.Record, n int) int32 {
	if _, resent := r.Context.(*splitMark); resent {
		return r.Partition
	}
	if p.byKey && r.Key != nil {
		return model.PartitionOf(r.Key, n)
	}
	p.current = messageFromRecord(r)
	chosen := p.choose(&p.current, n)
	p.current = Message{}
	return chosen
}

func (p *kafkaTopicPartitioner) RequiresConsistency(r *kgo.Record) bool {
	return p.byKey && r.Key != nil || p.chooseFor(r, 1) >= 0
}

func (p *kafkaTopicPartitioner) Partition(r *kgo.Record, n int) int {
	if chosen := p.chooseFor(r, n); chosen >= 0 {
		return int(chosen)
	}
	return p.sticky.Partition(r, n)
}

func (p *kafkaTopicPartitioner) OnNewBatch() {
	if o, ok := p.sticky.(kgo.TopicPartitionerOnNewBatch); ok {
		o.OnNewBatch()
	}
}

// kafkaBatchHook adapts Hooks.Batch to franz-go.
type kafkaBatchHook func(BatchInfo)

func (f kafkaBatchHook) OnProduceBatchWritten(_ kgo.BrokerMetadata, topic string, partition int32, b kgo.ProduceBatchMetrics) {
	f(BatchInfo{Topic: topic, Partition: partition, Messages: b.NumRecords, Bytes: b.CompressedBytes})
}
