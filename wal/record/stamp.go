package record

import (
	"encoding/binary"
	"hash/crc32"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Stamp writes the base offset and the leader epoch, which are outside the CRC.
func (b Batch) Stamp(baseOffset int64, leaderEpoch int32) {
	b.putInt64(baseOffsetAt, baseOffset)
	b.putInt32(leaderEpochAt, leaderEpoch)
}

// StampAppendTime changes the batch to LogAppendTime with ts as its max timestamp, and updates the CRC. The timestamps
// in the records stay unchanged, but readers use the max timestamp for all of them (KIP-32).
func (b Batch) StampAppendTime(ts int64) {
	b.putAttributes(b.attributes() | logAppendTimeBit)
	b.putInt64(maxTimestampAt, ts)
	b.putCRC()
}

// StampCreateTime changes the batch to the timestamps of its records, and updates the CRC.
func (b Batch) StampCreateTime() {
	b.putAttributes(b.attributes() &^ logAppendTimeBit)
	b.putCRC()
}

// PutMaxTimestamp corrects the max timestamp in the header, and the CRC, if they differ. ts is the greatest timestamp
// of the records. If it is before 1970, the header gets NoTimestamp.
func (b Batch) PutMaxTimestamp(ts int64) {
	if ts = max(ts, NoTimestamp); ts != b.MaxTimestamp() {
		b.putInt64(maxTimestampAt, ts)
		b.putCRC()
	}
}

// ShiftTimestamps adds ms to the timestamp of every record, and updates the CRC. The records themselves hold only deltas.
func (b Batch) ShiftTimestamps(ms int64) {
	b.putInt64(baseTimestampAt, b.BaseTimestamp()+ms)
	b.putInt64(maxTimestampAt, b.MaxTimestamp()+ms)
	b.putCRC()
}

// StampProducer sets an idempotent producer, and updates the CRC.
func (b Batch) StampProducer(id int64, epoch int16, baseSequence int32) {
	b.putInt64(producerIDAt, id)
	binary.BigEndian.PutUint16(b[producerEpochAt:], uint16(epoch))
	b.putInt32(baseSequenceAt, baseSequence)
	b.putCRC()
}

// StampTransaction makes the batch part of its producer's transaction, and updates the CRC.
func (b Batch) StampTransaction() {
	b.putAttributes(b.attributes() | transactionalBit)
	b.putCRC()
}

// crc returns the correct checksum of the batch.
func (b Batch) crc() uint32 { return crc32.Checksum(b[attributesAt:], castagnoli) }

// storedCRC returns the checksum in the batch's header.
func (b Batch) storedCRC() uint32 { return binary.BigEndian.Uint32(b[crcAt:]) }

func (b Batch) putCRC() { binary.BigEndian.PutUint32(b[crcAt:], b.crc()) }

func (b Batch) putAttributes(a uint16) { binary.BigEndian.PutUint16(b[attributesAt:], a) }

func (b Batch) putInt32(at int, v int32) { binary.BigEndian.PutUint32(b[at:], uint32(v)) }
func (b Batch) putInt64(at int, v int64) { binary.BigEndian.PutUint64(b[at:], uint64(v)) }
