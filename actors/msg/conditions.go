package msg

import (
	"fmt"
	"hash/maphash"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/wal/record"
)

// ConditionsConfig is the topic config that turns on conditional writes.
const ConditionsConfig = "conditional.writes"

// ConditionMode is the value of ConditionsConfig. Each one includes those before it.
type ConditionMode uint8

const (
	NoConditions        ConditionMode = iota
	PartitionConditions               // on the partition's end offset
	KeyConditions                     // on keys, too: leaders keep a key index, which also serves lookups
)

// ConditionModes are the names of the modes, in their order.
var ConditionModes = []string{"none", "partition", "key"}

// ParseConditionMode returns the mode of a name, or NoConditions if there is none.
func ParseConditionMode(name string) ConditionMode {
	return ConditionMode(max(0, slices.Index(ConditionModes, strings.TrimSpace(name))))
}

// The record headers that make an append conditional. Their case does not matter. They are removed before the record is stored, so
// that no copy of it is conditional.
const (
	IfEndOffsetHeader = conditionPrefix + "End-Offset" // the offset that the record must get
	IfKeyOffsetHeader = conditionPrefix + "Key-Offset" // the offset of the key's latest record, or Absent
	IfKeyAbsentHeader = conditionPrefix + "Key-Absent" // true

	conditionPrefix = record.ConditionPrefix
)

// Absent is the offset of a key that has no record, or whose latest record is a tombstone.
const Absent = -1

// IsCondition reports whether a header is meant as a condition. That includes misspelt ones, which ParseCondition rejects.
func IsCondition(name string) bool {
	n := len(conditionPrefix)
	return len(name) >= n && name[n-1] == '-' && strings.EqualFold(name[:n], conditionPrefix)
}

// HasCondition reports whether IsCondition is true for any of the headers.
func HasCondition(headers []record.Header) bool {
	for i := range headers {
		if IsCondition(headers[i].Key) {
			return true
		}
	}
	return false
}

// Condition is what one record of an append requires. It sees the earlier records of that append.
type Condition struct {
	// Record is the index of the record in the append.
	Record int32
	// OnKey means that Offset is that of the latest record with the same key. Otherwise it is the partition's end offset.
	OnKey  bool
	Offset int64
}

// ParseCondition parses a header for which IsCondition is true.
func ParseCondition(h record.Header) (Condition, error) {
	offset, err := strconv.ParseInt(string(h.Value), 10, 64)
	want := "true"
	switch {
	case strings.EqualFold(h.Key, IfEndOffsetHeader):
		if want = "an offset in decimal digits"; err == nil && offset >= 0 {
			return Condition{Offset: offset}, nil
		}
	case strings.EqualFold(h.Key, IfKeyOffsetHeader):
		if want = "an offset in decimal digits, or -1 for an absent key"; err == nil && offset >= Absent {
			return Condition{OnKey: true, Offset: offset}, nil
		}
	case !strings.EqualFold(h.Key, IfKeyAbsentHeader):
		return Condition{}, fmt.Errorf("unknown condition %.80q: want %s, %s or %s", h.Key, IfEndOffsetHeader, IfKeyOffsetHeader,
			IfKeyAbsentHeader)
	case string(h.Value) == want:
		return Condition{OnKey: true, Offset: Absent}, nil
	}
	return Condition{}, fmt.Errorf("invalid header %s: got %.40q, want %s", h.Key, h.Value, want)
}

// Conditions is what a partition has to know about the records of an append if its topic has a ConditionMode. The sender reads it from
// the records, as the partition does not.
type Conditions struct {
	// Mode is the one that the sender has seen.
	Mode ConditionMode
	// Records counts the records.
	Records int32
	// Required are the conditions, in the order of their records.
	Required []Condition
	// Keys has the records with a key, in their order. It is empty unless Mode is KeyConditions.
	Keys []KeyedRecord
}

// KeyedRecord is a record of an append that has a key.
type KeyedRecord struct {
	Key       KeyHash
	Record    int32
	Tombstone bool
}

// KeyHash stands for a key within one process. Its seeds are secret, so clients can't construct a collision. The chance of one among
// ten million keys is below one in 10^15.
type KeyHash [3]uint32

var keySeeds = [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}

// HashKey returns the hash of a key.
func HashKey(key []byte) KeyHash {
	first := maphash.Bytes(keySeeds[0], key)
	return KeyHash{uint32(first), uint32(first >> 32), uint32(maphash.Bytes(keySeeds[1], key))}
}

// currentOffset ends the message of a conflict. Kafka's protocol and the calls between nodes carry only a code and a message.
const currentOffset = "; current offset: "

// Conflict returns the error for a condition that does not hold. current is the partition's end offset, or the key's offset.
func Conflict(topic string, partition int32, c Condition, current int64) error {
	want := fmt.Sprintf("the end offset %d", c.Offset)
	if c.OnKey && c.Offset == Absent {
		want = "that its key is absent"
	} else if c.OnKey {
		want = fmt.Sprintf("that the latest record of its key has offset %d", c.Offset)
	}
	return Errorf(kerr.OffsetOutOfRange, "publishing to partition %d of %s: conflict: record %d of the batch requires %s; nothing was "+
		"appended%s%d", partition, topic, c.Record, want, currentOffset, current)
}

// ConflictOffset returns the current offset in the message of a Conflict. ok is false for any other error.
func ConflictOffset(code int16, message string) (current int64, ok bool) {
	if code != kerr.OffsetOutOfRange.Code {
		return 0, false
	}
	_, rest, _ := strings.Cut(message, currentOffset)
	digits, _, _ := strings.Cut(rest, " ")
	current, err := strconv.ParseInt(digits, 10, 64)
	return current, err == nil
}

// FindKey asks a partition's leader for the offset of a key's latest record. The response is linearizable, and names a committed
// record. It is sent only for topics with KeyConditions.
type FindKey struct {
	Completion
	Key []byte `json:"Key"`
	// Offset is set with the response. It may be Absent.
	Offset int64 `json:"-"`
}
