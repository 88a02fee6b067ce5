package validate

import (
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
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

// Admit checks a batch against its topic's configs, as far as that is possible without the partition's state. It
// returns the batch as it is to be stored.
func Admit(b record.Batch, config *msg.TopicConfig, now time.Time) (record.Batch, *Refusal) {
	if config.StoredBatches {
		return nil, importing()
	}
	if len(b) > config.MaxMessageBytes {
		return nil, tooLarge(len(b), config)
	}
	if b.LogAppendTime() {
		if bad := checkAppendTime(b, config); bad != nil {
			return nil, bad
		}
		b.StampCreateTime()
	}
	if b.Compression() != record.None && !config.TrustCompressed {
		return admitCompressed(b, config, now)
	}
	if config.Compact {
		if bad := checkKeys(b); bad != nil {
			return nil, bad
		}
	}
	earliest, latest := timeBounds(config, now)
	if earliest > math.MinInt64 || b.MaxTimestamp() > latest || b.BaseTimestamp() > latest {
		if bad := checkTimestamps(b, earliest, latest); bad != nil {
			return nil, bad
		}
	}
	return pack(b, config)
}

// checkAppendTime checks a batch whose timestamp type is LogAppendTime, which only the broker may set. Like Kafka, it
// ignores that in a topic with CreateTime if the batch has a timestamp.
func checkAppendTime(b record.Batch, config *msg.TopicConfig) *Refusal {
	if !config.LogAppendTime && b.MaxTimestamp() != record.NoTimestamp {
		return nil
	}
	bad := Refuse(kerr.InvalidTimestamp, "producers may not set the timestamp type to LogAppendTime")
	for index := range min(b.Count(), maxRefused) {
		bad.Records = append(bad.Records, RefusedRecord{index, bad.Message})
	}
	return bad
}

// CheckRecord checks one record against its topic's rules for keys and timestamps.
func CheckRecord(r *record.Record, config *msg.TopicConfig, now time.Time) *Refusal {
	if config.Compact && r.Key == nil {
		return Refuse(kerr.InvalidRecord, "the record has no key, and the topic is compacted")
	}
	if earliest, latest := timeBounds(config, now); r.Timestamp != record.NoTimestamp && (r.Timestamp < earliest || r.Timestamp > latest) {
		return Refuse(kerr.InvalidTimestamp,
			"the record's timestamp is out of the topic's range (message.timestamp.before.max.ms, message.timestamp.after.max.ms)")
	}
	return nil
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

// packers holds encoders for topics with a compression.type of their own.
var packers = sync.Pool{New: func() any { return new(record.Packer) }}

// pack compresses a batch with the topic's compression.type, if it has one, and checks the size against the limits
// for stored batches.
func pack(b record.Batch, config *msg.TopicConfig) (record.Batch, *Refusal) {
	if config.Compression != record.Producer && config.Compression != b.Compression() {
		level := 0
		switch config.Compression {
		case record.Gzip:
			level = config.GzipLevel
		case record.Lz4:
			level = config.Lz4Level
		case record.Zstd:
			level = config.ZstdLevel
		}
		var err error
		k := packers.Get().(*record.Packer)
		b, err = k.Recompress(b, config.Compression, level)
		packers.Put(k)
		if err != nil {
			return nil, RefuseError(err)
		}
		if len(b) > config.MaxMessageBytes {
			return nil, tooLarge(len(b), config)
		}
	}
	if int64(len(b)) > config.SegmentBytes {
		return nil, Refuse(kerr.RecordListTooLarge, fmt.Sprintf("a record batch of %d bytes, where segment.bytes is %d", len(b),
			config.SegmentBytes))
	}
	return b, nil
}

// checkKeys refuses a batch with records that have no key, for compacted topics.
func checkKeys(b record.Batch) *Refusal {
	keyless, err := b.KeylessRecords()
	if err != nil {
		return RefuseError(err)
	}
	if len(keyless) == 0 {
		return nil
	}
	bad := Refuse(kerr.InvalidRecord, "a compacted topic does not accept records without a key")
	for _, index := range keyless {
		bad.Records = append(bad.Records, RefusedRecord{index, "the record has no key, and the topic is compacted"})
	}
	return bad
}

// maxRefused is the maximum number of records that one refusal names: a small compressed batch may hold very many.
const maxRefused = 10_000

func checkTimestamps(b record.Batch, earliest, latest int64) *Refusal {
	bad := Refuse(kerr.InvalidTimestamp,
		"one or more records have been rejected due to invalid timestamp (message.timestamp.before.max.ms, message.timestamp.after.max.ms)")
	index := int32(-1)
	err := b.VisitTimestamps(func(_, timestamp int64) bool {
		index++
		if timestamp != record.NoTimestamp && (timestamp < earliest || timestamp > latest) {
			bad.Records = append(bad.Records, RefusedRecord{index, "the record's timestamp is out of the topic's range"})
		}
		return len(bad.Records) < maxRefused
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

// timeBounds returns the earliest and the latest timestamp, in milliseconds, that a topic accepts now.
func timeBounds(config *msg.TopicConfig, now time.Time) (earliest, latest int64) {
	earliest, latest = math.MinInt64, math.MaxInt64
	if config.LogAppendTime {
		return earliest, latest
	}
	ms := now.UnixMilli()
	if d := config.TimestampBeforeMax; d != math.MaxInt64 {
		earliest = ms - d.Milliseconds()
	}
	if d := config.TimestampAfterMax; d != math.MaxInt64 {
		latest = ms + d.Milliseconds()
	}
	return earliest, latest
}
