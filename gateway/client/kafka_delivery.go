package client

import (
	"context"
	"slices"
	"time"
)

const (
	// deliveryWindow is the longest time for which buffered messages share a kafkaDelivery. They may fail by that much
	// after their delivery timeout.
	deliveryWindow = 250 * time.Millisecond
	// deliveryGrace is how long franz-go has to fail messages after the end of their delivery, before expire fails
	// them.
	deliveryGrace = 250 * time.Millisecond
)

// kafkaDelivery is the deadline of messages that were buffered at about the same time. When ctx ends, franz-go fails
// them: at once if it is waiting for their acknowledgement, but much later if it is still waiting for something else,
// such as a producer id. (franz-go's own delivery timeout is not used: it counts from a message's timestamp, which
// may be long past.)
type kafkaDelivery struct {
	ctx     context.Context
	renewAt time.Time // from then on, messages get a new delivery
}

// currentDelivery returns the delivery for messages that are buffered now. The caller holds mu.
func (s *kafkaSender) currentDelivery(now time.Time) *kafkaDelivery {
	if s.delivery == nil || now.After(s.delivery.renewAt) {
		d := &kafkaDelivery{renewAt: now.Add(min(deliveryWindow, s.cfg.deliveryTimeout/8))}
		ctx, cancel := context.WithDeadline(s.ctx, d.renewAt.Add(s.cfg.deliveryTimeout))
		d.ctx = ctx
		context.AfterFunc(ctx, func() {
			cancel()
			time.AfterFunc(deliveryGrace, func() { s.expire(d) })
		})
		s.delivery = d
	}
	return s.delivery
}

// kafkaBuffer lists the messages that franz-go has not finished with, in the order of publishing.
type kafkaBuffer struct {
	first, last *kafkaMessage
	added       int64
	flushes     []*kafkaFlush // in the order of their calls
}

// kafkaFlush waits for the messages up to a number.
type kafkaFlush struct {
	lastNumber int64
	finish     context.CancelFunc
}

func (b *kafkaBuffer) add(m *kafkaMessage) {
	if b.last == nil {
		b.first = m
	} else {
		b.last.next = m
	}
	b.added++
	m.number, m.previous, b.last = b.added, b.last, m
}

func (b *kafkaBuffer) remove(m *kafkaMessage) {
	if m.previous == nil {
		b.first = m.next
	} else {
		m.previous.next = m.next
	}
	if m.next == nil {
		b.last = m.previous
	} else {
		m.next.previous = m.previous
	}
	for len(b.flushes) > 0 && b.finishedUpTo(b.flushes[0].lastNumber) {
		b.flushes[0].finish()
		b.flushes = b.flushes[1:]
	}
}

func (b *kafkaBuffer) finishedUpTo(number int64) bool {
	return b.first == nil || b.first.number > number
}

// flushEarlier waits only for the messages that are buffered now. franz-go's Flush waits until it has none, which may never happen while
// others publish.
func (s *kafkaSender) flushEarlier(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s.mu.Lock()
	if s.buffer.first == nil {
		s.mu.Unlock()
		return nil
	}
	f := &kafkaFlush{s.buffer.added, cancel}
	s.buffer.flushes = append(s.buffer.flushes, f)
	s.mu.Unlock()
	err := s.splitter.flush(ctx, s.cl)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.buffer.finishedUpTo(f.lastNumber) {
		return nil
	}
	s.buffer.flushes = slices.DeleteFunc(s.buffer.flushes, func(other *kafkaFlush) bool { return other == f })
	return err
}

// expire fails the messages that franz-go has not failed in time. franz-go no longer sends them, but it may have done
// so before.
func (s *kafkaSender) expire(d *kafkaDelivery) {
	type pending struct {
		topic  string
		future *Future
	}
	var expired []pending // a kafkaMessage is reused if its acknowledgement arrives meanwhile
	s.mu.Lock()
	for m := s.buffer.first; m != nil && !m.delivery.renewAt.After(d.renewAt); m = m.next {
		if m.delivery == d {
			expired = append(expired, pending{m.record.Topic, m.future})
		}
	}
	s.mu.Unlock()
	for _, m := range expired {
		m.future.resolve(Ack{}, s.timeoutError(m.topic, true))
	}
}
