package validate

import (
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/validate/rules"
	"github.com/troupe/troupe/wal/record"
)

// Refusal is the reason why records are not appended, as the client gets it.
type Refusal struct {
	Code    *kerr.Error
	Message string
	// Records name the invalid records, if only some of the batch are at fault.
	Records []RefusedRecord
}

// RefusedRecord names an invalid record by its index in the batch.
type RefusedRecord struct {
	Index   int32
	Message string
}

// Refuse creates a refusal.
func Refuse(code *kerr.Error, message string) *Refusal { return &Refusal{Code: code, Message: message} }

// refuseViolation returns nil for nil.
func refuseViolation(v *rules.Violation) *Refusal {
	if v == nil {
		return nil
	}
	return Refuse(v.Code, v.Message)
}

// RefuseError converts an error into a refusal. It names no records: Kafka does so only for records that can be read
// but that the topic does not accept.
func RefuseError(err error) *Refusal {
	return &Refusal{Code: kerr.TypedErrorForCode(msg.Code(err)), Message: err.Error()}
}

// Read checks that p is exactly one valid record batch.
func Read(p []byte) (record.Batch, *Refusal) {
	b, err := record.Validate(p)
	if err != nil {
		return nil, RefuseError(err)
	}
	return b, nil
}

// ReadFor is Read for a batch that a client has built. It rejects conditions that the topic would ignore, unless the batch is compressed:
// Admit does that when it decompresses the records.
func ReadFor(p []byte, config *msg.TopicConfig) (record.Batch, *Refusal) {
	b, conditional, err := record.ValidateAndFindConditions(p)
	if err != nil {
		return nil, RefuseError(err)
	}
	if conditional && ignoresConditions(config) {
		return nil, noConditions()
	}
	return b, nil
}

// Admit checks a batch against its topic's configs, as far as that is possible without the partition's state. It
// returns the batch as it is to be stored.
func (q *Request) Admit(b record.Batch, config *msg.TopicConfig, now time.Time) (record.Batch, *Refusal) {
	b, bad := q.admit(b, config, now)
	q.finishBatch(bad)
	return b, bad
}

func (q *Request) admit(b record.Batch, config *msg.TopicConfig, now time.Time) (record.Batch, *Refusal) {
	if config.Linked {
		return nil, RefuseLinked(config, b.Transactional())
	}
	if config.StoredBatches {
		return nil, importing()
	}
	if len(b) > config.MaxMessageBytes {
		return nil, tooLarge(len(b), config)
	}
	if config.Delay.Target != "" {
		if bad := q.checkDelays(b, &config.Delay, now); bad != nil {
			return nil, bad
		}
	}
	if config.Delay.Source != "" {
		if bad := q.checkDue(b, &config.Delay, now); bad != nil {
			return nil, bad
		}
	}
	if b.LogAppendTime() {
		if bad := q.checkAppendTime(b, config); bad != nil {
			return nil, bad
		}
		b.StampCreateTime()
	}
	if b.Compression() != record.None && !config.TrustCompressed {
		return q.admitCompressed(b, config, now)
	}
	earliest, latest := rules.TimeBounds(config, now)
	timed := earliest > math.MinInt64 || b.MaxTimestamp() > latest || b.BaseTimestamp() > latest
	keyed := config.Compact || config.Placement.Partitions > 0 || config.Delay.Source != ""
	if b.Compression() != record.None && (keyed || timed || recompresses(b, config) || NeedsSchemas(config)) {
		defer q.check(b) // only to count what the checks below decompress: the topic trusts the rest
	}
	if config.Compact {
		if bad := q.checkKeys(b); bad != nil {
			return nil, bad
		}
	}
	if timed {
		if bad := q.checkTimestamps(b, earliest, latest); bad != nil {
			return nil, bad
		}
	}
	return q.pack(b, b.MaxUncompressedSize(), config)
}

// checkAppendTime checks a batch whose timestamp type is LogAppendTime, which only the broker may set. Like Kafka, it
// ignores that in a topic with CreateTime if the batch has a timestamp.
func (q *Request) checkAppendTime(b record.Batch, config *msg.TopicConfig) *Refusal {
	if !config.LogAppendTime && b.MaxTimestamp() != record.NoTimestamp {
		return nil
	}
	bad := Refuse(kerr.InvalidTimestamp, "producers may not set the timestamp type to LogAppendTime")
	for index := range min(b.Count(), int32(q.mayName())) {
		bad.Records = append(bad.Records, RefusedRecord{index, bad.Message})
	}
	return bad
}

// CheckRecord checks one record against its topic's rules for keys and timestamps.
func CheckRecord(r *record.Record, config *msg.TopicConfig, now time.Time) *Refusal {
	return refuseViolation(rules.CheckRecord(r, config, now))
}

// RefuseTransaction refuses the transactional batch of a producer that can't have a transaction.
func RefuseTransaction(b record.Batch) *Refusal {
	if !b.Transactional() {
		return nil
	}
	return Refuse(kerr.InvalidTxnState, "the producer has no transaction under way")
}

func tooLarge(size int, config *msg.TopicConfig) *Refusal {
	return Refuse(kerr.MessageTooLarge, fmt.Sprintf("a record batch of %d bytes, where max.message.bytes is %d", size,
		config.MaxMessageBytes))
}

// checkKeys refuses a batch with records that have no key, for compacted topics.
func (q *Request) checkKeys(b record.Batch) *Refusal {
	if bad := q.beginDecompressing(b); bad != nil {
		return bad
	}
	keyless, err := b.KeylessRecords()
	if err != nil {
		return RefuseError(err)
	}
	if len(keyless) == 0 {
		return nil
	}
	bad := Refuse(kerr.InvalidRecord, "a compacted topic does not accept records without a key")
	for _, index := range keyless[:min(len(keyless), q.mayName())] {
		bad.Records = append(bad.Records, RefusedRecord{index, "the record has no key, and the topic is compacted"})
	}
	return bad
}

func (q *Request) checkTimestamps(b record.Batch, earliest, latest int64) *Refusal {
	if bad := q.beginDecompressing(b); bad != nil {
		return bad
	}
	bad := Refuse(kerr.InvalidTimestamp,
		"one or more records have been rejected due to invalid timestamp (message.timestamp.before.max.ms, message.timestamp.after.max.ms)")
	index := int32(-1)
	err := b.VisitTimestamps(func(_, timestamp int64) bool {
		index++
		if timestamp != record.NoTimestamp && (timestamp < earliest || timestamp > latest) {
			bad.Records = append(bad.Records, RefusedRecord{index, "the record's timestamp is out of the topic's range"})
		}
		return len(bad.Records) < q.mayName()
	})
	if err != nil {
		return RefuseError(err)
	}
	// A maximum timestamp that is later than that of all records would break the search by time.
	if len(bad.Records) > 0 || b.MaxTimestamp() > latest {
		return bad
	}
	return nil
}
