package client

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/internal/bridge"
	"github.com/troupe/troupe/wal/record"
)

// A conditional write does not go through a publisher, where its conflict would fail the other messages of its batch. It has an idempotent
// producer to itself while it lasts, so that the leader recognizes its retries.

const (
	// routeMaxAge is how long the partitions of a topic are used before they are looked up again. It is short, as a topic that was created
	// again may place keys differently.
	routeMaxAge = time.Second
	// maxIdleProducers bounds the producers that are kept for later writes, and maxProducerPartitions what each of them remembers.
	maxIdleProducers, maxProducerPartitions = 256, 10_000
	// maxSequence keeps sequence numbers from wrapping around.
	maxSequence = 1 << 30
)

// conditionalTransport is what conditional writes, message ids and lookups need of a protocol. Each method makes one attempt. An error
// that is a *model.Error is the cluster's response.
type conditionalTransport interface {
	findRoute(ctx context.Context, topic string) (topicDetails, error)
	newProducerID(ctx context.Context) (model.Producer, error)
	// sendConditional must fail if the cluster would not evaluate the batch's condition.
	sendConditional(ctx context.Context, t *topicDetails, partition int32, b record.Batch) (model.Ack, error)
	// sendIdentified sends a message to its Partition. It must fail if the cluster would ignore the id, which is the first header.
	sendIdentified(ctx context.Context, t *topicDetails, m *Message) (model.Ack, error)
	// lookUp calls route if it has to know the topic's leaders.
	lookUp(ctx context.Context, q model.KeyQuery, route func() (*topicDetails, error)) (model.KeyResult, error)
}

// conditionalState is what a client keeps between conditional writes.
type conditionalState struct {
	mu        sync.Mutex
	producers []*conditionalProducer
	routes    map[string]*topicDetails
	expires   time.Time // of all routes
}

type conditionalProducer struct {
	model.Producer
	next map[producerPartition]int32
}

type producerPartition struct {
	topic     bridge.TopicID
	partition int32
}

// route returns the partitions of a topic.
func (c *client) route(ctx context.Context, topic string) (*topicDetails, error) {
	s := &c.conditional
	s.mu.Lock()
	if now := c.cfg.clock.Now(); s.routes == nil || now.After(s.expires) {
		s.routes, s.expires = map[string]*topicDetails{}, now.Add(routeMaxAge)
	}
	t := s.routes[topic]
	s.mu.Unlock()
	if t != nil {
		return t, nil
	}
	found, err := c.backend.(conditionalTransport).findRoute(ctx, topic)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.routes[topic] = &found
	return &found, nil
}

func (c *client) takeProducer(ctx context.Context) (*conditionalProducer, error) {
	s := &c.conditional
	s.mu.Lock()
	if n := len(s.producers); n > 0 {
		defer s.mu.Unlock()
		p := s.producers[n-1]
		s.producers = slices.Delete(s.producers, n-1, n)
		return p, nil
	}
	s.mu.Unlock()
	id, err := c.backend.(conditionalTransport).newProducerID(ctx)
	if err != nil {
		return nil, err
	}
	return &conditionalProducer{Producer: id, next: map[producerPartition]int32{}}, nil
}

// putProducer keeps a producer whose sequence numbers are certain.
func (c *client) putProducer(p *conditionalProducer) {
	s := &c.conditional
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.producers) < maxIdleProducers && len(p.next) < maxProducerPartitions {
		s.producers = append(s.producers, p)
	}
}

type attemptDeadlineKey struct{}

// attemptDeadline returns when an attempt of retry times out. The caller's deadline may be earlier.
func attemptDeadline(ctx context.Context) time.Time {
	return ctx.Value(attemptDeadlineKey{}).(time.Time)
}

// retry calls attempt until it succeeds, fails for good, or ctx ends. Errors of this package are final, unless they are timeouts.
func (c *client) retry(ctx context.Context, operation, topic string, attempt func(context.Context) error) error {
	for n, timeout := 0, attemptTimeout; ; n++ {
		deadline := time.Now().Add(timeout)
		limited, cancel := context.WithDeadline(context.WithValue(ctx, attemptDeadlineKey{}, deadline), deadline)
		err := attempt(limited)
		if !time.Now().Before(deadline) { // the link may be too slow for the message
			timeout *= 2
		}
		cancel()
		response, responded := errors.AsType[*model.Error](err)
		own, isOwn := errors.AsType[*Error](err)
		switch {
		case responded && !response.Retriable:
			return fromProtocolError(operation, response)
		case err == nil, errors.Is(err, ErrOption), errors.Is(err, ErrConflict), isOwn && (!own.Retriable || own.Is(ErrUnknownTopic)):
			return err
		}
		c.conditional.mu.Lock()
		delete(c.conditional.routes, topic)
		c.conditional.mu.Unlock()
		if wait := clock.Backoff(requestBackoff, maxPublishBackoff, n); c.cfg.sleep(ctx, wait/2+rand.N(wait/2+1)) == nil {
			continue
		}
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			e := errorf(kerr.RequestTimedOut, "%s: not done in time; the last attempt: %v", operation, err)
			e.deadlineExceeded = true
			return e
		}
		return fmt.Errorf("%s: %w", operation, context.Cause(ctx))
	}
}

// conditionalSend is the state of a write between its attempts.
type conditionalSend struct {
	*conditionalWrite
	client   *client
	producer *conditionalProducer
	// unanswered means that an attempt may have been appended, or still may.
	unanswered bool
	// at is where the last attempt went.
	at  producerPartition
	ack Ack
}

// appendIf sends a write to a cluster.
func (c *client) appendIf(ctx context.Context, w *conditionalWrite) (Ack, error) {
	s := &conditionalSend{conditionalWrite: w, client: c}
	err := c.retry(ctx, w.operation(), w.topic(), s.attempt)
	if s.producer != nil && (err == nil || !s.unanswered) {
		c.putProducer(s.producer)
	}
	if e, ok := errors.AsType[*Error](err); ok {
		e.Unknown = s.unanswered
	}
	return s.ack, err
}

func (s *conditionalSend) attempt(ctx context.Context) error {
	t, err := s.client.route(ctx, s.topic())
	if err != nil {
		return err
	}
	partition, err := s.partition(len(t.Partitions))
	if s.unanswered && s.at.topic == t.ID { // the topic may have grown, and no other partition would recognize the retry
		partition, err = s.at.partition, nil
	}
	if err == nil && s.producer == nil {
		s.producer, err = s.client.takeProducer(ctx)
	}
	if err != nil {
		return err
	}
	p, at, b := s.producer, producerPartition{t.ID, partition}, s.batch()
	s.at = at
	b.StampProducer(p.ID, p.Epoch, p.next[at])
	ack, err := s.client.backend.(conditionalTransport).sendConditional(ctx, t, partition, b)
	response, responded := errors.AsType[*model.Error](err)
	switch {
	case err == nil:
		s.ack = Ack{Partition: partition, Offset: ack.Offset, Time: time.UnixMilli(ack.Timestamp)}
		if p.next[at] += int32(len(s.messages)); p.next[at] > maxSequence {
			s.producer = nil
		}
	case responded && response.CurrentOffset != nil:
		return s.conflict(partition, *response.CurrentOffset, s.unanswered)
	case responded && response.Code == kerr.OutOfOrderSequenceNumber.Code && !s.unanswered:
		s.producer, response.Retriable = nil, true // the partition has lost records, as in an unsafe recovery
	default:
		s.unanswered = s.unanswered || mayHaveAppended(err)
	}
	return err
}

// mayHaveAppended reports whether the error of sendConditional leaves the outcome open.
func mayHaveAppended(err error) bool {
	if response, responded := errors.AsType[*model.Error](err); responded {
		return slices.ContainsFunc([]*kerr.Error{kerr.RequestTimedOut, kerr.NotLeaderForPartition, kerr.NetworkException,
			kerr.NotEnoughReplicasAfterAppend, kerr.KafkaStorageError, kerr.UnknownServerError},
			func(k *kerr.Error) bool { return k.Code == response.Code })
	}
	_, own := errors.AsType[*Error](err)
	return !own && !neverReceived(err)
}

// errNoConditions returns the error for a cluster that does not know conditional writes and lookups.
func errNoConditions(operation string) error {
	return errorf(kerr.UnsupportedVersion, "%s: the cluster has no conditional writes and no lookups by key; they need Troupe", operation)
}
