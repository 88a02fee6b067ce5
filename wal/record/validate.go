package record

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kerr"
)

// minLength is the smallest length field that Kafka's parser accepts for any magic (LegacyRecord.RECORD_OVERHEAD_V0).
// A smaller one means corruption, not an old format.
const minLength = 14

// Validate checks a batch from a producer: length, magic, CRC, attributes, counts and deltas. It also checks the
// records of an uncompressed batch; Checker does that for compressed ones. p must be exactly one batch. Errors contain
// the Kafka error code and, if a single record is invalid, its index (errors.As to *InvalidRecord).
//
// The error codes are those of Kafka 4: ProduceRequest.validateRecords, ByteBufferLogInputStream and
// DefaultRecordBatch.ensureValid, UnifiedLog.analyzeAndValidateRecords, LogValidator.validateBatch, in that order.
//
//	CORRUPT_MESSAGE               the length is less than the header's, the magic is unknown, or the CRC is wrong
//	INVALID_RECORD                the batch is incomplete or followed by more data, its magic is 0 or 1, or a count,
//	                              an offset or a record is invalid
//	INVALID_TIMESTAMP             the timestamp of a record exceeds 64 bits
//	UNSUPPORTED_COMPRESSION_TYPE  the codec doesn't exist in Kafka (which returns UNKNOWN_SERVER_ERROR)
//
// Validate is stricter than Kafka in three cases that no client sends: data after the batch (Kafka cuts it off), a
// transactional batch without a producer id, and timestamps that exceed 64 bits (Kafka lets them wrap around).
//
// It corrects what Kafka accepts but a consumer or the broker could misread, in place if that takes no more room: a
// wrong max timestamp (if the records can be read), attribute bits that producers may not set, and offset deltas that
// differ from the records' indexes. LogAppendTime is kept, because Kafka decides about it by the topic's own timestamp
// type.
func Validate(p []byte) (Batch, error) {
	b, _, err := ValidateAndFindConditions(p)
	return b, err
}

// ValidateAndFindConditions is Validate, and also returns Contents.Conditional of an uncompressed batch, which costs no second pass.
func ValidateAndFindConditions(p []byte) (_ Batch, conditional bool, _ error) {
	b, err := parseSingle(p)
	if err != nil {
		return nil, false, err
	}
	if b.BaseOffset() != 0 {
		return nil, false, errorf(kerr.InvalidRecord, "base offset of a producer's batch is %d, want 0", b.BaseOffset())
	}
	if stored, computed := b.storedCRC(), b.crc(); stored != computed {
		return nil, false, errorf(kerr.CorruptMessage, "record batch has CRC %#08x, its bytes have %#08x", stored, computed)
	}
	if err := b.checkHeader(); err != nil {
		return nil, false, err
	}
	if own := b.attributes() & producerBits; own != b.attributes() {
		b.putAttributes(own)
		b.putCRC()
	}
	if b.Compression() == None {
		return b.checkRecords()
	}
	b.PutMaxTimestamp(b.MaxTimestamp()) // if all records are from before 1970, the header may have less than NoTimestamp
	return b, false, nil
}

// parseSingle checks that p is exactly one batch of magic 2.
func parseSingle(p []byte) (Batch, error) {
	if len(p) <= magicAt {
		return nil, errorf(kerr.InvalidRecord, "%d bytes hold no record batch", len(p))
	}
	length := int32(binary.BigEndian.Uint32(p[lengthAt:]))
	if length < minLength {
		return nil, errorf(kerr.CorruptMessage, "record batch length %d is less than any message's", length)
	}
	magic := int8(p[magicAt])
	if magic < 0 || magic > magicV2 {
		return nil, errorf(kerr.CorruptMessage, "record batch magic is %d, want %d", magic, magicV2)
	}
	whole := lengthEnd + int64(length)
	if int64(len(p)) < whole {
		return nil, errorf(kerr.InvalidRecord, "record batch is incomplete: %d bytes of %d", len(p), whole)
	}
	if magic != magicV2 {
		return nil, errorf(kerr.InvalidRecord, "message format of magic %d, want %d: upgrade the client or set its message format", magic,
			magicV2)
	}
	if length < HeaderSize-lengthEnd {
		return nil, errorf(kerr.CorruptMessage, "record batch length %d is less than its header's %d", length, HeaderSize-lengthEnd)
	}
	if int64(len(p)) > whole {
		return nil, errorf(kerr.InvalidRecord, "%d bytes after the record batch: send exactly one batch for a partition",
			int64(len(p))-whole)
	}
	return Batch(p), nil
}

// checkHeader checks the header's fields about the records and the producer.
func (b Batch) checkHeader() error {
	if err := b.checkAttributes(); err != nil {
		return err
	}
	if count, delta := b.Count(), b.LastOffsetDelta(); count <= 0 || delta != count-1 {
		return errorf(kerr.InvalidRecord,
			"record batch counts %d records and its last offset delta is %d, want at least 1 and one less than that", count, delta)
	}
	return b.checkProducer()
}

// checkAttributes refuses attributes that a producer's batch can't have.
func (b Batch) checkAttributes() error {
	switch {
	case b.Compression() > Zstd:
		return errorf(kerr.UnsupportedCompressionType, "compression %d does not exist in Kafka", b.Compression())
	case b.Control():
		return errorf(kerr.InvalidRecord, "clients may not write control records")
	}
	return nil
}

// checkProducer checks that a batch of an idempotent producer has a sequence number. As in Kafka, a negative producer
// id means none, and a negative epoch counts as the oldest.
func (b Batch) checkProducer() error {
	switch id := b.ProducerID(); {
	case id < 0 && b.Transactional():
		return errorf(kerr.InvalidRecord, "transactional record batch without a producer id")
	case id >= 0 && b.BaseSequence() < 0:
		return errorf(kerr.InvalidRecord, "record batch of producer id %d has sequence %d, want at least 0", id, b.BaseSequence())
	}
	return nil
}

// checkRecords checks the uncompressed records, and corrects the errors that Kafka accepts from producers.
func (b Batch) checkRecords() (_ Batch, conditional bool, _ error) {
	deltas, odd, index, flaw := walk(b.payload(), b.Count())
	if flaw != "" {
		return nil, false, &InvalidRecord{Index: index, Detail: flaw}
	}
	found, err := b.timestamps(deltas)
	if err != nil {
		return nil, false, err
	}
	b.PutMaxTimestamp(found.max)
	if odd.misnumbered {
		b, err = new(Packer).Renumber(b)
	}
	return b, odd.conditional, err
}
