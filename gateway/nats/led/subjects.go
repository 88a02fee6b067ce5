package led

import (
	"bytes"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/nats/wire"
)

// handoverDelay is how long a former leader stays subscribed, and answers that it no longer leads. By then the new
// leader has subscribed. It is also the time that other nodes get to learn that a subscription has ended.
const handoverDelay = 20 * time.Millisecond

// Options of a Subjects.
type Options struct {
	Conn *wire.Conn
	// Queue is the queue group. The leaders of a partition on different nodes are in the same one during a change.
	Queue string
	// Subject returns the subject of a partition.
	Subject func(topic string, partition int32) string
	Image   func() *metadata.Image
	Clock   clock.Clock
	// Handle is called for each message, on the connection's reading goroutine. The topic has the partition.
	Handle func(id msg.TopicPartition, topic string, m *wire.Message)
	// Unknown is called for a message to a partition that the topic does not have.
	Unknown func(m *wire.Message)
}

// Subjects are the subscriptions. It is safe for concurrent use.
type Subjects struct {
	o Options

	mu     sync.Mutex
	closed bool
	topics map[msg.TopicID]*topic
	// lingering counts the local subscriptions of partitions that were left (withdraw.go).
	lingering map[msg.TopicPartition]int
	// image is that of the last call of Changed. added are the topics that are new here since, which that image may lack.
	image *metadata.Image
	added map[msg.TopicID]bool
}

// topic is a topic of which this node leads partitions.
type topic struct {
	// led has the partitions that this node leads, with true, and those that it led a moment ago.
	led map[int32]bool
	// known is the topic in the image to which the subscriptions conform. It is nil until the image has it.
	known *metadata.Topic
	all   *wire.Subscription
	each  map[int32]*wire.Subscription
}

// NewSubjects returns a Subjects without subscriptions.
func NewSubjects(o Options) *Subjects {
	return &Subjects{o: o, topics: map[msg.TopicID]*topic{}, added: map[msg.TopicID]bool{}, lingering: map[msg.TopicPartition]int{}}
}

// Lead subscribes for partitions that this node leads. If the image does not have their topic yet, that is done by Changed.
func (s *Subjects) Lead(all ...msg.TopicPartition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	changed := map[msg.TopicID][]int32{}
	for _, id := range all {
		t := s.topics[id.Topic]
		if t == nil {
			t = &topic{led: map[int32]bool{}, each: map[int32]*wire.Subscription{}}
			s.topics[id.Topic], s.added[id.Topic] = t, true
		}
		if _, subscribed := t.led[id.Partition]; !subscribed {
			changed[id.Topic] = append(changed[id.Topic], id.Partition)
		}
		t.led[id.Partition] = true
	}
	for id, partitions := range changed {
		s.conform(id, s.topics[id], partitions)
	}
}

// Leave ends the subscription for a partition that this node does not lead any more, if there is one. That takes a moment.
func (s *Subjects) Leave(id msg.TopicPartition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if t := s.topics[id.Topic]; t != nil && t.led[id.Partition] {
		t.led[id.Partition] = false
		s.o.Clock.AfterFunc(handoverDelay, func() { s.end(id) })
	}
}

// Subscribes reports whether this node subscribes for a partition, also if it has just left it.
func (s *Subjects) Subscribes(id msg.TopicPartition) (subscribed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if t := s.topics[id.Topic]; t != nil {
		_, subscribed = t.led[id.Partition]
	}
	return subscribed || s.lingering[id] > 0
}

func (s *Subjects) end(id msg.TopicPartition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.topics[id.Topic]
	if t == nil {
		return
	}
	if leads, subscribed := t.led[id.Partition]; subscribed && !leads {
		if (t.all != nil || t.each[id.Partition] != nil) && !s.closed {
			s.linger(id, t.known.Name)
		}
		delete(t.led, id.Partition)
		s.conform(id.Topic, t, []int32{id.Partition})
		if len(t.led) == 0 {
			delete(s.topics, id.Topic)
		}
	}
}

// Changed must be called after each change of the image.
func (s *Subjects) Changed() {
	s.mu.Lock()
	defer s.mu.Unlock()
	image := s.o.Image()
	changed := s.added
	for before, after := range image.ChangedTopics(s.image) {
		for _, t := range []*metadata.Topic{before, after} {
			if t != nil {
				changed[t.ID] = true
			}
		}
	}
	s.image, s.added = image, map[msg.TopicID]bool{}
	for id := range changed {
		now, exists := image.TopicByID(id)
		switch t := s.topics[id]; {
		case t == nil:
		case exists && now != t.known:
			s.conform(id, t, nil)
		case !exists && t.known != nil:
			left := slices.Collect(maps.Keys(t.led))
			clear(t.led)
			s.conform(id, t, left)
			delete(s.topics, id)
		}
	}
}

// Topics calls f with each topic of which this node leads partitions.
func (s *Subjects) Topics(f func(t *metadata.Topic, led map[int32]bool)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range s.topics {
		if t.known != nil {
			f(t.known, t.led)
		}
	}
}

// Close prevents new subscriptions. The present ones end with the connection.
func (s *Subjects) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
}

// conform exchanges the subscriptions of a topic for those that it needs. changed are the partitions that were added to led or
// removed from it since the last call: when thousands of partitions elect leaders, the others must cost nothing. The caller
// holds mu.
func (s *Subjects) conform(id msg.TopicID, t *topic, changed []int32) {
	isNew := t.known == nil
	if now, exists := s.o.Image().TopicByID(id); exists {
		t.known = now
	}
	if t.known == nil || t.known.Internal || s.closed {
		return
	}
	name, old, all := t.known.Name, t.all, len(t.led) == len(t.known.Partitions)
	if isNew || all != (old != nil) {
		changed = slices.AppendSeq(slices.Collect(maps.Keys(t.led)), maps.Keys(t.each))
	}
	if all && old == nil {
		t.all = s.o.Conn.Subscribe(wildcard(s.o.Subject(name, 0)), s.o.Queue, func(m *wire.Message) { s.receive(id, name, m) })
	}
	for _, p := range changed {
		if _, led := t.led[p]; led && !all && t.each[p] == nil {
			at := msg.TopicPartition{Topic: id, Partition: p}
			t.each[p] = s.o.Conn.Subscribe(s.o.Subject(name, p), s.o.Queue, func(m *wire.Message) { s.o.Handle(at, name, m) })
		}
	}
	if old != nil && !all {
		old.Close()
		t.all = nil
	}
	for _, p := range changed {
		if _, led := t.led[p]; t.each[p] != nil && (all || !led) {
			t.each[p].Close()
			delete(t.each, p)
		}
	}
}

// The positions of the topic and the partition in a subject: troupe.topic.TOPIC.pN.
const topicToken, partitionToken = 2, 3

// wildcard returns the subject for all partitions, given that of one.
func wildcard(subject string) string { return withWildcard(subject, partitionToken) }

func withWildcard(subject string, position int) string {
	tokens := strings.Split(subject, ".")
	tokens[position] = "*"
	return strings.Join(tokens, ".")
}

func token(subject []byte, position int) []byte {
	for range position {
		_, subject, _ = bytes.Cut(subject, []byte{'.'})
	}
	subject, _, _ = bytes.Cut(subject, []byte{'.'})
	return subject
}

// receive passes a message on if its subject names a partition of the topic.
func (s *Subjects) receive(id msg.TopicID, name string, m *wire.Message) {
	t, exists := s.o.Image().TopicByID(id)
	number, err := strconv.ParseInt(strings.TrimPrefix(string(token(m.Subject, partitionToken)), "p"), 10, 32)
	if err != nil || exists && !t.Has(int32(number)) {
		s.o.Unknown(m)
		return
	}
	s.o.Handle(msg.TopicPartition{Topic: id, Partition: int32(number)}, name, m)
}
