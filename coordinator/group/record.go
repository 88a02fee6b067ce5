package group

import (
	"fmt"

	"github.com/troupe/troupe/wal/record"
)

// The records of __consumer_offsets have Kafka's format. A key starts with its version, an int16, which identifies the
// kind of record. A value starts with a version of its own. A record without a value is a tombstone: it deletes what
// its key identifies.
const (
	offsetKeyOld    = 0 // read only
	offsetKey       = 1
	classicKey      = 2
	consumerKey     = 3
	partitionsKey   = 4 // subscription metadata from before Kafka 4.1: ignored
	memberKey       = 5
	targetKey       = 6
	targetMemberKey = 7
	currentKey      = 8
	shareMemberKey  = 10
	shareGroupKey   = 11
	regexKey        = 16 // topics that a pattern matched: ignored, and computed again
	// shareStateKey is not in Kafka, which has a topic for that. Its tools skip keys that they don't know.
	shareStateKey = 1000
	sharePartKey  = 1001
	// topologyKey is not in Kafka either (record_streams.go).
	topologyKey = 1002
	// queueMarkKey belongs to no group, which need not exist (record_share.go).
	queueMarkKey = 1003
)

// keyOf starts a key with its version and the group's id.
func keyOf(version int16, group string) writer {
	w := make(writer, 0, 2+2+len(group)+16)
	w.int16(version)
	w.string(group)
	return w
}

func tombstone(key writer) record.Record { return record.Record{Key: key} }

// unknownVersion is the error for a value in an unknown format.
func unknownVersion(what string, version int16) error {
	return fmt.Errorf("%s in version %d, which this node does not know", what, version)
}
