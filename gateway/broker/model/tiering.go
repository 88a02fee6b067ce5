package model

import "encoding/binary"

// TierTag is the tagged field in which DescribeLogDirs has the TierSizes of a tiered partition. Only its leader sends it.
const TierTag = 10_002

// TierSizes says how much of a partition is in the object store.
type TierSizes struct {
	// LocalStart is the first offset on the leader's disk, and RemoteEnd the offset after the last uploaded record, or 0.
	LocalStart int64 `json:"local_start"`
	RemoteEnd  int64 `json:"remote_end"`
	// RemoteBytes is the size of the objects, and BacklogBytes an estimate of what is not uploaded yet.
	RemoteBytes  int64 `json:"remote_bytes"`
	BacklogBytes int64 `json:"backlog_bytes"`
}

// Encode returns the value of TierTag.
func (s TierSizes) Encode() []byte {
	value, _ := binary.Append(nil, binary.BigEndian, s) // its size is fixed
	return value
}

// FindTierSizes returns the TierSizes among the tagged fields that each visits, or nil.
func FindTierSizes(each func(visit func(tag uint32, value []byte))) (found *TierSizes) {
	each(func(tag uint32, value []byte) {
		var s TierSizes
		if _, err := binary.Decode(value, binary.BigEndian, &s); tag == TierTag && err == nil {
			found = &s
		}
	})
	return found
}
