package client

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

const (
	// topicMaxAge is how long the number of a topic's partitions is used before it is looked up again.
	topicMaxAge = time.Minute
	// unreachableTopicMaxAge is the same while a partition can't be reached.
	unreachableTopicMaxAge = time.Second
	// stickyBytes is how many bytes of messages without a key go to one partition before the next one is used. The
	// nodes do the same with messages that NATS clients publish to a topic.
	stickyBytes = 16 << 10
)

// natsTopic is what a sender knows about a topic.
type natsTopic struct {
	name string
	// ready is closed after the first look-up. err is the error of that look-up.
	ready chan struct{}
	err   error
	// keylessBytes counts the bytes of the messages without a key, which determines their partition.
	keylessBytes atomic.Int64

	mu         sync.Mutex // guards the fields below
	partitions []*natsPartition
	lookedUpAt time.Time // time of the last look-up
	lookingUp  bool
}

// findTopic returns a topic, and waits until the number of its partitions is known.
func (s *natsSender) findTopic(ctx context.Context, name string) (*natsTopic, error) {
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		return nil, ErrClosed
	}
	t := s.topics[name]
	if t == nil {
		t = &natsTopic{name: name, ready: make(chan struct{})}
		s.topics[name] = t
		s.running.Go(func() { s.lookUpFirst(t) })
	}
	s.mu.Unlock()
	select {
	case <-t.ready:
		return t, t.err
	default:
	}
	select {
	case <-t.ready:
		return t, t.err
	case <-s.interrupted:
		return nil, errTransactionEnded
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// lookUpFirst looks up the number of a topic's partitions. A topic that does not exist is created, if the cluster
// creates topics automatically and the publisher allows it.
func (s *natsSender) lookUpFirst(t *natsTopic) {
	defer close(t.ready)
	ctx, cancel := context.WithTimeout(s.ctx, s.cfg.deliveryTimeout)
	defer cancel()
	n, err := s.countPartitions(ctx, t.name, s.cfg.createsTopics)
	if err != nil {
		t.err = err
		s.mu.Lock()
		delete(s.topics, t.name) // the next message tries again
		s.mu.Unlock()
		return
	}
	s.addPartitions(t, n)
}

// countPartitions returns the number of a topic's partitions. With create, the cluster may create a missing topic.
func (s *natsSender) countPartitions(ctx context.Context, topic string, create bool) (int, error) {
	if !protocol.ValidTopic(topic) {
		return 0, errorf(kerr.InvalidTopicException, "publishing to %q: invalid topic name", topic)
	}
	info, err := natsAdmin{s.backend}.describeTopic(ctx, "publishing to "+topic, model.Names{Names: []string{topic}, Create: create})
	if err != nil {
		return 0, s.orClosed(err)
	}
	return len(info.Partitions), nil
}

// orClosed returns ErrClosed if the sender is closed, and err otherwise.
func (s *natsSender) orClosed(err error) error {
	if s.ctx.Err() != nil {
		return ErrClosed
	}
	return err
}

// addPartitions adds the topic's new partitions, up to n in total.
func (s *natsSender) addPartitions(t *natsTopic, n int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lookedUpAt, t.lookingUp = s.backend.cfg.clock.Now(), false
	for len(t.partitions) < n {
		t.partitions = append(t.partitions, s.newPartition(t, int32(len(t.partitions))))
	}
}

func (t *natsTopic) allPartitions() []*natsPartition {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.partitions[:len(t.partitions):len(t.partitions)]
}

// choosePartition returns the partition for a message.
func (t *natsTopic) choosePartition(s *natsSender, m *Message) (*natsPartition, error) {
	s.refreshTopic(t, topicMaxAge)
	all := t.allPartitions()
	p := s.cfg.partitioner(m, len(all))
	if p < 0 {
		p = t.keylessPartition(m, len(all))
	}
	if int(p) >= len(all) {
		return nil, errorf(kerr.UnknownTopicOrPartition, "publishing to %s: it has %d partitions, and no %d", t.name, len(all), p)
	}
	return all[p], nil
}

// keylessPartition moves on by at most one partition. Messages of twice stickyBytes would otherwise skip every other one.
func (t *natsTopic) keylessPartition(m *Message, partitions int) int32 {
	return int32(t.keylessBytes.Add(int64(min(m.size(), stickyBytes))) / stickyBytes % int64(partitions))
}

// refreshTopic looks up a topic again, in the background, if the last look-up is at least as old as age. If the topic
// is gone, the messages that wait for it fail.
func (s *natsSender) refreshTopic(t *natsTopic, age time.Duration) {
	t.mu.Lock()
	due := !t.lookingUp && !s.backend.cfg.clock.Now().Before(t.lookedUpAt.Add(age))
	t.lookingUp = t.lookingUp || due
	t.mu.Unlock()
	if !due {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return
	}
	s.running.Go(func() {
		n, err := s.countPartitions(s.ctx, t.name, false)
		if errors.Is(err, ErrUnknownTopic) {
			s.dropTopic(t, fmt.Errorf("publishing to %s: the topic was deleted: %w", t.name, err))
		}
		s.addPartitions(t, n)
	})
}

// dropTopic removes a topic that was deleted, and fails its messages.
func (s *natsSender) dropTopic(t *natsTopic, err error) {
	s.mu.Lock()
	if s.topics[t.name] == t {
		delete(s.topics, t.name)
	}
	s.mu.Unlock()
	for _, p := range t.allPartitions() {
		p.abandon(err)
	}
}
