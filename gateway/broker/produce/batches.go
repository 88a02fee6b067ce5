package produce

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/validate"
	"github.com/troupe/troupe/wal/record"
)

// AddBuilt adds an entry with one valid, uncompressed batch, such as one that the node has built from a client's records.
func (q *Queue) AddBuilt(e *Entry, b record.Batch, config *msg.TopicConfig, now time.Time) {
	e.begin(q, config, now)
	if len(e.ids) > 0 {
		e.built = b
	}
	unsure, err := false, q.admitBuilt(e, b)
	if err == nil {
		unsure, err = q.checkSchemas(e)
	}
	switch {
	case unsure:
		q.addValidating(e, func() error { return q.awaitSchemas(e, new(validate.Request), q.all.o.Schemas) })
	case err != nil && len(e.ids) == 0:
		e.Refuse(err)
	default:
		e.invalid = err // it does not concern duplicates
		q.add(e)
	}
}

// admitBuilt makes b the only batch of an entry, if the topic accepts it.
func (q *Queue) admitBuilt(e *Entry, b record.Batch) error {
	e.Conditions = nil
	b, bad := e.admit(new(validate.Request), b)
	if bad != nil {
		return q.rejection(bad)
	}
	e.Batches = append(e.single[:0], b)
	return nil
}

// AddBatches adds an entry with record batches that a client built, which it keeps and may correct. Compressed ones are validated in
// the background, because that can take long and must not delay other partitions.
func (q *Queue) AddBatches(e *Entry, batches []byte, config *msg.TopicConfig, now time.Time) {
	e.begin(q, config, now)
	e.Batches = e.single[:0]
	packed, err := scanBatches(batches)
	if err != nil {
		e.Refuse(q.rejection(validate.RefuseError(err)))
		return
	}
	if packed || validate.NeedsSchemas(config) {
		e.memory = q.all.newMemory(e.Publisher)
		q.addValidating(e, func() error { return q.validate(e, batches) })
		return
	}
	if err := q.admit(e, batches, func(b record.Batch) (record.Batch, *validate.Refusal) {
		return e.admit(new(validate.Request), b)
	}); err != nil {
		e.Refuse(err)
		return
	}
	q.add(e)
}

// ValidatesInBackground reports whether AddBatches would validate batches in the background.
func ValidatesInBackground(batches []byte, config *msg.TopicConfig) bool {
	packed, err := scanBatches(batches)
	return err == nil && (packed || validate.NeedsSchemas(config))
}

// maxValidationWait is how long a message waits for the validation of its partition's earlier ones, or its publisher's there. Then it
// is rejected with a retriable error. A few MiB of batches can take minutes, during which they would hold the room for further
// messages. An entry that is Unheard waits without a limit, since nobody would repeat it.
const maxValidationWait = 5 * time.Second

// validate validates the batches of a message in the background. Other messages get their turn after each batch.
func (q *Queue) validate(e *Entry, batches []byte) error {
	all, slots := q.all, q.validations
	if e.line != nil {
		slots = e.line.validations
	}
	slots <- struct{}{}
	defer func() { <-slots }()
	if !e.Unheard && all.o.Clock.Now().Sub(e.now) > maxValidationWait {
		return msg.Errorf(kerr.ThrottlingQuotaExceeded,
			"publishing to partition %d of %s: its compressed batches have waited over %v to be validated; nothing was appended, try again",
			q.id.Partition, q.topic, maxValidationWait)
	}
	request := &validate.Request{Memory: e.memory}
	err := q.admit(e, batches, func(b record.Batch) (record.Batch, *validate.Refusal) {
		e.memory.takeSlot()
		defer e.memory.yieldSlot()
		return e.admit(request, b)
	})
	if err == nil && all.o.Schemas != nil {
		err = q.awaitSchemas(e, request, yieldingSchemas{all.o.Schemas, slots})
	}
	if e.memory.timedOut {
		return errNoMemory
	}
	return err
}

// scanBatches checks that p is at least one batch, and reports whether any is compressed.
func scanBatches(p []byte) (packed bool, err error) {
	for first := true; first || len(p) > 0; first = false {
		b, rest, err := record.Next(p)
		if err != nil {
			return false, err
		}
		p, packed = rest, packed || b.Compression() != record.None
	}
	return packed, nil
}

// admit validates batches that the client built, and adds them to the entry.
func (q *Queue) admit(e *Entry, batches []byte, admit func(record.Batch) (record.Batch, *validate.Refusal)) error {
	for rest := batches; len(rest) > 0; {
		b, more, err := record.Next(rest)
		if err != nil {
			return q.rejection(validate.RefuseError(err))
		}
		b, bad := validate.ReadFor(b, e.config)
		switch {
		case bad != nil:
		case e.Transaction == nil:
			bad = validate.RefuseTransaction(b)
		case !b.Transactional():
			bad = validate.Refuse(kerr.InvalidRequest, "the message has a transactional id, and a batch that is not transactional")
		}
		if bad == nil {
			b, bad = admit(b)
		}
		if bad != nil {
			return q.rejection(bad)
		}
		e.Batches, rest = append(e.Batches, b), more
	}
	return nil
}
