package produce

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/validate"
	"github.com/troupe/troupe/wal/record"
)

// Entry is one append on its way through a Queue. It belongs to the queue from when it is added until it is completed.
type Entry struct {
	// Append has the request, except for Batches and Sink, which the queue sets. Later it has the outcome.
	msg.Append
	// Records has the outcome for each record instead, if the entry has message ids.
	Records []msg.AppendedRecord
	// Done is called once, on any goroutine, possibly before the entry's Add returns.
	Done Sink
	// Conditional means that records have conditions, so that they are rejected if the topic does not evaluate these.
	Conditional bool
	// Publisher is nil if the entry's principal is unknown. Otherwise Queued is called when the entry no longer waits for a validation,
	// unless it is rejected before. Queued must not block, and must not use the queue.
	Publisher *Publisher
	Queued    func()

	queue *Queue
	// config and now are those with which the entry is validated.
	config *msg.TopicConfig
	now    time.Time
	// single is the backing array of Batches for a single batch.
	single [1]record.Batch
	// validating means that the batches are still being validated, and is guarded by the queue's mu. invalid is the result.
	validating bool
	invalid    error
	// line is where an entry with a Publisher waits for that.
	line *line
	// memory is held for batches that the validation has built anew. It may be nil.
	memory *memory

	identified
}

// Sink is told that an entry has its outcome. It may run on the partition's actor, and must not block.
type Sink interface{ Completed() }

func (e *Entry) begin(q *Queue, config *msg.TopicConfig, now time.Time) {
	e.queue, e.config, e.now, e.Sink = q, config, now, e
}

// admit is validate.Request.Admit for one of the entry's batches. It also reads the batch's conditions and keys.
func (e *Entry) admit(checks *validate.Request, b record.Batch) (record.Batch, *validate.Refusal) {
	b, bad := checks.Admit(b, e.config, e.now)
	if bad == nil {
		bad = e.queue.CheckPlacement(checks, b, e.config)
	}
	if bad != nil {
		return nil, bad
	}
	return checks.ReadConditions(b, e.config, e.Conditional, &e.Conditions)
}

// Appended implements msg.AppendSink.
func (e *Entry) Appended(*msg.Append) {
	e.queue.all.o.Activity.Appended(&e.Append, e.now)
	if e.memory != nil {
		e.memory.release()
	}
	if len(e.ids) == 0 {
		e.Done.Completed()
		return
	}
	for _, complete := range e.queue.window.settle(e, e.queue.all.o.Clock.Now()) {
		complete.Done.Completed()
	}
}
