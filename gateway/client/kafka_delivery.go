package client

import (
	"context"
	"sync"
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

	mu sync.Mutex
	// first and last are the ends of the list of its messages.
	first, last *kafkaMessage
}

// currentDelivery returns the delivery for messages that are buffered now.
func (s *kafkaSender) currentDelivery() *kafkaDelivery {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now := time.Now(); s.delivery == nil || now.After(s.delivery.renewAt) {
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

func (d *kafkaDelivery) add(m *kafkaMessage) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.last == nil {
		d.first = m
	} else {
		d.last.next = m
	}
	m.delivery, m.previous, d.last = d, d.last, m
}

func (d *kafkaDelivery) remove(m *kafkaMessage) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if m.previous == nil {
		d.first = m.next
	} else {
		m.previous.next = m.next
	}
	if m.next == nil {
		d.last = m.previous
	} else {
		m.next.previous = m.previous
	}
}

// expire fails the messages that franz-go has not failed in time. franz-go no longer sends them, but it may have done
// so before.
func (s *kafkaSender) expire(d *kafkaDelivery) {
	type pending struct {
		topic  string
		future *Future
	}
	var expired []pending // a kafkaMessage is reused if its acknowledgement arrives meanwhile
	d.mu.Lock()
	for m := d.first; m != nil; m = m.next {
		expired = append(expired, pending{m.record.Topic, m.future})
	}
	d.mu.Unlock()
	for _, m := range expired {
		m.future.resolve(Ack{}, s.timeoutError(m.topic, true))
	}
}
