package validate

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

const (
	// maxKeyedRecords bounds the records of one append to a topic with a key index, which the partition's actor enters in one step.
	maxKeyedRecords = 100_000
	// maxConditionalBytes bounds the decoded records of a batch with conditions, which is built anew without them.
	maxConditionalBytes = 16 << 20
	// The memory for a decoded record and for a header besides their bytes, for a msg.KeyedRecord, and for a msg.Condition in a list that
	// grows.
	recordMemory, headerMemory, keyMemory, conditionMemory = 96, 48, 20, 32
)

// ReadConditions adds the conditions and keys of an admitted batch to those of its append, which it creates, and returns the batch without
// its condition headers. It does not look at the batch of a topic without conditional writes, but rejects it if its sender has declared
// it conditional.
func (q *Request) ReadConditions(b record.Batch, config *msg.TopicConfig, declared bool, to **msg.Conditions) (record.Batch, *Refusal) {
	switch {
	case config.Conditions != msg.NoConditions:
	case declared:
		return nil, noConditions()
	default:
		return b, nil
	}
	defer q.finishBatch(nil)
	if *to == nil {
		*to = &msg.Conditions{Mode: config.Conditions}
	}
	all := *to
	if all.Mode == msg.KeyConditions {
		if bad := q.makeRoomForKeys(b, all); bad != nil {
			return nil, bad
		}
	}
	before := len(all.Required)
	size, bad := q.readRecords(b, all)
	if bad != nil || len(all.Required) == before {
		return b, bad
	}
	if bad := q.keep((len(all.Required)-before)*conditionMemory + len(b)); bad != nil {
		return nil, bad
	}
	return q.removeConditions(b, size, config)
}

// ignoresConditions reports whether a topic would store a record without evaluating its conditions. Admit has more precise errors for a
// copy, and for a staging topic whose target takes conditions.
func ignoresConditions(config *msg.TopicConfig) bool {
	return config.Conditions == msg.NoConditions && !config.StoredBatches && !config.Delay.RejectsConditions
}

func noConditions() *Refusal {
	return Refuse(kerr.InvalidRecord, "the topic takes no conditions: set its config "+msg.ConditionsConfig+" to partition or key")
}

func (q *Request) makeRoomForKeys(b record.Batch, all *msg.Conditions) *Refusal {
	switch n := int(b.Count()); {
	case b.Transactional():
		return Refuse(kerr.InvalidRecord, "the topic has "+msg.ConditionsConfig+"=key, and takes no transactions")
	case int(all.Records)+n > maxKeyedRecords:
		return Refuse(kerr.MessageTooLarge, fmt.Sprintf("a topic with %s=key takes %d records at a time: send smaller batches",
			msg.ConditionsConfig, maxKeyedRecords))
	default:
		if bad := q.keep(n * keyMemory); bad != nil {
			return bad
		}
		all.Keys = slices.Grow(all.Keys, n)
		return nil
	}
}

// keep reserves memory until the request's batches are appended.
func (q *Request) keep(bytes int) *Refusal {
	if q.rewritten += bytes; q.rewritten > maxRewrittenBytes {
		return Refuse(kerr.MessageTooLarge, fmt.Sprintf(
			"the request's keys and conditions take more than %d MiB: send fewer in one request", maxRewrittenBytes>>20))
	}
	if err := q.reserveScratch(q.scratch + 1); err != nil { // a reservation includes rewritten, and is renewed only if scratch grows
		return RefuseError(err)
	}
	return nil
}

// readRecords adds the records of a batch to all, and returns the memory that they take when they are decoded.
func (q *Request) readRecords(b record.Batch, all *msg.Conditions) (size int, bad *Refusal) {
	first, before := all.Records, len(all.Required)
	for r, err := range b.RecordsWithin(q.reserveScratch) {
		if err != nil {
			return 0, RefuseError(err)
		}
		size += recordMemory + len(r.Key) + len(r.Value)
		for _, h := range r.Headers {
			size += headerMemory + len(h.Key) + len(h.Value)
		}
		if err := readHeaders(&r, all); err != nil {
			bad := Refuse(kerr.InvalidRecord, err.Error())
			bad.Records = []RefusedRecord{{all.Records - first, bad.Message}}
			return 0, bad
		}
		if len(all.Required) > before && size > maxConditionalBytes {
			return 0, Refuse(kerr.MessageTooLarge, fmt.Sprintf("a batch with conditions decodes to more than %d MiB: send smaller batches",
				maxConditionalBytes>>20))
		}
		if all.Mode == msg.KeyConditions && r.Key != nil {
			all.Keys = append(all.Keys, msg.KeyedRecord{Key: msg.HashKey(r.Key), Record: all.Records, Tombstone: r.Value == nil})
		}
		all.Records++
	}
	return size, nil
}

// readHeaders adds the conditions of the next record to all.
func readHeaders(r *record.Record, all *msg.Conditions) error {
	before := len(all.Required)
	for _, h := range r.Headers {
		if !msg.IsCondition(h.Key) {
			continue
		}
		c, err := msg.ParseCondition(h)
		switch {
		case err != nil:
			return err
		case c.OnKey && all.Mode != msg.KeyConditions:
			return fmt.Errorf("the header %s needs the topic config %s=key", h.Key, msg.ConditionsConfig)
		case c.OnKey && r.Key == nil:
			return fmt.Errorf("the record has the header %s, and no key", h.Key)
		case slices.ContainsFunc(all.Required[before:], func(other msg.Condition) bool { return other.OnKey == c.OnKey }):
			return fmt.Errorf("invalid header %s: a record has at most one condition on its key, and one on the end offset", h.Key)
		}
		c.Record = all.Records
		all.Required = append(all.Required, c)
	}
	return nil
}

// removeConditions builds a batch anew without its condition headers. Decoded, its records take size bytes.
func (q *Request) removeConditions(b record.Batch, size int, config *msg.TopicConfig) (record.Batch, *Refusal) {
	if err := q.reserveScratch(b.DecoderMemory() + 3*size); err != nil {
		return nil, RefuseError(err)
	}
	records := make([]record.Record, 0, b.Count())
	for r, err := range b.Records() {
		if err != nil {
			return nil, RefuseError(err)
		}
		r.Headers = slices.DeleteFunc(r.Headers, func(h record.Header) bool { return msg.IsCondition(h.Key) })
		records = append(records, r)
	}
	built := record.BuildTimed(records)
	built.StampProducer(b.ProducerID(), b.ProducerEpoch(), b.BaseSequence())
	if b.Transactional() {
		built.StampTransaction()
	}
	sameCodec := *config
	sameCodec.Compression = b.Compression()
	return q.pack(built, len(built), &sameCodec)
}
