package record

import (
	"encoding/binary"
	"hash/crc32"
	"io"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A message of magic 0 or 1, as Kafka wrote them before 0.11. Its logs keep them until they are deleted.
//
//	 0  8  offset
//	 8  4  length       of everything after this field
//	12  4  CRC-32       IEEE, of everything after this field
//	16  1  magic
//	17  1  attributes   bits 0-2 codec; with magic 1, bit 3 timestamp type
//	18  8  timestamp    with magic 1 only
//	    4  key length   -1: null
//	       key
//	    4  value length -1: null
//	       value
//
// A message with a codec is a wrapper: its value is a compressed sequence of messages, and its offset is that of the last one. Their
// own offsets are absolute with magic 0, and relative to each other with magic 1.
const (
	legacyCRCAt        = 12
	legacyAttributesAt = 17
	legacyBodyAt       = 18
)

// legacyRunBytes is the size from which uncompressed messages begin another batch.
const legacyRunBytes = 64 << 10

// message is a decoded message of magic 0 or 1.
type message struct {
	Record
	magic      byte
	codec      Compression
	appendTime bool
}

// Converter reads logs that may have messages of magic 0 and 1. The zero value is ready to use. It keeps its decoders and its encoder,
// and is not safe for concurrent use.
type Converter struct {
	decoders decoders
	packer   Packer
}

// Next is like the function Next, but converts messages of magic 0 and 1 to a new batch, after it has verified their checksums. The
// records keep their offsets, timestamps and codec. Those of magic 0 get NoTimestamp.
func (c *Converter) Next(p []byte) (b Batch, rest []byte, err error) {
	if !isLegacy(p) {
		return Next(p)
	}
	first, rest, err := nextMessage(p)
	if err != nil {
		return nil, p, err
	}
	var records []Record
	if first.codec == None {
		records, rest = extendRun(first, rest)
	} else if records, err = c.unwrap(first); err != nil {
		return nil, p, err
	}
	if b, err = buildAtOffsets(records); err != nil {
		return nil, p, err
	}
	if first.appendTime {
		b.StampAppendTime(first.Timestamp)
	}
	if b, err = c.packer.Recompress(b, first.codec, -1); err != nil {
		return nil, p, err
	}
	return b, rest, nil
}

func isLegacy(p []byte) bool { return len(p) > magicAt && p[magicAt] < magicV2 }

// nextMessage decodes the first message of p, for which isLegacy holds.
func nextMessage(p []byte) (m message, rest []byte, err error) {
	length := int32(binary.BigEndian.Uint32(p[lengthAt:]))
	if length < minLength {
		return m, p, errorf(kerr.CorruptMessage, "message length %d is less than its header's %d", length, minLength)
	}
	if int64(len(p)) < lengthEnd+int64(length) {
		return m, p, ErrIncomplete
	}
	whole, rest := p[:lengthEnd+int(length)], p[lengthEnd+int(length):]
	m.Offset, m.Timestamp, m.magic = int64(binary.BigEndian.Uint64(whole)), NoTimestamp, whole[magicAt]
	if stored, computed := binary.BigEndian.Uint32(whole[legacyCRCAt:]), crc32.ChecksumIEEE(whole[magicAt:]); stored != computed {
		return m, p, errorf(kerr.CorruptMessage, "message at offset %d has CRC %#08x, its bytes have %#08x", m.Offset, stored, computed)
	}
	m.codec = Compression(whole[legacyAttributesAt] & codecBits)
	body := whole[legacyBodyAt:]
	if m.magic == 1 {
		m.Timestamp, body = int64(binary.BigEndian.Uint64(body)), body[8:]
		m.appendTime = whole[legacyAttributesAt]&logAppendTimeBit != 0
	}
	var hasKey, hasValue bool
	m.Key, body, hasKey = legacyField(body)
	m.Value, body, hasValue = legacyField(body)
	if !hasKey || !hasValue || len(body) > 0 {
		return m, p, errorf(kerr.CorruptMessage, "key and value of the message at offset %d don't match its length", m.Offset)
	}
	return m, rest, nil
}

// legacyField reads a nullable field. Null is nil, and an empty field isn't.
func legacyField(p []byte) (field, rest []byte, ok bool) {
	if len(p) < 4 {
		return nil, nil, false
	}
	n, p := int(int32(binary.BigEndian.Uint32(p))), p[4:]
	switch {
	case n < -1 || n > len(p):
		return nil, nil, false
	case n == -1:
		return nil, p, true
	}
	return p[:n:n], p[n:], true
}

// extendRun returns an uncompressed message and those after it that can share its batch. It leaves an invalid one to the next call.
func extendRun(first message, p []byte) (records []Record, rest []byte) {
	records, rest = []Record{first.Record}, p
	for isLegacy(rest) && len(p)-len(rest) < legacyRunBytes {
		m, after, err := nextMessage(rest)
		if err != nil || m.codec != None || m.appendTime != first.appendTime || m.appendTime && m.Timestamp != first.Timestamp ||
			m.Offset-first.Offset >= math.MaxInt32 {
			break
		}
		records, rest = append(records, m.Record), after
	}
	return records, rest
}

// unwrap returns the records of a compressed message.
func (c *Converter) unwrap(wrapper message) ([]Record, error) {
	inner, err := c.decompress(wrapper)
	if err != nil {
		return nil, err
	}
	invalid := errorf(kerr.CorruptMessage, "the compressed message at offset %d has no valid sequence of messages", wrapper.Offset)
	var records []Record
	for len(inner) > 0 {
		if !isLegacy(inner) {
			return nil, invalid
		}
		// The error is not passed on: ErrIncomplete would tell the caller that more data may follow.
		m, rest, err := nextMessage(inner)
		if err != nil || m.codec != None || m.magic != wrapper.magic {
			return nil, invalid
		}
		records, inner = append(records, m.Record), rest
	}
	if len(records) == 0 {
		return nil, invalid
	}
	if wrapper.magic == 1 {
		base := wrapper.Offset - records[len(records)-1].Offset
		for i := range records {
			records[i].Offset += base
		}
	}
	return records, nil
}

func (c *Converter) decompress(wrapper message) ([]byte, error) {
	if wrapper.codec == Lz4 && wrapper.magic == 0 {
		wrapper.Value = withLz4HeaderChecksum(wrapper.Value)
	}
	from, err := c.decoders.startDecoder(wrapper.codec, wrapper.Value)
	if err != nil {
		return nil, err
	}
	inner, err := io.ReadAll(io.LimitReader(from, MaxDecompressed+1))
	if err != nil {
		return nil, unpackError(wrapper.codec, err)
	}
	if len(inner) > MaxDecompressed {
		return nil, errorf(kerr.InvalidRecord, "the message at offset %d decompresses to more than %d bytes", wrapper.Offset,
			MaxDecompressed)
	}
	return inner, nil
}

// buildAtOffsets returns an uncompressed batch in which the records, at least one, keep their offsets.
func buildAtOffsets(records []Record) (Batch, error) {
	first := records[0]
	b := make(Batch, HeaderSize)
	last, latest := int64(-1), int64(NoTimestamp)
	for _, r := range records {
		if r.Offset <= last || r.Offset-first.Offset >= math.MaxInt32 {
			return nil, errorf(kerr.CorruptMessage, "message has offset %d after offset %d", r.Offset, last)
		}
		b = appendRecord(b, r, r.Timestamp-first.Timestamp, int(r.Offset-first.Offset))
		last, latest = r.Offset, max(latest, r.Timestamp)
	}
	b.putHeader(len(b), len(records), first.Timestamp, latest)
	b.putInt32(lastOffsetDeltaAt, int32(last-first.Offset))
	b.Stamp(first.Offset, -1)
	b.putCRC()
	return b, nil
}
