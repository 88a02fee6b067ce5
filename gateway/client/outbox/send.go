package outbox

import (
	"math"
	"time"
)

// resendBatches resends undecided batches, in order.
func (o *Outbox[M]) resendBatches(now time.Time) {
	if !o.resend {
		return
	}
	o.resend = false
	for _, b := range o.inFlight {
		if b.refusedErr != nil { // those behind it are sent when it has become the first
			return
		}
		if !b.decided && !b.awaitingResponse {
			o.send(b, now)
		}
		if (!o.producerKnown || len(o.inFlight) > MaxInFlight) && b.awaitingResponse {
			o.resend = true
			return
		}
	}
}

// sendWaiting sends the batches that have waited for long enough, as far as the limit of batches in flight permits.
func (o *Outbox[M]) sendWaiting(now time.Time) {
	for len(o.waiting) > 0 && o.maySendWaiting() {
		b := o.waiting[0]
		full := len(o.waiting) > 1 || o.isFull(b)
		if !full && !b.noLinger && len(o.inFlight) >= o.options.LingerThreshold && now.Before(b.created.Add(o.options.Linger)) {
			return
		}
		o.waiting[0], o.waiting = nil, o.waiting[1:]
		if o.options.Unacknowledged {
			b.ProducerID, b.ProducerEpoch, b.Sequence = -1, -1, -1
			o.send(b, now)
			o.decide(Decision[M]{Batch: b, Offset: -1})
			continue
		}
		o.assignSequence(b)
		o.inFlight = append(o.inFlight, b)
		o.send(b, now)
	}
}

// maySendWaiting reports whether a waiting batch may be sent, apart from its linger.
func (o *Outbox[M]) maySendWaiting() bool {
	return !o.probing && len(o.inFlight) < MaxInFlight && (o.producerKnown || len(o.inFlight) == 0) && !o.hasGap() && !o.NeedsProducer()
}

// hasGap reports whether a batch in flight was refused. The batches behind it wait for the next epoch.
func (o *Outbox[M]) hasGap() bool {
	for _, b := range o.inFlight {
		if b.refusedErr != nil {
			return true
		}
	}
	return false
}

func (o *Outbox[M]) send(b *Batch[M], now time.Time) {
	o.tokens++
	b.Token = o.tokens
	b.Attempts++
	b.awaitingResponse, b.responseDeadline = true, now.Add(o.options.ResponseTimeout)
	o.effects.Send = append(o.effects.Send, b)
}

func (o *Outbox[M]) assignSequence(b *Batch[M]) {
	b.ProducerID, b.ProducerEpoch, b.Sequence = o.producer, o.epoch, o.nextSequence
	o.nextSequence = advanceSequence(o.nextSequence, len(b.Messages))
}

// raiseEpoch fences everything that was sent so far, and gives the batches in flight new sequence numbers. If the
// producer id has no epochs left, it is dropped, and a new one is needed.
func (o *Outbox[M]) raiseEpoch() {
	if o.options.FixedEpoch {
		o.endEpoch()
		return
	}
	if o.producer < 0 {
		return
	}
	if o.epoch == math.MaxInt16 {
		o.producer = -1
		return
	}
	o.epoch++
	o.renumber()
}

func (o *Outbox[M]) renumber() {
	o.nextSequence = 0
	for _, b := range o.inFlight {
		if b.splittable { // its messages keep their place in the sequence
			o.assignSequence(b)
		}
		if !b.decided && b.refusedErr == nil {
			b.awaitingResponse, b.Attempts = false, 0
			o.assignSequence(b)
		}
	}
	o.probing, o.failures, o.resend = false, 0, true
}

// HandleResponse processes the response to a send. If the batch was sent again since, only a response that it was
// appended counts.
func (o *Outbox[M]) HandleResponse(token uint64, batch *Batch[M], r Response, now time.Time) *Effects[M] {
	o.resetEffects()
	if batch.decided || batch.refusedErr != nil || (r.Kind != Appended && (batch.Token != token || !batch.awaitingResponse)) {
		return &o.effects
	}
	batch.awaitingResponse = false
	switch r.Kind {
	case Appended:
		o.decide(Decision[M]{Batch: batch, Offset: r.Offset, Timestamp: r.Timestamp})
		o.endProbing(now)
		o.resend = o.resend || !o.producerKnown
		o.producerKnown, o.lastAppend = true, now
	case Refused, TooLarge, Invalid:
		batch.refusedErr, batch.splittable = r.Err, r.Kind != Refused && len(batch.Messages) > 1
		if r.Kind == TooLarge && batch.bytes > 0 { // the size of a half is not known
			o.options.MaxBatchBytes = min(o.options.MaxBatchBytes, batch.bytes/2)
		}
	case OutOfOrder:
		if batch != o.inFlight[0] {
			o.startProbing(r.Err, now)
		} else {
			o.handleOutOfOrder(batch, r.Err)
		}
	default:
		o.startProbing(r.Err, now)
	}
	o.removeDecided()
	return &o.effects
}

// endProbing ends probing: an appended batch shows that the partition can be reached.
func (o *Outbox[M]) endProbing(now time.Time) {
	o.failures, o.lastErr = 0, nil
	if o.probing {
		o.probing, o.resend = false, true
	}
}

// handleOutOfOrder handles an OutOfOrder response to the first batch in flight: the broker has forgotten this
// producer's sequence. If the batch was sent only once, neither it nor any batch behind it was appended, and all are
// sent again in the next epoch. If it was sent more than once, an earlier send may have appended it, and the batches
// behind it, so all of them fail.
func (o *Outbox[M]) handleOutOfOrder(batch *Batch[M], err error) {
	if batch.Attempts > 1 || o.options.FixedEpoch {
		o.failInFlight(err)
		return
	}
	o.raiseEpoch()
}

// removeDecided removes decided batches from the front. A refused batch at the front leaves a gap in the sequence,
// which the next epoch closes.
func (o *Outbox[M]) removeDecided() {
	for len(o.inFlight) > 0 {
		b := o.inFlight[0]
		if b.splittable {
			o.splitFirst()
			return
		}
		if b.refusedErr != nil && !b.decided {
			o.decide(Decision[M]{Batch: b, Err: b.refusedErr})
			o.inFlight = o.inFlight[1:]
			o.raiseEpoch()
			continue
		}
		if !b.decided {
			return
		}
		o.inFlight = o.inFlight[1:]
	}
}
