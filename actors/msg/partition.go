package msg

import (
	"math"
	"time"

	"github.com/troupe/troupe/wal/record"
)

// Append asks a partition's leader to append record batches.
//
// A session or a coordinator sends it to the partition's actor, which answers by calling Sink.Appended: with acks=-1
// when the batches are committed, with acks=1 when the leader has written them, with acks=0 as soon as they are
// accepted or refused. The sender must have validated each batch (record.Validate, and the topic's rules on keys and
// timestamps); the partition checks what depends on its state. The batches' bytes belong to the partition until the
// answer, as it writes offsets and leader epoch into them.
type Append struct {
	// Batches are complete batches, in order. Either all are appended, at consecutive offsets, or none.
	Batches []record.Batch
	// Acks is Kafka's acks: -1, 0 or 1.
	Acks int16
	// Unheard is set if the sender of some record would not learn of an error although Acks is not 0, as for a NATS message without a
	// reply subject.
	Unheard bool
	// LeaderEpoch is the leader epoch that the sender expects, or -1 for any. If it differs from the current one, the
	// request is refused with FENCED_LEADER_EPOCH or UNKNOWN_LEADER_EPOCH.
	LeaderEpoch int32
	// Expected, if not nil, is the offset that the first record must get. If the log has other records there by then,
	// nothing is appended and the answer is OFFSET_OUT_OF_RANGE. So a writer that has read the log up to this offset
	// knows that nobody has written since.
	Expected *int64
	// Conditions must be set if and only if the topic has conditional writes. Otherwise the request is refused with a retriable error.
	Conditions *Conditions
	// Stored is set for the batches of a backup, an import or a link.
	Stored bool
	// FollowsRejected is set if an earlier batch of this producer was just rejected. A partition that does not know the producer then
	// answers OUT_OF_ORDER_SEQUENCE_NUMBER, instead of accepting any sequence.
	FollowsRejected bool
	// Bulk is set if the sender posts appends to many partitions at once. They then wait for the work of others (Weighted).
	Bulk bool
	// Large is set if the sender posts many bytes at once, which has a similar effect.
	Large bool
	// Transaction is set if a producer writes transactional batches: the partition registers itself with the producer's
	// transaction before it appends the first one. A coordinator that has registered its batches leaves it nil.
	Transaction *AppendTransaction
	// Sink receives the answer.
	Sink AppendSink
	// Slot is not used by the partition. The sender can use it to match the answer to its request.
	Slot int

	// Base is the offset of the first record. For a duplicate it is that of the original batch.
	Base int64
	// AppendTime is the time in milliseconds that was written to the batches of a topic with LogAppendTime, otherwise
	// -1.
	AppendTime int64
	// LogStart is the log start offset at the time of the answer.
	LogStart int64
	// Duplicate means that an idempotent producer has sent the batch before, and that it was already appended.
	Duplicate bool
	// Err is nil if the batches were appended as Acks requires. An error tells whether the outcome is unknown.
	Err error
	// ProposedAt and SyncedAt explain a slow append: when it stopped waiting in queues, and when it stopped waiting for the leader's disk
	// and waited only for followers. They are in milliseconds since 1970, and 0 if that did not happen.
	ProposedAt, SyncedAt int64

	answered bool
}

// Weight implements Weighted.
func (a *Append) Weight() Weight {
	if a.Bulk {
		return Bulk
	}
	if a.Large {
		return Large
	}
	return Light
}

// AppendTransaction identifies the transaction of an Append. The batches have the producer's id and epoch.
type AppendTransaction struct {
	TransactionalID string
	Version         TransactionVersion
}

// AppendSink receives the answers to Append. Appended is called on the partition's step and must not block.
type AppendSink interface{ Appended(a *Append) }

// Bytes returns the total size of the batches.
func (a *Append) Bytes() int {
	n := 0
	for _, b := range a.Batches {
		n += len(b)
	}
	return n
}

// Answer completes the request with the current values of its answer fields. Only the first call has an effect.
func (a *Append) Answer() {
	if a.answered {
		return
	}
	a.answered = true
	if a.Sink != nil {
		a.Sink.Appended(a)
	}
}

// Refuse completes the request with err.
func (a *Append) Refuse(err error) {
	if a.answered {
		return
	}
	a.Base, a.AppendTime, a.LogStart, a.Err = -1, -1, -1, err
	a.Answer()
}

// Wait asks a partition to wake a reader when there may be more to read: when the high watermark passes Offset, or for
// ReadCommitted the last stable offset, or when the leader, its epoch, the log start or the partition's health changes.
// If that has already happened, the reader is woken at once.
//
// A session or a coordinator sends it to the partition, which calls Waiter.Wake at most once. A partition that stops
// wakes all its waiters.
type Wait struct {
	Offset    int64
	Isolation Isolation
	// Epoch is the leader epoch that the reader has seen. The reader is woken if the epoch changes.
	Epoch  int32
	Waiter Waiter
}

// Waiter is a reader that waits on one or more partitions.
type Waiter interface {
	// Wake is called on the partition's step, so it must not block, nor send another Wait. It may be called after the
	// reader has stopped waiting.
	Wake()
	// Expired reports that the reader has stopped waiting, so that the partition can remove it.
	Expired() bool
}

// Bytes is zero, as a waiter is small and only one is sent per request and partition.
func (*Wait) Bytes() int { return 0 }

// Refuse wakes the waiter, which then reads the partition's state to find the reason.
func (w *Wait) Refuse(error) { w.Waiter.Wake() }

// DeleteRecords asks a partition's leader to advance the log start (Kafka's DeleteRecords).
//
// A session sends it to the partition's actor, which calls Done once the new log start is committed.
type DeleteRecords struct {
	// Offset is the new log start, -1 for the high watermark. An offset above the high watermark is refused with
	// OFFSET_OUT_OF_RANGE. With one replica, State.Acknowledged takes the place of the high watermark.
	Offset int64
	// Done receives the new log start offset.
	Done func(lowWatermark int64, err error)

	answered bool
}

func (*DeleteRecords) Bytes() int { return 0 }

// Answer completes the request. Only the first call has an effect.
func (d *DeleteRecords) Answer(lowWatermark int64, err error) {
	if d.answered {
		return
	}
	d.answered = true
	d.Done(lowWatermark, err)
}

// Refuse completes the request with err.
func (d *DeleteRecords) Refuse(err error) { d.Answer(-1, err) }

// AdvanceLogStart is DeleteRecords from another node.
type AdvanceLogStart struct {
	Completion
	// Offset is DeleteRecords.Offset.
	Offset int64 `json:"Offset"`
	// LogStart is set with the response.
	LogStart int64 `json:"-"`
}

// Local returns the request for the partition's leader, whose response completes a.
func (a *AdvanceLogStart) Local() *DeleteRecords {
	return &DeleteRecords{Offset: a.Offset, Done: func(logStart int64, err error) {
		a.LogStart = logStart
		a.Answer(err)
	}}
}

// Configure sets a partition's topic configuration. The node sends it when the metadata image changes. It is not
// answered.
type Configure struct{ Config *TopicConfig }

func (*Configure) Bytes() int { return 0 }

// Retain asks a partition's leader to apply retention. The node sends it periodically. It is not answered.
type Retain struct{ Now time.Time }

func (*Retain) Bytes() int { return 0 }

// MessageIDHeader is the header in which a record keeps the id of its message.
const MessageIDHeader = "Nats-Msg-Id"

// TopicConfig is the parsed part of a topic's configuration that its partitions and the sessions that write to it need.
// Names and meanings are Kafka's. All partitions with the same configuration share it, so it must not be changed.
type TopicConfig struct {
	Compact bool // cleanup.policy has compact
	Delete  bool // cleanup.policy has delete
	// Compression is the codec with which batches are stored, or record.Producer to store them as they arrive.
	Compression        record.Compression
	GzipLevel          int
	Lz4Level           int
	ZstdLevel          int
	LogAppendTime      bool          // message.timestamp.type
	TimestampBeforeMax time.Duration // message.timestamp.before.max.ms, math.MaxInt64 ms capped to MaxInt64
	TimestampAfterMax  time.Duration // message.timestamp.after.max.ms
	MaxMessageBytes    int           // max.message.bytes, of one batch
	MinInsyncReplicas  int
	RetentionBytes     int64         // -1: no limit
	RetentionTime      time.Duration // negative: no limit
	SegmentBytes       int64
	SegmentTime        time.Duration
	MinDirtyRatio      float64       // min.cleanable.dirty.ratio
	MinCompactionLag   time.Duration // min.compaction.lag.ms
	MaxCompactionLag   time.Duration // max.compaction.lag.ms, capped to MaxInt64
	DeleteRetention    time.Duration // delete.retention.ms
	AbsentReplicaWait  time.Duration // log.cleaner.absent.replica.wait.ms
	WriteCaching       bool          // write.caching: answer from the page cache
	TrustCompressed    bool          // not validate.compressed.records: store compressed batches without a look at their records
	StoredBatches      bool          // accept.stored.batches: the topic takes the batches of a backup or an import
	Imported           bool          // import.source is set: each write of stored batches says at which offset they belong
	Linked             bool          // link.name is set, too: only a cluster link writes to the topic
	Closed             bool          // a linked topic is TopicClosed, so it may open again; only gateways know that
	// MessageIDCount and MessageIDTime are message.id.window.count and .ms. They define the window of a partition's
	// last records in which message ids are deduplicated: at most so many, and none older. A message published by NATS
	// is not stored again if the window has one with the same id. With a count of 0 there is no deduplication.
	MessageIDCount int64
	MessageIDTime  time.Duration
	// MaxProducerIDs is max.producer.ids.per.partition, 0 for no limit.
	MaxProducerIDs int
	// Conditions is conditional.writes, or NoConditions while StoredBatches is set. MaxKeys is conditional.writes.max.keys.
	Conditions ConditionMode
	MaxKeys    int64
	// KeySchema and ValueSchema are confluent.key.schema.validation, confluent.value.schema.validation, and how subjects are named.
	KeySchema, ValueSchema SchemaRule
	// Delay is set for a staging topic. A target has only its Source.
	Delay DelayConfig
	// Placement is misplaced.keys.
	Placement KeyPlacement
	// Tiering is set for a tiered topic.
	Tiering TieringConfig
}

// LimitsCompactionLag reports whether the topic is compacted, and has a max.compaction.lag.ms.
func (c *TopicConfig) LimitsCompactionLag() bool {
	return c.Compact && c.MaxCompactionLag > 0 && c.MaxCompactionLag < math.MaxInt64
}

// SchemaRule says under which subject the schema registry must have the schemas of a topic's keys or values.
type SchemaRule uint8

const (
	AnySchema           SchemaRule = iota // no schema is needed
	SchemaOfTopic                         // TOPIC-key or TOPIC-value
	SchemaOfRecord                        // the full name of the record's type
	SchemaOfTopicRecord                   // TOPIC-NAME
)

// SchemaUse is the use of a schema by the keys or the values of a topic.
type SchemaUse struct {
	Topic string
	Key   bool
	Rule  SchemaRule
	// GUID names the schema or, if it is zero, ID.
	ID   int
	GUID [16]byte
}
