package record

import (
	"bytes"
	"encoding/binary"
	"io"
)

// Recompress returns a batch with the same records in another codec. level has the meaning of the codec's *.level
// config. Only the codec, the length and the CRC change in the header. A batch that already has the codec is returned
// unchanged, and so is any batch if c is Producer.
//
// Records from a compressed batch are checked like Validate does for uncompressed ones, with the same errors. Their
// offset deltas and the max timestamp are corrected.
func (b Batch) Recompress(c Compression, level int) (Batch, error) {
	return b.recompress(&Packer{}, c, level)
}

func (b Batch) recompress(k *Packer, c Compression, level int) (Batch, error) {
	if c == Producer || c == b.Compression() {
		return b, nil
	}
	return b.rebuild(k, c, level)
}

// Renumber returns a batch with the same records, in which each record's offset delta is its index.
func (k *Packer) Renumber(b Batch) (Batch, error) { return b.rebuild(k, b.Compression(), -1) }

func (b Batch) rebuild(k *Packer, c Compression, level int) (Batch, error) {
	out := bytes.NewBuffer(make([]byte, 0, len(b)))
	out.Write(b[:HeaderSize])
	maxTimestamp, err := b.repack(k, limitedBuffer{out, k.Limit}, c, level)
	if err != nil {
		return nil, err
	}
	rebuilt := Batch(out.Bytes())
	rebuilt.putAttributes(rebuilt.attributes()&^codecBits | uint16(c))
	rebuilt.putInt64(maxTimestampAt, maxTimestamp)
	rebuilt.putInt32(lengthAt, int32(len(rebuilt)-lengthEnd))
	rebuilt.putCRC()
	return rebuilt, nil
}

// limitedBuffer fails instead of growing beyond a limit, unless that is 0.
type limitedBuffer struct {
	buffer *bytes.Buffer
	limit  int
}

func (w limitedBuffer) Write(p []byte) (int, error) {
	if w.limit > 0 && w.buffer.Len()+len(p) > w.limit {
		return 0, ErrPackerLimit
	}
	return w.buffer.Write(p)
}

// repack writes the records to out in another codec, and returns their max timestamp.
func (b Batch) repack(k *Packer, out io.Writer, c Compression, level int) (maxTimestamp int64, err error) {
	if c == None {
		return b.copyRecords(out)
	}
	defer k.releaseOutput()
	w, err := k.startEncoder(c, level, out)
	if err != nil {
		return 0, err
	}
	if b.Compression() == None {
		maxTimestamp = b.MaxTimestamp()
		_, err = w.Write(b.payload())
	} else {
		maxTimestamp, err = b.copyRecords(w)
	}
	if err != nil {
		return 0, err
	}
	return maxTimestamp, w.Close()
}

// copyRecords decompresses and checks the records, writes them to w, and returns their max timestamp.
func (b Batch) copyRecords(w io.Writer) (maxTimestamp int64, err error) {
	p, err := b.open(false, nil)
	if err != nil {
		return 0, err
	}
	maxTimestamp = NoTimestamp
	for i := range b.Count() {
		f, _, err := p.check(i, w)
		if err != nil {
			return 0, err
		}
		maxTimestamp = max(maxTimestamp, b.timestamp(f.timestampDelta))
	}
	return maxTimestamp, p.end()
}

// writeNumbered writes a record with index as its offset delta. body is the record without its length field.
func writeNumbered(to io.Writer, body []byte, index int32) error {
	var head [lengthSize + maxPrefixSize]byte
	numbered, rest := numberRecord(head[:0], body, len(body), index)
	if _, err := to.Write(numbered); err != nil {
		return err
	}
	_, err := to.Write(rest)
	return err
}

// numberRecord appends the start of a record of length bytes to head, with index as its offset delta: the length field
// and everything up to the offset delta. start is the current start of the record, without the length field. rest is
// the part of start after the offset delta. numbered is nil if start doesn't include the offset delta.
func numberRecord(head, start []byte, length int, index int32) (numbered, rest []byte) {
	_, at := varlong(start, attributesSize)
	_, next := varint(start, at)
	if next == broken {
		return nil, nil
	}
	numbered = binary.AppendVarint(head, int64(length-(next-at)+varintSize(int64(index))))
	numbered = append(numbered, start[:at]...)
	return binary.AppendVarint(numbered, int64(index)), start[next:]
}
