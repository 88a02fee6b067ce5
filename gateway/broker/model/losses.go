package model

import (
	"encoding/binary"

	"github.com/troupe/troupe/actors/msg"
)

// LossTag is a tagged field of Kafka's OffsetFetch. It is empty in a group of the request, and the partitions of the response then have
// their msg.Loss in it.
const LossTag = 10_012

// EncodeLoss returns the value of LossTag.
func EncodeLoss(l msg.Loss) []byte {
	value, _ := binary.Append(nil, binary.BigEndian, l) // its size is fixed
	return value
}

// FindLoss returns the Loss among the tagged fields that each visits, or zero.
func FindLoss(each func(visit func(tag uint32, value []byte))) (found msg.Loss) {
	each(func(tag uint32, value []byte) {
		if tag == LossTag {
			_, _ = binary.Decode(value, binary.BigEndian, &found) // a short value leaves it zero
		}
	})
	return found
}
