package outbox

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// fakeBroker is a partition that checks an idempotent producer's sequence numbers as Kafka does, and recognizes
// duplicates among its last five batches.
type fakeBroker struct {
	producerKnown bool
	epoch         int16
	nextSequence  int32
	window        []appendedBatch
	log           []int
	// validatesFirst rejects a batch also if it is out of order.
	validatesFirst bool
}

type appendedBatch struct {
	firstSequence int32
	offset        int64
}

var (
	errOrder   = errors.New("out of order")
	errRefused = errors.New("refused")
	errInvalid = errors.New("invalid")
	errLost    = errors.New("lost")
)

// isRejected reports whether the broker always refuses the message.
func isRejected(m int) bool { return m%97 == 0 }

func isInvalid(m int) bool { return m%23 == 0 }

// sentBatch is a copy of a batch, as it was when it was sent.
type sentBatch struct {
	token    uint64
	batch    *Batch[int]
	messages []int
	epoch    int16
	sequence int32
}

// validate returns the rejection of a batch, if it has one.
func validate(messages []int) Response {
	switch {
	case slices.ContainsFunc(messages, isRejected):
		return Response{Kind: Refused, Err: errRefused}
	case slices.ContainsFunc(messages, isInvalid):
		return Response{Kind: Invalid, Err: errInvalid}
	case len(messages) > 6:
		return Response{Kind: TooLarge, Err: errInvalid}
	}
	return Response{}
}

func (b *fakeBroker) append(s sentBatch) Response {
	r := validate(s.messages)
	if r.Err != nil && b.validatesFirst {
		return r
	}
	fresh := !b.producerKnown || s.epoch > b.epoch
	switch {
	case b.producerKnown && s.epoch < b.epoch, b.producerKnown && fresh && s.sequence != 0:
		return Response{Kind: OutOfOrder, Err: errOrder}
	case !fresh:
		for _, w := range b.window {
			if w.firstSequence == s.sequence {
				return Response{Offset: w.offset}
			}
		}
		if s.sequence != b.nextSequence {
			return Response{Kind: OutOfOrder, Err: errOrder}
		}
	}
	if r.Err != nil {
		return r
	}
	if fresh {
		b.producerKnown, b.epoch, b.window = true, s.epoch, nil
	}
	b.window = append(b.window, appendedBatch{s.sequence, int64(len(b.log))})
	if len(b.window) > 5 { // KIP-98
		b.window = b.window[1:]
	}
	b.nextSequence = advanceSequence(s.sequence, len(s.messages))
	response := Response{Offset: int64(len(b.log))}
	b.log = append(b.log, s.messages...)
	return response
}

// TestMessagesAreNeitherLostNorDuplicated lets an outbox publish to a fakeBroker over a network that loses and delays
// batches and responses, and disconnects. From time to time the publisher is idle for a day, and the broker forgets
// it. Acknowledged messages must be in the log once, in order, and at the offset of their acknowledgement. Messages
// that failed for certain must not be in it.
func TestMessagesAreNeitherLostNorDuplicated(t *testing.T) {
	for seed := range uint64(300) {
		s := newSimulation(seed)
		for range 10 {
			for s.reliable = false; s.Float64() > 0.003; {
				s.step()
			}
			for s.reliable = true; !s.outbox.Empty(); {
				s.step()
			}
			s.forgetProducer()
		}
		s.check(t, seed)
		if t.Failed() {
			return
		}
	}
}

type simulation struct {
	*rand.Rand
	outbox       *Outbox[int]
	now          time.Time
	broker       fakeBroker
	inTransit    []sentBatch // in the order in which they were sent
	responses    []func() *Effects[int]
	added        int
	reliable     bool
	decided      map[int]Decision[int]
	decidedTwice []int
}

func newSimulation(seed uint64) *simulation {
	s := &simulation{Rand: rand.New(rand.NewPCG(seed, 1)), now: time.Unix(0, 0), decided: map[int]Decision[int]{}}
	s.outbox = New[int](Options{
		MaxBatchBytes: 3000, MaxBatchMessages: 3 + int(seed%3)*10, LingerThreshold: 1,
		Linger: 2 * time.Millisecond, ResponseTimeout: 100 * time.Millisecond,
		Backoff: 5 * time.Millisecond, MaxBackoff: 50 * time.Millisecond, DeliveryTimeout: time.Second,
	})
	s.broker.validatesFirst = seed%2 == 0
	s.outbox.SetProducer(1, 0)
	return s
}

// step simulates one event, and advances the clock.
func (s *simulation) step() {
	roll := s.IntN(100)
	switch {
	case roll < 30 && !s.reliable:
		s.added++
		s.outbox.Add(s.added, 100, s.now)
	case roll < 60 && len(s.inTransit) > 0:
		s.deliverBatch()
	case roll < 90 && len(s.responses) > 0:
		deliver := s.responses[0]
		s.responses = s.responses[1:]
		s.apply(deliver())
	case roll < 92 && !s.reliable:
		// The connection is lost, with all responses. Batches in transit are lost, too, or arrive before later ones.
		if s.IntN(2) == 0 {
			s.inTransit = nil
		}
		s.responses = nil
		s.outbox.ConnectionLost(s.now)
	case roll < 93 && !s.reliable:
		s.now = s.now.Add(time.Duration(s.IntN(600)) * time.Millisecond)
	}
	s.now = s.now.Add(time.Duration(s.IntN(1500)) * time.Microsecond)
	s.apply(s.outbox.Step(s.now))
}

// forgetProducer advances the clock by a day, after which the broker has forgotten the producer.
func (s *simulation) forgetProducer() {
	s.inTransit, s.responses, s.broker.producerKnown = nil, nil, false
	s.now = s.now.Add(24 * time.Hour)
}

// deliverBatch passes the next batch to the broker and queues the response, unless one of them gets lost.
func (s *simulation) deliverBatch() {
	sent := s.inTransit[0]
	s.inTransit = s.inTransit[1:]
	roll := s.IntN(100)
	if s.reliable {
		roll = 99
	}
	if roll < 5 {
		return
	}
	response := Response{Kind: Retry, Err: errLost}
	if roll >= 10 {
		response = s.broker.append(sent)
	}
	if roll >= 10 && roll < 15 {
		return
	}
	s.responses = append(s.responses, func() *Effects[int] { return s.outbox.HandleResponse(sent.token, sent.batch, response, s.now) })
}

func (s *simulation) apply(e *Effects[int]) {
	for _, b := range e.Send {
		s.inTransit = append(s.inTransit, sentBatch{b.Token, b, b.Messages, b.ProducerEpoch, b.Sequence})
	}
	for _, d := range e.Decided {
		for i, m := range d.Batch.Messages {
			if _, before := s.decided[m]; before {
				s.decidedTwice = append(s.decidedTwice, m)
			}
			d := d
			d.Offset += int64(i)
			s.decided[m] = d
		}
	}
}

func (s *simulation) check(t *testing.T, seed uint64) {
	t.Helper()
	times := map[int]int{}
	last := 0
	for _, m := range s.broker.log {
		times[m]++
		if m <= last {
			t.Errorf("seed %d: message %d follows %d", seed, m, last)
		}
		last = m
	}
	if len(s.decidedTwice) > 0 || len(s.decided) != s.added {
		t.Errorf("seed %d: %d of %d messages are decided, %v twice", seed, len(s.decided), s.added, s.decidedTwice)
	}
	for m, d := range s.decided {
		switch {
		case errors.Is(d.Err, errInvalid) && !isInvalid(m):
			t.Errorf("seed %d: got %v for message %d, want that only for invalid ones", seed, d.Err, m)
		case times[m] > 1:
			t.Errorf("seed %d: message %d is in the log %d times", seed, m, times[m])
		case d.Err == nil && (times[m] != 1 || s.broker.log[d.Offset] != m):
			t.Errorf("seed %d: message %d was acknowledged at %d", seed, m, d.Offset)
		case d.Err != nil && !d.Unknown && times[m] != 0:
			t.Errorf("seed %d: message %d has failed, %v, and is in the log", seed, m, d.Err)
		}
	}
}
