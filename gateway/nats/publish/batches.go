package publish

import (
	"bytes"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/validate"
	"github.com/troupe/troupe/wal/record"
)

// acceptBatches appends record batches that the client built. Compressed ones are validated in the background, because
// that can take long and must not delay other messages. Their append keeps its position in the order.
func (a *appender) acceptBatches(p *parsedMessage) error {
	a.seal() // keeps the order of messages
	payload := bytes.Clone(p.message.Payload)
	first, packed, err := scanBatches(payload)
	if err != nil {
		return refusalError(a, validate.RefuseError(err))
	}
	packed = packed || validate.NeedsSchemas(a.config)
	q := a.newPending(p, p.acks)
	if !packed {
		if err := q.admit(payload, a.config, a.api.now, validate.Admit); err != nil {
			return err
		}
	}
	q.answerTo(p.message.Reply, 0, first.BaseTimestamp())
	q.count = 1
	q.charge(len(p.message.Payload) + len(p.message.Reply) + messageOverhead)
	if packed {
		q.validating = true
		config, now := a.config, a.api.now
		q.memory = a.api.newMemory()
		a.api.background.Go(func() { a.validated(q, a.validate(q, payload, config, now)) })
	}
	a.post(q)
	return nil
}

// maxValidationWait is how long a message waits for the validation of its partition's earlier ones. Then it is rejected with a
// retriable error. A few MiB of batches can take minutes, during which they would hold the room that all publishers share. A
// message without a reply subject waits without a limit, as its publisher would not learn of the error.
const maxValidationWait = 5 * time.Second

// validate validates the batches of a message in the background. Other messages get their turn after each batch.
func (a *appender) validate(q *pendingAppend, batches []byte, config *msg.TopicConfig, now time.Time) error {
	a.validations <- struct{}{}
	defer func() { <-a.validations }()
	if len(q.answers) > 0 && a.api.o.Clock.Now().Sub(now) > maxValidationWait {
		return msg.Errorf(kerr.ThrottlingQuotaExceeded,
			"publishing to partition %d of %s: its compressed batches have waited over %v to be validated; nothing was appended, try again",
			a.id.Partition, a.topic, maxValidationWait)
	}
	request := &validate.Request{Memory: q.memory}
	err := q.admit(batches, config, now, func(b record.Batch, config *msg.TopicConfig, now time.Time) (record.Batch, *validate.Refusal) {
		a.api.validations <- struct{}{}
		q.memory.validates = true
		defer func() { q.memory.validates = false; <-a.api.validations }()
		return request.Admit(b, config, now)
	})
	if err == nil && a.api.o.Schemas != nil {
		err = a.awaitSchemas(q, config, request, yieldingSchemas{a.api.o.Schemas, a.validations})
	}
	if q.memory.timedOut {
		return errNoMemory
	}
	return err
}

// admitter is validate.Admit, or that of a request.
type admitter func(record.Batch, *msg.TopicConfig, time.Time) (record.Batch, *validate.Refusal)

// scanBatches returns the first batch in p, and reports whether any batch is compressed.
func scanBatches(p []byte) (first record.Batch, packed bool, err error) {
	for len(first) == 0 || len(p) > 0 {
		b, rest, err := record.Next(p)
		if err != nil {
			return nil, false, err
		}
		if first == nil {
			first = b
		}
		p, packed = rest, packed || b.Compression() != record.None
	}
	return first, packed, nil
}

// admit validates batches that the client built, and adds them to the append.
func (q *pendingAppend) admit(batches []byte, config *msg.TopicConfig, now time.Time, admit admitter) error {
	for rest := batches; len(rest) > 0; {
		b, more, err := record.Next(rest)
		if err != nil {
			return refusalError(q.appender, validate.RefuseError(err))
		}
		b, bad := validate.Read(b)
		switch {
		case bad != nil:
		case q.Transaction == nil:
			bad = validate.RefuseTransaction(b)
		case !b.Transactional():
			bad = validate.Refuse(kerr.InvalidRequest, "the message has a transactional id, and a batch that is not transactional")
		}
		if bad == nil {
			b, bad = admit(b, config, now)
		}
		if bad != nil {
			return refusalError(q.appender, bad)
		}
		q.Batches, rest = append(q.Batches, b), more
	}
	return nil
}
