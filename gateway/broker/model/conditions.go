package model

import (
	"bytes"
	"encoding/json"
	"strings"
	"unicode/utf8"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// The names of actors/msg, for the Go client.
const (
	ConditionsConfig  = msg.ConditionsConfig
	IfEndOffsetHeader = msg.IfEndOffsetHeader
	IfKeyOffsetHeader = msg.IfKeyOffsetHeader
	Absent            = msg.Absent
)

// IsCondition is msg.IsCondition for the Go client.
func IsCondition(header string) bool { return msg.IsCondition(header) }

// CurrentOffset returns the offset that the error of a conflict names, or nil for any other error.
func CurrentOffset(code int16, message string) *int64 {
	if current, conflict := msg.ConflictOffset(code, message); conflict {
		return &current
	}
	return nil
}

// Tagged fields with which the Go client extends Kafka's protocol. Other brokers ignore them.
const (
	// ConditionalTag in a Produce request has its batches rejected if their topics don't evaluate conditions. It has no value.
	ConditionalTag = 10_000
	// LookupTag in a ListOffsets request without topics has a KeyQuery as JSON, and in the response a KeyResult. Without a value, it only
	// returns: that shows that all nodes know both tags.
	LookupTag = 10_001
	// CoverageTag in a ListGroups or ListTransactions request has no value. In the response it has a byte for each coordinator of that kind
	// in the cluster: 1 if the response has its groups or transactional ids, otherwise 0.
	CoverageTag = 10_002
	// IdentifiedTag in a Produce request has a batch of one record with a message id, and in the response an IdentifiedResult as JSON. The
	// request's only partition has no records, so a broker that would ignore the id appends nothing.
	IdentifiedTag = 10_010
	// ValidateTag in a Produce request has a batch that is validated and not appended, and is empty in the response. The request's only
	// partition has no records, as for IdentifiedTag.
	ValidateTag = 10_011
)

const (
	// MaxLookupKey is the length of the longest key that can be looked up, in bytes.
	MaxLookupKey = 64 << 10
	// MaxLookupRecord bounds the JSON of a KeyRecord, in bytes.
	MaxLookupRecord = 256 << 10
)

// KeyQuery requests the latest record of a key. It has either Key or KeyBase64.
type KeyQuery struct {
	Topic     string  `json:"topic"`
	Key       *string `json:"key,omitzero"`
	KeyBase64 []byte  `json:"key_base64,omitzero"`
	// Partition is PartitionOf the key by default.
	Partition *int32 `json:"partition,omitzero"`
}

// UnmarshalJSON rejects unknown members. With a misspelt partition, a key would seem absent.
func (q *KeyQuery) UnmarshalJSON(text []byte) error {
	type plain KeyQuery
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	return d.Decode((*plain)(q))
}

// KeyResult is the response to a KeyQuery.
type KeyResult struct {
	Partition int32 `json:"partition"`
	// Offset is that of the key's latest record, or Absent.
	Offset int64 `json:"offset"`
	// Record is nil if the key is absent, if NewKeyRecord can't convert it, or if the node has no memory for its batch. Then the
	// client has to read it at Offset.
	Record *KeyRecord `json:"record,omitempty"`
	// Error is set only over Kafka's protocol, where nothing else can carry it.
	Error *Error `json:"error,omitempty"`
}

// KeyRecord is a record without its key. Values are in base64.
type KeyRecord struct {
	Timestamp int64       `json:"timestamp"`
	Value     []byte      `json:"value"`
	Headers   []KeyHeader `json:"headers,omitempty"`
}

// KeyHeader is a header of a KeyRecord.
type KeyHeader struct {
	Key   string `json:"key"`
	Value []byte `json:"value"`
}

// NewKeyRecord copies a record. It returns nil for one that may exceed MaxLookupRecord, or has a header whose name is not UTF-8.
func NewKeyRecord(r *record.Record) *KeyRecord {
	const perHeader, perEscapedByte = 32, 6
	size := len(r.Value) / 3 * 4
	for _, h := range r.Headers {
		if size += perHeader + perEscapedByte*len(h.Key) + len(h.Value)/3*4; !utf8.ValidString(h.Key) {
			return nil
		}
	}
	if size > MaxLookupRecord {
		return nil
	}
	to := &KeyRecord{Timestamp: r.Timestamp, Value: bytes.Clone(r.Value)}
	for _, h := range r.Headers {
		to.Headers = append(to.Headers, KeyHeader{Key: strings.Clone(h.Key), Value: bytes.Clone(h.Value)})
	}
	return to
}
