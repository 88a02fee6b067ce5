package outbox

import (
	"errors"
	"math"
	"time"

	"github.com/troupe/troupe/actors/clock"
)

// MaxInFlight is how many batches may be undecided at the same time: a broker recognizes duplicates among a
// producer's last five batches (KIP-98).
const MaxInFlight = 5

// producerKnownFor is how long a broker certainly knows a producer that writes nothing, provided that
// producer.id.expiration.ms, a day by default, is not shorter.
const producerKnownFor = time.Minute

// Options configure an outbox.
type Options struct {
	// MaxBatchBytes and MaxBatchMessages limit a batch.
	MaxBatchBytes, MaxBatchMessages int
	// While fewer than LingerThreshold batches are in flight, messages are sent at once. Otherwise a batch that is not
	// full waits for more messages, for Linger at most.
	LingerThreshold int
	Linger          time.Duration
	// ResponseTimeout is how long to wait for a response before it counts as lost.
	ResponseTimeout time.Duration
	// Backoff is the delay before the first retry. It doubles with each retry, up to MaxBackoff.
	Backoff, MaxBackoff time.Duration
	// DeliveryTimeout limits the time for which a message is undecided.
	DeliveryTimeout time.Duration
	// Unacknowledged is for messages that are not acknowledged (acks=0): a batch is decided when it is sent.
	Unacknowledged bool
	// FixedEpoch is for transactions: the producer's epoch belongs to the transaction, so the outbox must not raise it. When a
	// message fails, all others fail, too.
	FixedEpoch bool
}

// ErrEpochEnded is the error of messages that fail because of another one, with Options.FixedEpoch.
var ErrEpochEnded = errors.New("an earlier message of the transaction has failed")

// ErrExpired is the error of messages that were not decided within Options.DeliveryTimeout, if no response has given a
// reason.
var ErrExpired = errors.New("not acknowledged in time")

// Outbox is the state of a publisher for one partition.
type Outbox[M any] struct {
	options Options

	producer     int64 // -1: none yet
	epoch        int16
	nextSequence int32
	tokens       uint64
	// producerKnown reports that the broker knows this producer, since it appended one of its batches recently, last at
	// lastAppend. A broker accepts any sequence number as the first of a producer that it does not know. Until it knows
	// the producer only one batch is in flight, as a later one could otherwise be appended before it.
	producerKnown bool
	lastAppend    time.Time

	// inFlight is the batches in flight, up to MaxInFlight, in the order of their sequence numbers. The first one is
	// undecided. While splits have made them more, only that one is sent.
	inFlight []*Batch[M]
	// waiting is the batches that were never sent. Only the last one takes more messages.
	waiting []*Batch[M]

	// While probing, after a failure, only the first batch in flight is sent, and not before retryAt.
	probing  bool
	retryAt  time.Time
	failures int // in a row
	lastErr  error
	// resend requests that all undecided batches in flight that do not wait for a response are sent again, in order.
	resend bool
	// ended reports that a message has failed where the epoch is fixed.
	ended bool

	effects Effects[M]
}

// New creates an empty outbox without a producer id. It sends nothing before SetProducer is called, unless
// Options.Unacknowledged is set.
func New[M any](options Options) *Outbox[M] {
	return &Outbox[M]{options: options, producer: -1}
}

// NeedsProducer reports that nothing can be sent until SetProducer is called: at the beginning, and when all epochs
// of a producer id are used up.
func (o *Outbox[M]) NeedsProducer() bool { return o.producer < 0 && !o.options.Unacknowledged }

// SetProducer sets the producer id and epoch, and starts their sequence.
func (o *Outbox[M]) SetProducer(id int64, epoch int16) {
	o.producer, o.epoch, o.producerKnown = id, epoch, false
	o.renumber()
}

// Empty reports whether all messages are decided.
func (o *Outbox[M]) Empty() bool { return len(o.inFlight) == 0 && len(o.waiting) == 0 }

// Add buffers a message of the given size in bytes. It reports whether Step has to be called, which a message that only joins a waiting
// batch does not need.
func (o *Outbox[M]) Add(m M, bytes int, now time.Time) (step bool) {
	if n := len(o.waiting); n > 0 {
		if last := o.waiting[n-1]; last.bytes+bytes <= o.options.MaxBatchBytes && len(last.Messages) < o.options.MaxBatchMessages {
			last.Messages = append(last.Messages, m)
			last.bytes += bytes
			return o.isFull(last)
		}
	}
	o.waiting = append(o.waiting, &Batch[M]{Messages: []M{m}, bytes: bytes, created: now})
	return true
}

func (o *Outbox[M]) isFull(b *Batch[M]) bool {
	return b.bytes >= o.options.MaxBatchBytes || len(b.Messages) >= o.options.MaxBatchMessages
}

// Flush lets the messages that are waiting now be sent without lingering.
func (o *Outbox[M]) Flush() {
	for _, b := range o.waiting {
		b.noLinger = true
	}
}

// Step returns what has to be done at this time.
func (o *Outbox[M]) Step(now time.Time) *Effects[M] {
	o.resetEffects()
	if o.ended {
		o.failWaiting()
	}
	o.producerKnown = o.producerKnown && now.Before(o.lastAppend.Add(producerKnownFor))
	o.expire(now)
	o.checkDeadlines(now)
	switch {
	case o.NeedsProducer():
	case o.probing:
		if !now.Before(o.retryAt) && len(o.inFlight) > 0 && !o.inFlight[0].awaitingResponse {
			o.send(o.inFlight[0], now)
		}
	default:
		o.resendBatches(now)
		o.sendWaiting(now)
	}
	return &o.effects
}

func (o *Outbox[M]) resetEffects() {
	o.effects.Split = nil
	clear(o.effects.Send)
	clear(o.effects.Decided)
	o.effects.Send, o.effects.Decided = o.effects.Send[:0], o.effects.Decided[:0]
}

// expire fails messages that have been undecided for too long. If the first batch in flight expires, all batches that
// were sent behind it fail, too, as it can no longer be known whether they follow a batch that was appended.
func (o *Outbox[M]) expire(now time.Time) {
	if len(o.inFlight) > 0 && !now.Before(o.inFlight[0].created.Add(o.options.DeliveryTimeout)) {
		o.failInFlight(o.expiryError())
	}
	for len(o.waiting) > 0 && !now.Before(o.waiting[0].created.Add(o.options.DeliveryTimeout)) {
		o.decide(Decision[M]{Batch: o.waiting[0], Err: o.expiryError()})
		o.waiting = o.waiting[1:]
	}
}

func (o *Outbox[M]) expiryError() error {
	if o.lastErr != nil {
		return o.lastErr
	}
	return ErrExpired
}

func (o *Outbox[M]) failInFlight(err error) {
	for _, b := range o.inFlight {
		if !b.decided {
			o.decide(Decision[M]{Batch: b, Err: err, Unknown: b.refusedErr == nil && b.Attempts > 0})
		}
	}
	o.inFlight = o.inFlight[:0]
	o.raiseEpoch()
}

// checkDeadlines treats responses that are late as lost.
func (o *Outbox[M]) checkDeadlines(now time.Time) {
	for _, b := range o.inFlight {
		if b.awaitingResponse && !b.decided && !now.Before(b.responseDeadline) {
			o.startProbing(nil, now)
			return
		}
	}
}

// startProbing starts to probe, or continues with a longer delay.
func (o *Outbox[M]) startProbing(err error, now time.Time) {
	if err != nil {
		o.lastErr = err
	}
	wait := clock.Backoff(o.options.Backoff, o.options.MaxBackoff, o.failures)
	o.failures++
	o.probing, o.retryAt = true, now.Add(wait)
	for _, b := range o.inFlight {
		b.awaitingResponse = false
	}
}

// ConnectionLost reports that the connection is lost, so no batch in flight will get a response.
func (o *Outbox[M]) ConnectionLost(now time.Time) { o.ResponsesLost(o.tokens, now) }

// SuspendOverdue keeps Step from repeating the sends whose responses are late, and returns the last of their tokens. The caller finds out
// whether they are still on their way, and then calls ResponsesLost.
func (o *Outbox[M]) SuspendOverdue(now time.Time) (token uint64, overdue bool) {
	for _, b := range o.inFlight {
		if b.awaitingResponse && !b.decided && !now.Before(b.responseDeadline) {
			b.responseDeadline = now.Add(o.options.DeliveryTimeout)
			token, overdue = max(token, b.Token), true
		}
	}
	return token, overdue
}

// ResponsesLost reports that the sends up to a token will get no more responses.
func (o *Outbox[M]) ResponsesLost(token uint64, now time.Time) {
	for _, b := range o.inFlight {
		if b.awaitingResponse && !b.decided && b.Token <= token {
			o.startProbing(nil, now)
			return
		}
	}
}

// RetryNow ends the delay before a retry, because the retry is likely to succeed now.
func (o *Outbox[M]) RetryNow(now time.Time) {
	if o.probing {
		o.retryAt, o.failures = now, 0
	}
}

// FailAll decides all messages with err, because they can no longer succeed.
func (o *Outbox[M]) FailAll(err error) *Effects[M] {
	o.resetEffects()
	o.failInFlight(err)
	for _, b := range o.waiting {
		o.decide(Decision[M]{Batch: b, Err: err})
	}
	o.waiting = nil
	return &o.effects
}

// endEpoch fails everything where the epoch is fixed.
func (o *Outbox[M]) endEpoch() {
	o.ended = true
	for _, b := range o.inFlight {
		if !b.decided {
			o.decide(Decision[M]{Batch: b, Err: ErrEpochEnded, Unknown: b.refusedErr == nil && b.Attempts > 0})
		}
	}
	o.inFlight = nil
	o.failWaiting()
}

func (o *Outbox[M]) failWaiting() {
	for _, b := range o.waiting {
		o.decide(Decision[M]{Batch: b, Err: ErrEpochEnded})
	}
	o.waiting = nil
}

func (o *Outbox[M]) decide(d Decision[M]) {
	d.Batch.decided = true
	o.effects.Decided = append(o.effects.Decided, d)
}

// NextStep returns when to call Step again if nothing happens before. ok is false if there is no such time.
func (o *Outbox[M]) NextStep() (at time.Time, ok bool) {
	sooner := func(t time.Time) {
		if !ok || t.Before(at) {
			at, ok = t, true
		}
	}
	for _, b := range o.inFlight {
		if b.awaitingResponse && !b.decided {
			sooner(b.responseDeadline)
		}
	}
	if len(o.inFlight) > 0 {
		sooner(o.inFlight[0].created.Add(o.options.DeliveryTimeout))
	}
	if o.probing && !o.NeedsProducer() && len(o.inFlight) > 0 && !o.inFlight[0].awaitingResponse {
		sooner(o.retryAt)
	}
	if len(o.waiting) > 0 {
		sooner(o.waiting[0].created.Add(o.options.DeliveryTimeout))
		if o.maySendWaiting() {
			sooner(o.waiting[0].created.Add(o.options.Linger))
		}
	}
	return at, ok
}

// advanceSequence returns the sequence number n after another one. 0 follows MaxInt32.
func advanceSequence(sequence int32, n int) int32 {
	return int32((int64(sequence) + int64(n)) & math.MaxInt32)
}
