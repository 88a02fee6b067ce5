package record

import (
	"encoding/binary"
	"fmt"
	"time"
)

// Marker ends a transaction in a partition (KIP-98). It is the only record of a control batch, which has the producer's
// id and epoch:
//
//	key    0  2  version 0
//	       2  2  type, 0 abort, 1 commit
//	value  0  2  version 0
//	       2  4  coordinator epoch
type Marker struct {
	ProducerID       int64
	ProducerEpoch    int16
	Commit           bool
	CoordinatorEpoch int32
	// SharedTime is set if the marker has the same timestamp in all partitions of its transaction. The batch's base timestamp is then
	// one millisecond earlier, and the record's delta makes up for it, so that readers see no difference.
	SharedTime bool
}

const (
	abortMarker  = 0
	commitMarker = 1
	// markerDeltaAt is the position of the record's timestamp delta, after its length of one byte and its attributes.
	markerDeltaAt = HeaderSize + 1 + attributesSize
)

// BuildMarker returns a marker's control batch.
func BuildMarker(m Marker, now time.Time) Batch {
	kind := uint16(abortMarker)
	if m.Commit {
		kind = commitMarker
	}
	key := binary.BigEndian.AppendUint16(make([]byte, 2, 4), kind)
	value := binary.BigEndian.AppendUint32(make([]byte, 2, 6), uint32(m.CoordinatorEpoch))
	b := Build([]Record{{Key: key, Value: value}}, now)
	if m.SharedTime {
		b.putInt64(baseTimestampAt, b.MaxTimestamp()-1)
		binary.PutVarint(b[markerDeltaAt:], 1)
	}
	b.putInt64(producerIDAt, m.ProducerID)
	binary.BigEndian.PutUint16(b[producerEpochAt:], uint16(m.ProducerEpoch))
	b.putAttributes(b.attributes() | transactionalBit | controlBit)
	b.putCRC()
	return b
}

// Marker reads the marker of a control batch. The error says why the batch has none.
func (b Batch) Marker() (Marker, error) {
	m := Marker{ProducerID: b.ProducerID(), ProducerEpoch: b.ProducerEpoch(), SharedTime: b.BaseTimestamp() == b.MaxTimestamp()-1}
	if !b.Control() {
		return m, fmt.Errorf("reading a transaction marker: the batch at offset %d is no control batch", b.BaseOffset())
	}
	for r, err := range b.Records() {
		if err != nil {
			return m, fmt.Errorf("reading a transaction marker: %w", err)
		}
		if len(r.Key) < 4 || len(r.Value) < 6 {
			return m, fmt.Errorf("reading a transaction marker: key %x with value %x is too short", r.Key, r.Value)
		}
		kind := binary.BigEndian.Uint16(r.Key[2:])
		if kind != abortMarker && kind != commitMarker {
			return m, fmt.Errorf("reading a transaction marker: %d is no type of marker", kind)
		}
		m.Commit, m.CoordinatorEpoch = kind == commitMarker, int32(binary.BigEndian.Uint32(r.Value[2:]))
		return m, nil
	}
	return m, fmt.Errorf("reading a transaction marker: the control batch at offset %d is empty", b.BaseOffset())
}
