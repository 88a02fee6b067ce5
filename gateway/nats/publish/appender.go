package publish

import (
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/validate"
	"github.com/troupe/troupe/wal/record"
)

// appender appends to one local partition. It collects messages that arrive together into one batch, and posts the
// appends in order. Unless stated otherwise, its fields belong to the reading goroutine.
type appender struct {
	api   *API
	id    msg.TopicPartition
	topic string
	// image is the cluster metadata that config was read from.
	image  *metadata.Image
	config *msg.TopicConfig

	// unfinished is the append that is being assembled, records its records, and size their estimated size in bytes.
	// dirty means that the appender is in API.dirty.
	unfinished *pendingAppend
	records    []record.Record
	size       int
	dirty      bool

	window window
	// validations limits how many of the partition's messages compete for API.validations, so that a long queue of expensive ones
	// delays other partitions by only a few batches.
	validations chan struct{}

	load

	// mu guards the appends that wait for room in the partition's mailbox, or for the validation of their batches.
	mu       sync.Mutex
	waiting  []*pendingAppend
	retrying bool // a retry is scheduled
	reposter msg.Reposter
}

const (
	// maxBatchBytes is the maximum size of a batch, unless the topic has a lower limit.
	maxBatchBytes = 512 << 10
	// recordOverhead and headerOverhead are upper bounds for the encoding overhead of a record and of each of its
	// headers.
	recordOverhead, headerOverhead = 40, 12
	// messageOverhead is roughly the memory for an in-flight message besides its bytes.
	messageOverhead = 64
)

// accept appends a message, or refuses it.
func (a *appender) accept(p *parsedMessage) {
	err := a.prepare()
	switch {
	case err != nil:
	case a.window.reading:
		a.parkBehind(p)
	case p.batch:
		err = a.acceptBatches(p)
	default:
		if bad := validate.CheckRecord(&p.record, a.config, a.api.now); bad != nil {
			err = refusalError(a, bad)
		} else if p.id != nil && p.producer < 0 && a.config.MessageIDCount > 0 {
			err = a.acceptOnce(p)
		} else {
			a.collect(p, p.acks, -1)
		}
	}
	if err != nil {
		a.api.refuseTo(p.message.Reply, err)
	}
}

// prepare refreshes the topic's config. It returns an error if no message can be accepted now.
func (a *appender) prepare() error {
	if a.image != a.api.image {
		topic, ok := a.api.image.TopicByID(a.id.Topic)
		if !ok {
			return msg.Errorf(kerr.UnknownTopicOrPartition, "publishing to %s: there is no such topic any more", a.topic)
		}
		a.image, a.config = a.api.image, a.api.configs.Topic(a.api.image, topic)
	}
	if a.full() || a.api.inFlight.full() {
		return msg.Errorf(kerr.ThrottlingQuotaExceeded,
			"publishing to partition %d of %s: it does not keep up, and its queue is full; nothing was appended, try again later",
			a.id.Partition, a.topic)
	}
	if a.over() {
		a.api.overloaded = &a.load
	}
	return nil
}

func refusalError(a *appender, bad *validate.Refusal) error {
	return msg.Errorf(bad.Code, "publishing to partition %d of %s: %s", a.id.Partition, a.topic, bad.Message)
}

// collect adds a record to the unfinished batch. If epoch is not -1, only a leader of that epoch may append it.
func (a *appender) collect(p *parsedMessage, acks int16, epoch int32) *pendingAppend {
	size := recordOverhead + len(p.record.Key) + len(p.record.Value)
	for _, h := range p.record.Headers {
		size += headerOverhead + len(h.Key) + len(h.Value)
	}
	limit := min(maxBatchBytes, a.config.MaxMessageBytes-record.HeaderSize)
	suspect := a.isSuspect(&p.record)
	if q := a.unfinished; q != nil && (suspect || q.alone || q.Acks != acks || q.timeout != p.timeout || q.LeaderEpoch != epoch ||
		p.producer >= 0 || a.size+size > limit) {
		a.seal()
	}
	q := a.unfinished
	if q == nil {
		q = a.newPending(p, acks)
		q.LeaderEpoch, q.alone = epoch, suspect
		a.unfinished, a.size = q, 0
	}
	a.size += size
	q.answerTo(p.message.Reply, len(a.records), p.record.Timestamp)
	q.charge(size + len(p.message.Reply) + messageOverhead)
	q.count++
	a.records = append(a.records, p.record)
	if p.producer >= 0 {
		a.sealForProducer(p)
		return q
	}
	a.markDirty()
	return q
}

// newPending returns an empty append with the message's timeout.
func (a *appender) newPending(p *parsedMessage, acks int16) *pendingAppend {
	q := &pendingAppend{appender: a, timeout: p.timeout, Append: msg.Append{Acks: acks, LeaderEpoch: -1}}
	if p.transactionalID != "" {
		q.Transaction = &msg.AppendTransaction{TransactionalID: p.transactionalID, Version: msg.TransactionV2}
	}
	q.Sink = q
	return q
}

// markDirty makes the API seal the unfinished batch once it has handled all messages received so far.
func (a *appender) markDirty() {
	if !a.dirty {
		a.dirty = true
		a.api.dirty = append(a.api.dirty, a)
	}
}

// seal builds a batch from the collected records, and posts it.
func (a *appender) seal() {
	if a.unfinished != nil {
		a.finish(record.BuildTimed(a.records))
	}
}

// sealForProducer builds a batch from the single collected record, with the producer id and sequence number that the
// message names.
func (a *appender) sealForProducer(p *parsedMessage) {
	b := record.BuildTimed(a.records)
	b.StampProducer(p.producer, p.epoch, p.sequence)
	if p.transactionalID != "" {
		b.StampTransaction()
	}
	a.finish(b)
}

func (a *appender) finish(b record.Batch) {
	q := a.unfinished
	a.unfinished, a.size = nil, 0
	clear(a.records)
	a.records = a.records[:0]
	bad := (*validate.Refusal)(nil)
	if q.single[0], bad = validate.Admit(b, a.config, a.api.now); bad != nil {
		q.Refuse(refusalError(a, bad))
		return
	}
	q.Batches = q.single[:]
	if bad = a.checkSchemas(q); bad != nil {
		q.Refuse(refusalError(a, bad))
		return
	}
	a.post(q)
}

// validated receives the result of an append's validation.
func (a *appender) validated(q *pendingAppend, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	q.validating, q.invalid = false, err
	if !a.retrying {
		a.drain()
	}
}

// post queues an append for the partition.
func (a *appender) post(q *pendingAppend) {
	a.api.stats.appends.Add(1)
	q.startTimeout()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.waiting = append(a.waiting, q)
	if !a.retrying {
		a.drain()
	}
}

// drain posts queued appends until the partition's mailbox is full. The caller holds mu.
func (a *appender) drain() {
	to, hosted := a.api.o.Directory.Partition(a.id)
	for len(a.waiting) > 0 {
		q := a.waiting[0]
		if q.validating {
			return
		}
		again, err := time.Duration(0), msg.ErrStopped
		if q.invalid != nil {
			q.Refuse(q.invalid)
			err = nil
		} else if hosted {
			again, err = a.reposter.Post(to, &q.Append)
		}
		if again > 0 {
			a.retrying = true
			a.api.o.Clock.AfterFunc(again, a.retryDrain)
			return
		}
		a.waiting[0] = nil
		a.waiting = a.waiting[1:]
		if err != nil {
			q.Refuse(msg.Errorf(kerr.NotLeaderForPartition,
				"publishing to partition %d of %s: it has left this node; nothing was appended, try again", a.id.Partition, a.topic))
		}
	}
	a.waiting = nil
}

func (a *appender) retryDrain() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.retrying = false
	a.drain()
}
