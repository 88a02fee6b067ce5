package publish

import (
	"bytes"
	"cmp"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/produce"
	"github.com/troupe/troupe/gateway/validate"
	"github.com/troupe/troupe/wal/record"
)

// appender appends to one local partition. It collects messages that arrive together into one batch, and adds it to the
// partition's queue. Except for load, its fields belong to the reading goroutine.
type appender struct {
	api   *API
	id    msg.TopicPartition
	topic string
	// stream is the topic's name for JetStream's clients, which allow no dots in it.
	stream string
	// image is the cluster metadata that config was read from.
	image  *metadata.Image
	config *msg.TopicConfig
	queue  *produce.Queue

	// unfinished is the append that is being assembled, records its records, and size their estimated size in bytes.
	// dirty means that the appender is in API.dirty.
	unfinished *pendingAppend
	records    []record.Record
	size       int
	dirty      bool

	load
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
	case a.redirects(p):
		a.api.stage(a.topic, a.id.Partition, p)
	case p.batch:
		err = a.acceptBatches(p)
	default:
		misplaced := validate.CheckKey(p.record.Key, a.id.Partition, a.config.Placement)
		if bad := cmp.Or(validate.CheckRecord(&p.record, a.config, a.api.now), misplaced); bad != nil {
			err = produce.Rejection(a.topic, a.id.Partition, bad)
		} else {
			err = a.collect(p)
		}
	}
	if err != nil {
		a.api.reject(p.message, p.reply, err)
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
		a.queue = a.api.o.Broker.Queues().Of(topic, a.id.Partition)
	}
	if a.full() || a.api.inFlight.full() {
		return a.queue.ErrFull()
	}
	if a.over() {
		a.api.overloaded = &a.load
	}
	return nil
}

// acceptBatches appends record batches that the client built.
func (a *appender) acceptBatches(p *parsedMessage) error {
	a.seal() // keeps the order of messages
	size := len(p.message.Payload) + len(p.reply) + messageOverhead
	b, err := a.reserveBacklog(p, size)
	if err != nil {
		return err
	}
	q, timestamp := a.newPending(p, p.acks, b), int64(record.NoTimestamp)
	if first, _, err := record.Next(p.message.Payload); err == nil { // else the queue rejects them
		timestamp = first.BaseTimestamp()
	}
	q.answerTo(p, 0, timestamp)
	q.count = 1
	q.charge(size)
	q.begin()
	a.queue.AddBatches(&q.Entry, bytes.Clone(p.message.Payload), a.config, a.api.now)
	return nil
}

// collect adds a record to the unfinished batch.
func (a *appender) collect(p *parsedMessage) error {
	acks, identified := p.acks, p.id != nil && p.producer < 0 && a.config.MessageIDCount > 0
	if identified {
		acks = -1
	}
	size := recordOverhead + len(p.record.Key) + len(p.record.Value)
	for _, h := range p.record.Headers {
		size += headerOverhead + len(h.Key) + len(h.Value)
	}
	charged := size + len(p.reply) + messageOverhead
	b, err := a.reserveBacklog(p, charged)
	if err != nil {
		return err
	}
	limit := min(maxBatchBytes, a.config.MaxMessageBytes-record.HeaderSize)
	// A record that the topic may not accept because of its schema gets a batch of its own, so that it neither delays nor spoils others.
	// So does one with a condition.
	suspect := p.conditional || validate.CheckSchema(&p.record, a.topic, a.config, a.api.o.Schemas) != nil
	if q := a.unfinished; q != nil && (suspect || q.alone || q.Acks != acks || q.timeout != p.timeout || q.identified() != identified ||
		q.backlog != b || p.producer >= 0 || a.size+size > limit) {
		a.seal()
	}
	q := a.unfinished
	if q == nil {
		q = a.newPending(p, acks, b)
		q.alone = suspect
		a.unfinished, a.size = q, 0
	}
	a.size += size
	q.answerTo(p, len(a.records), p.record.Timestamp)
	q.charge(charged)
	q.count++
	a.records = append(a.records, p.record)
	if identified {
		q.Identify(p.id, &p.record)
	}
	if p.producer >= 0 {
		a.sealForProducer(p)
	} else {
		a.markDirty()
	}
	return nil
}

// newPending returns an empty append with the message's timeout. b may be nil.
func (a *appender) newPending(p *parsedMessage, acks int16, b *backlog) *pendingAppend {
	q := &pendingAppend{appender: a, timeout: p.timeout, backlog: b}
	if b != nil {
		q.Publisher, q.Queued = b.publisher, q.leaveBacklog
	}
	q.Acks, q.LeaderEpoch, q.Done, q.Conditional = acks, -1, q, p.conditional
	if p.transactionalID != "" {
		q.Transaction = &msg.AppendTransaction{TransactionalID: p.transactionalID, Version: msg.TransactionV2}
	}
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
	q.begin()
	a.queue.AddBuilt(&q.Entry, b, a.config, a.api.now)
}
