package led

import (
	"bytes"
	"strings"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
)

// Other nodes learn of the end of a subscription a moment later, and the server would drop what they have sent meanwhile without a
// response. So a local subscription, of which they don't learn, takes its place for that time.

// subscribeLocally subscribes with a wildcard for the first token, as routes don't propagate such a subscription.
func (s *Subjects) subscribeLocally(subject string, handle func(*wire.Message)) *wire.Subscription {
	return s.o.Conn.Subscribe("*."+strings.TrimPrefix(subject, protocol.Prefix), s.o.Queue, func(m *wire.Message) {
		if bytes.HasPrefix(m.Subject, []byte(protocol.Prefix)) { // else it is for a client's inbox
			handle(m)
		}
	})
}

// linger keeps receiving for a partition whose subscription is about to end. The caller holds mu.
func (s *Subjects) linger(id msg.TopicPartition, topic string) {
	sub := s.subscribeLocally(s.o.Subject(topic, id.Partition), func(m *wire.Message) { s.o.Handle(id, topic, m) })
	s.lingering[id]++
	s.o.Clock.AfterFunc(handoverDelay, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		sub.Close()
		if s.lingering[id]--; s.lingering[id] == 0 {
			delete(s.lingering, id)
		}
	})
}

// Withdraw makes other nodes send nothing more to this one, which still handles what is on its way. It is for a node that stops, and no
// longer reads from its own clients: their messages for other leaders would arrive here, too.
func (s *Subjects) Withdraw() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	s.subscribeLocally(withWildcard(wildcard(s.o.Subject("any", 0)), topicToken), s.receiveAny)
	for _, t := range s.topics {
		if t.all != nil {
			t.all.Close()
		}
		for _, sub := range t.each {
			sub.Close()
		}
	}
}

func (s *Subjects) receiveAny(m *wire.Message) {
	name := protocol.Parse(protocol.Prefix + string(token(m.Subject, topicToken))).Topic
	if t, exists := s.o.Image().Topic(name); exists && !t.Internal {
		s.receive(t.ID, name, m)
	} else {
		s.o.Unknown(m)
	}
}
