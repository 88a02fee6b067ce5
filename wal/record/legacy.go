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
	if first.codec == None {
		b, rest, err = convertRun(first, rest)
	} else {
		b, err = c.unwrap(first)
	}
	if err != nil {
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

// convertRun converts an uncompressed message and those after it that can share its batch. It leaves an invalid one to the next call.
func convertRun(first message, p []byte) (b Batch, rest []byte, err error) {
	var run sparseBatch
	if !run.add(first.Record) {
		return nil, p, errorf(kerr.CorruptMessage, "message has the invalid offset %d", first.Offset)
	}
	for rest = p; isLegacy(rest) && len(p)-len(rest) < legacyRunBytes; {
		m, after, err := nextMessage(rest)
		if err != nil || m.codec != None || m.appendTime != first.appendTime || m.appendTime && m.Timestamp != first.Timestamp {
			break
		}
		if m.Offset <= run.last {
			return nil, p, errorf(kerr.CorruptMessage, "message has offset %d after offset %d", m.Offset, run.last)
		}
		if !run.add(m.Record) {
			break
		}
		rest = after
	}
	return run.finish(first.Offset), rest, nil
}

// unwrap returns an uncompressed batch with the records of a compressed message.
func (c *Converter) unwrap(wrapper message) (Batch, error) {
	inner, err := c.decompress(wrapper)
	if err != nil {
		return nil, err
	}
	invalid := func() error {
		return errorf(kerr.CorruptMessage, "the compressed message at offset %d has no valid sequence of messages", wrapper.Offset)
	}
	all := sparseBatch{b: make(Batch, 0, HeaderSize+len(inner))}
	for more := true; more; more = len(inner) > 0 {
		if !isLegacy(inner) {
			return nil, invalid()
		}
		// The error is not passed on: ErrIncomplete would tell the caller that more data may follow.
		m, rest, err := nextMessage(inner)
		if err != nil || m.codec != None || m.magic != wrapper.magic || !all.add(m.Record) {
			return nil, invalid()
		}
		inner = rest
	}
	base := all.first.Offset
	if wrapper.magic == 1 {
		if wrapper.Offset < all.last-base || wrapper.Offset == math.MaxInt64 {
			return nil, invalid()
		}
		base = wrapper.Offset - (all.last - base)
	}
	return all.finish(base), nil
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

// sparseBatch builds an uncompressed batch whose records keep the distances between their offsets.
type sparseBatch struct {
	b            Batch
	count        int
	first        Record
	last, latest int64 // offset and timestamp
}

// add appends a record, unless its offset can't follow the others in a batch.
func (s *sparseBatch) add(r Record) bool {
	if s.count == 0 {
		s.b, s.first, s.last, s.latest = append(s.b, make([]byte, HeaderSize)...), r, -1, NoTimestamp
	}
	if r.Offset <= s.last || r.Offset == math.MaxInt64 || r.Offset-s.first.Offset >= math.MaxInt32 {
		return false
	}
	s.b = appendRecord(s.b, r, r.Timestamp-s.first.Timestamp, int(r.Offset-s.first.Offset))
	s.count, s.last, s.latest = s.count+1, r.Offset, max(s.latest, r.Timestamp)
	return true
}

// finish returns the batch, which must have a record, with its first one at the offset base.
func (s *sparseBatch) finish(base int64) Batch {
	s.b.putHeader(len(s.b), s.count, s.first.Timestamp, s.latest)
	s.b.putInt32(lastOffsetDeltaAt, int32(s.last-s.first.Offset))
	s.b.Stamp(base, -1)
	s.b.putCRC()
	return s.b
}
