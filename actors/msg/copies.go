package msg

import (
	"encoding/json"
	"strings"
)

// ShareStateTag is a tagged field that Kafka ignores. On a group of DescribeShareGroupOffsets it asks for ShareDetails, whose JSON each
// partition of the response then has in the same field. On a partition of AlterShareGroupOffsets it has the JSON of a ShareState.
const ShareStateTag = 0x74726f

// SetBackTag is a tagged field of OffsetCommit that only links may use. It has CommitOffsets.SetBackBefore in 8 bytes.
const SetBackTag = 0x74726f

// ShareDetails is what a copy needs of a share group's partition, beyond its start offset.
type ShareDetails struct {
	// Partitions is how many the topic had when the group began to read this one.
	Partitions int32 `json:"partitions"`
	// State is a ShareState. It is missing if the response has no room for it.
	State json.RawMessage `json:"state,omitempty"`
}

// The name of a failback's fork is that of its original, ForkInfix, and ForkTagLength random characters.
const ForkInfix, ForkTagLength = "-unreplicated-", 6

// StemOfFork returns the part of a fork's name that comes from its original.
func StemOfFork(topic string) (stem string, isFork bool) {
	if len(topic) <= len(ForkInfix)+ForkTagLength {
		return "", false
	}
	return strings.CutSuffix(topic[:len(topic)-ForkTagLength], ForkInfix)
}
