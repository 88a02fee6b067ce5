package client

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/client/outbox"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/wal/record"
)

// natsPartition publishes to one partition. Only its own goroutine encodes and sends batches, so that they stay in
// order. Other goroutines wake it when there is something to do.
type natsPartition struct {
	sender  *natsSender
	topic   *natsTopic
	number  int32
	subject string
	wakeUps chan struct{} // buffered: holds one wake-up

	// The fields below are used only by the partition's goroutine.
	packer  record.Packer
	records []record.Record

	mu                sync.Mutex // guards the fields below
	outbox            *outbox.Outbox[*pendingMessage]
	producerRequested bool // a producer id has been requested
	added             int  // number of messages so far
	incomplete        int  // number of those whose futures have not completed
	flushes           []*pendingFlush
	replyKeys         map[*outbox.Batch[*pendingMessage]][]uint64
	abandonErr        error // why new messages are refused; nil while they are accepted
}

func (s *natsSender) newPartition(t *natsTopic, number int32) *natsPartition {
	p := &natsPartition{
		sender: s, topic: t, number: number, subject: protocol.LeaderSubject(t.name, number), wakeUps: make(chan struct{}, 1),
		replyKeys: map[*outbox.Batch[*pendingMessage]][]uint64{},
		outbox: outbox.New[*pendingMessage](outbox.Options{
			MaxBatchBytes: s.batchBytes - record.HeaderSize, MaxBatchMessages: maxBatchMessages,
			LingerThreshold: lingerThreshold, Linger: s.cfg.linger,
			ResponseTimeout: s.backend.cfg.responseTimeout / 2, // confirmLoss waits for the other half
			Backoff:         publishBackoff, MaxBackoff: maxPublishBackoff,
			DeliveryTimeout: s.cfg.deliveryTimeout, Unacknowledged: s.cfg.acks == AcksNone,
			FixedEpoch: s.transaction != nil,
		}),
	}
	if t := s.transaction; t != nil {
		p.outbox.SetProducer(t.ID, t.Epoch)
	}
	s.running.Go(p.run)
	return p
}

func (p *natsPartition) wake() {
	select {
	case p.wakeUps <- struct{}{}:
	default:
	}
}

// add buffers a message. If the partition was abandoned, the message fails.
func (p *natsPartition) add(m *pendingMessage, now time.Time) {
	p.mu.Lock()
	abandonErr, step := p.abandonErr, false
	if abandonErr == nil {
		p.added++
		p.incomplete++
		m.number = p.added
		step = p.outbox.Add(m, m.size, now)
	}
	p.mu.Unlock()
	if abandonErr != nil {
		p.sender.budget.release(m.size)
		m.future.resolve(Ack{}, abandonErr)
		return
	}
	if step {
		p.wake()
	}
}

// run sends what the outbox decides, until the sender is closed or the partition is abandoned.
func (p *natsPartition) run() {
	for p.sender.ctx.Err() == nil && !p.abandoned() {
		p.ensureProducer()
		at, timed := p.step()
		p.waitUntil(at, timed)
	}
}

func (p *natsPartition) abandoned() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.abandonErr != nil
}

// ensureProducer requests a producer id if there is none. Meanwhile the delivery timeout of the waiting messages runs.
func (p *natsPartition) ensureProducer() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.outbox.NeedsProducer() && !p.producerRequested {
		p.producerRequested = true
		p.sender.running.Go(p.requestProducer)
	}
}

// requestProducer gets a producer id for this partition alone, so that raising its epoch affects no other partition. It
// retries until the sender is closed or the partition is abandoned.
func (p *natsPartition) requestProducer() {
	s := p.sender
	for n := 0; ; n++ {
		var producer model.Producer
		ctx, cancel := s.backend.cfg.withTimeout(s.ctx)
		err := s.backend.request(ctx, "getting a producer id", protocol.AdminSubject(protocol.InitProducerID), struct{}{}, &producer)
		cancel()
		if err == nil {
			p.mu.Lock()
			p.outbox.SetProducer(producer.ID, producer.Epoch)
			p.producerRequested = false
			p.mu.Unlock()
			p.wake()
			return
		}
		s.backend.cfg.log.Warn("getting a producer id failed; it will be retried", "topic", p.topic.name, "partition", p.number, "error",
			err)
		if s.backend.backOff(s.ctx, n) != nil || p.abandoned() {
			return
		}
	}
}

// step does what the outbox requires now, and returns the time of the next step, if there is one.
func (p *natsPartition) step() (at time.Time, timed bool) {
	p.mu.Lock()
	now := p.sender.backend.cfg.clock.Now()
	if token, overdue := p.outbox.SuspendOverdue(now); overdue {
		p.sender.running.Go(func() { p.confirmLoss(token) })
	}
	e := p.outbox.Step(now)
	send := append([]*outbox.Batch[*pendingMessage](nil), e.Send...)
	tokens := make([]uint64, len(send))
	unreachable := false
	for i, b := range send {
		tokens[i] = b.Token
		unreachable = unreachable || b.Attempts > 2
	}
	decided := p.collectDecisions(e)
	at, timed = p.outbox.NextStep()
	p.mu.Unlock()
	for i, b := range send {
		p.publish(b, tokens[i])
	}
	p.completeFutures(decided)
	if unreachable {
		p.sender.refreshTopic(p.topic, unreachableTopicMaxAge)
	}
	return at, timed
}

// confirmLoss lets the outbox repeat the sends up to a token, once their lack of a response can't be due to a slow link.
func (p *natsPartition) confirmLoss(token uint64) {
	b := p.sender.backend
	b.awaitLoss(p.sender.ctx, 0, b.cfg.responseTimeout/2)
	p.mu.Lock()
	p.outbox.ResponsesLost(token, b.cfg.clock.Now())
	p.mu.Unlock()
	p.wake()
}

// collectDecisions copies the decisions, and stops waiting for responses to the decided batches. The caller holds mu.
func (p *natsPartition) collectDecisions(e *outbox.Effects[*pendingMessage]) []outbox.Decision[*pendingMessage] {
	decided := append([]outbox.Decision[*pendingMessage](nil), e.Decided...)
	for _, d := range decided {
		p.forgetSends(d.Batch)
	}
	for _, b := range e.Split {
		p.forgetSends(b)
	}
	return decided
}

func (p *natsPartition) forgetSends(b *outbox.Batch[*pendingMessage]) {
	if keys := p.replyKeys[b]; keys != nil {
		p.sender.forgetSends(keys)
		delete(p.replyKeys, b)
	}
}

// waitUntil waits for a wake-up, or until the given time if timed is set.
func (p *natsPartition) waitUntil(at time.Time, timed bool) {
	s := p.sender
	if timed {
		wait := at.Sub(s.backend.cfg.clock.Now())
		if wait <= 0 {
			return
		}
		stop := s.backend.cfg.clock.AfterFunc(wait, p.wake)
		defer stop()
	}
	select {
	case <-p.wakeUps:
	case <-s.ctx.Done():
	}
}

// publish sends a batch, unless a response has arrived meanwhile that has decided it or changed its sequence number.
func (p *natsPartition) publish(b *outbox.Batch[*pendingMessage], token uint64) {
	s := p.sender
	sent := sentBatch{p, b, token}
	m := &nats.Msg{Subject: p.subject, Header: nats.Header{protocol.Batch: {protocol.BatchMagic}, protocol.Acks: {acksHeader(s.cfg.acks)}}}
	if s.transaction != nil {
		m.Header.Set(protocol.TransactionalID, s.transaction.TransactionalID)
	}
	p.mu.Lock()
	if s.cfg.acks != AcksNone {
		if !b.Awaits(token) {
			p.mu.Unlock()
			return
		}
		var key uint64
		key, m.Reply = s.registerSend(sent)
		p.replyKeys[b] = append(p.replyKeys[b], key)
	}
	snapshot := *b
	p.mu.Unlock()
	var err error
	if m.Data, err = p.encode(&snapshot); err != nil {
		p.handleResponse(sent, outbox.Response{Kind: outbox.Refused, Err: err})
		return
	}
	if err := s.backend.nc.PublishMsg(m); err != nil {
		kind := outbox.Retry
		if errors.Is(err, nats.ErrMaxPayload) {
			kind = outbox.Refused
			tooLarge := errorf(kerr.MessageTooLarge, "publishing to %s: the batch takes %d bytes after compression, and NATS allows %d; "+
				"connect over kafka://", p.topic.name, len(m.Data), s.backend.nc.MaxPayload())
			tooLarge.exceedsPayload, err = true, tooLarge
		}
		p.handleResponse(sent, outbox.Response{Kind: kind, Err: linkError(s.backend.ctx, err)})
	}
}

func acksHeader(a Acks) string {
	switch a {
	case AcksLeader:
		return "1"
	case AcksNone:
		return "0"
	default:
		return "all"
	}
}

// encode returns the batch as a record batch of Kafka's format.
func (p *natsPartition) encode(b *outbox.Batch[*pendingMessage]) ([]byte, error) {
	p.records = slices.Grow(p.records[:0], len(b.Messages))
	for _, m := range b.Messages {
		p.records = append(p.records, m.record())
	}
	batch := record.BuildTimed(p.records)
	clear(p.records)
	batch, err := p.packer.Recompress(batch, p.sender.cfg.compression, 0)
	if err != nil {
		return nil, fmt.Errorf("encoding a batch for %s: %w", p.topic.name, err)
	}
	if b.ProducerID >= 0 {
		batch.StampProducer(b.ProducerID, b.ProducerEpoch, b.Sequence)
	}
	if p.sender.transaction != nil {
		batch.StampTransaction()
	}
	return batch, nil
}

// handleResponse passes a response to the outbox.
func (p *natsPartition) handleResponse(sent sentBatch, response outbox.Response) {
	p.mu.Lock()
	e := p.outbox.HandleResponse(sent.token, sent.batch, response, p.sender.backend.cfg.clock.Now())
	decided := p.collectDecisions(e)
	p.mu.Unlock()
	if response.Err != nil {
		p.sender.backend.cfg.log.Debug("a batch was not acknowledged", "topic", p.topic.name, "partition", p.number, "error", response.Err)
	}
	p.completeFutures(decided)
	p.wake()
}

// completeFutures completes the futures of decided messages.
func (p *natsPartition) completeFutures(decided []outbox.Decision[*pendingMessage]) {
	for _, d := range decided {
		bytes := 0
		err, stamped := p.publishError(d), stampedByLog(d)
		for i, m := range d.Batch.Messages {
			bytes += m.size
			if err != nil {
				m.future.resolve(Ack{}, err)
				continue
			}
			m.future.resolve(p.ack(d, m, i, stamped), nil)
		}
		p.sender.budget.release(bytes)
		if hook := p.sender.backend.cfg.hooks.Batch; hook != nil && err == nil {
			hook(BatchInfo{Topic: p.topic.name, Partition: p.number, Messages: len(d.Batch.Messages), Bytes: bytes})
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, d := range decided {
		p.updateFlushes(d.Batch.Messages)
	}
}

// ack returns the acknowledgement of one message of a batch.
func (p *natsPartition) ack(d outbox.Decision[*pendingMessage], m *pendingMessage, index int, stamped bool) Ack {
	a := Ack{Partition: p.number, Offset: -1, Time: millis(m.Time)}
	if d.Offset >= 0 {
		a.Offset = d.Offset + int64(index)
	}
	if stamped {
		a.Time = time.UnixMilli(d.Timestamp)
	}
	return a
}

// stampedByLog reports whether the log has set the batch's timestamp (LogAppendTime). Then it is the timestamp of
// none of the messages.
func stampedByLog(d outbox.Decision[*pendingMessage]) bool {
	for _, m := range d.Batch.Messages {
		if m.Time.UnixMilli() == d.Timestamp {
			return false
		}
	}
	return d.Timestamp > 0
}

func (p *natsPartition) publishError(d outbox.Decision[*pendingMessage]) error {
	if d.Err == nil || errors.Is(d.Err, ErrClosed) {
		return d.Err
	}
	operation := fmt.Sprintf("publishing to partition %d of %s", p.number, p.topic.name)
	var e *Error
	switch err := wrapNATSError(operation, d.Err); {
	case errors.As(d.Err, &e):
		copied := *e
		e = &copied
	case errors.As(err, &e):
	default:
		e = errorf(kerr.RequestTimedOut, "%v; it was not acknowledged within %v", err, p.sender.cfg.deliveryTimeout)
	}
	e.Unknown = d.Unknown
	return e
}

// connectionChanged notifies the outbox that the connection is lost, or that there is a new one.
func (p *natsPartition) connectionChanged(up bool) {
	p.mu.Lock()
	now := p.sender.backend.cfg.clock.Now()
	if up {
		p.outbox.RetryNow(now)
	} else {
		p.outbox.ConnectionLost(now)
	}
	p.mu.Unlock()
	p.wake()
}

// pendingFlush is a call of flush, which waits until the futures of the messages that it found have completed.
type pendingFlush struct {
	lastNumber, remaining int // number of the last of these messages, and how many have not completed
	done                  chan struct{}
}

// updateFlushes ends the flushes that waited only for these messages, whose numbers are consecutive. The caller holds
// mu.
func (p *natsPartition) updateFlushes(messages []*pendingMessage) {
	p.incomplete -= len(messages)
	p.flushes = slices.DeleteFunc(p.flushes, func(f *pendingFlush) bool {
		if f.remaining -= max(0, min(f.lastNumber-messages[0].number+1, len(messages))); f.remaining == 0 {
			close(f.done)
		}
		return f.remaining == 0
	})
}

// beginFlush ends the linger of the messages that are buffered now. It returns a channel that is closed when their futures have completed,
// or nil if there are none.
func (p *natsPartition) beginFlush() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.incomplete == 0 {
		return nil
	}
	// Flushes of the same messages share an entry, or each handler would leave one at a partition that is offline.
	if n := len(p.flushes); n == 0 || p.flushes[n-1].lastNumber != p.added {
		p.flushes = append(p.flushes, &pendingFlush{lastNumber: p.added, remaining: p.incomplete, done: make(chan struct{})})
		p.outbox.Flush()
		p.wake()
	}
	return p.flushes[len(p.flushes)-1].done
}

// abandon fails all messages with err, and refuses new ones.
func (p *natsPartition) abandon(err error) {
	p.mu.Lock()
	if p.abandonErr == nil {
		p.abandonErr = err
	}
	decided := p.collectDecisions(p.outbox.FailAll(err))
	p.mu.Unlock()
	p.wake()
	p.completeFutures(decided)
}
