package client

// surplus is what a session has received of a partition, and has not passed on. A node sends whole batches, whatever a pull asks for.
type surplus struct {
	messages []Message
	// next is the position after them.
	next int64
}

// hasSurplus reports whether a poll can be served without a pull.
func (s *natsGroupSession) hasSurplus() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for tp := range s.surplus {
		if !s.paused[tp] {
			return true
		}
	}
	return false
}

// limit adds the result of a pull to the surplus, and takes up to maxMessages from that.
func (s *natsGroupSession) limit(pulled polled, maxMessages int) polled {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.surplus) == 0 && len(pulled.messages) <= maxMessages {
		return pulled
	}
	for _, m := range pulled.messages {
		tp := TopicPartition{m.Topic, m.Partition}
		s.surplus[tp] = surplus{messages: append(s.surplus[tp].messages, m)}
	}
	for tp, next := range pulled.next {
		s.surplus[tp] = surplus{s.surplus[tp].messages, next}
	}
	got := polled{next: map[TopicPartition]int64{}, outOfRange: pulled.outOfRange}
	for _, tp := range sortedPartitions(s.surplus) {
		switch rest, room := s.surplus[tp], maxMessages-len(got.messages); {
		case s.paused[tp]:
		case len(rest.messages) <= room:
			got.messages, got.next[tp] = append(got.messages, rest.messages...), rest.next
			delete(s.surplus, tp)
		case room > 0:
			got.messages, got.next[tp] = append(got.messages, rest.messages[:room]...), rest.messages[room].Offset
			s.surplus[tp] = surplus{rest.messages[room:], rest.next}
		}
	}
	return got
}
