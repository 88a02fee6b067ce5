package record

import (
	"bytes"
	"io"
)

// Filter removes records from batches, as compaction does. It keeps its decoders, encoder and buffers for the next
// batch. The zero value is ready to use. A Filter is not safe for concurrent use.
//
//	err := f.Select(b, keep)
//	if f.Kept() < int(b.Count()) {
//		out, err = f.AppendTo(out, 0)
//	}
type Filter struct {
	// Memory, if set, pays for what a batch expands to. Then call Release after the last one.
	Memory Memory
	used   filterMemory

	decoders decoders
	zstd     wholeZstd
	packer   Packer
	buffer   []byte // for decompressed records
	staged   []byte // for records that are written

	batch      Batch
	whole      []byte // all records, uncompressed, or nil if they are too large for buffer
	kept       []bool
	keptCount  int
	tombstones bool
}

// Entry is what compaction has to know about a record.
type Entry struct {
	Offset    int64
	Key       []byte // nil for null; valid until the next entry
	Tombstone bool   // the value is null
}

// The minimum and maximum size of the buffer for decompressed records. Batches with more than that are decompressed
// again to be rewritten.
const (
	minFilterBuffer = 256 << 10
	maxFilterBuffer = 8 << 20
)

// Select calls keep for each record of b. The Filter refers to b until the next call.
func (f *Filter) Select(b Batch, keep func(Entry) bool) error {
	f.SelectNone(b)
	// append doubles kept, at most. A count that the batch has no room for is found out below.
	if err := f.use(&f.used.selection, 2*min(int(b.Count()), b.MaxUncompressedSize())); err != nil {
		return err
	}
	p, err := f.open()
	if err != nil {
		return err
	}
	for i := range b.Count() {
		e, err := p.entry(i)
		if err != nil {
			return err
		}
		e.Offset += b.BaseOffset()
		stays := keep(e)
		f.kept = append(f.kept, stays)
		if stays {
			f.keptCount++
			f.tombstones = f.tombstones || e.Tombstone
		}
	}
	return p.end()
}

// MayContain reports whether text may occur in the records of b, which it decompresses. It is true for all batches whose records
// exceed the Filter's buffer. Afterwards no record is selected.
func (f *Filter) MayContain(b Batch, text []byte) (bool, error) {
	f.SelectNone(b)
	if b.Count() == 0 {
		return false, nil
	}
	if _, err := f.open(); err != nil {
		return false, err
	}
	return f.whole == nil || bytes.Contains(f.whole, text), nil
}

// SelectNone selects no record of b. It doesn't read them.
func (f *Filter) SelectNone(b Batch) {
	f.Release()
	f.batch, f.kept, f.keptCount, f.tombstones = b, f.kept[:0], 0, false
}

// Kept returns the number of records for which keep was true.
func (f *Filter) Kept() int { return f.keptCount }

// KeptTombstones reports whether keep was true for a tombstone.
func (f *Filter) KeptTombstones() bool { return f.tombstones }

// open returns the records of the current batch.
func (f *Filter) open() (*payload, error) {
	codec, src := f.batch.Compression(), f.batch.payload()
	if codec == None {
		f.whole = src
	}
	if f.whole != nil {
		return &payload{buf: f.whole}, nil
	}
	if f.buffer == nil {
		f.buffer = make([]byte, 0, minFilterBuffer)
	}
	if codec == Zstd {
		if whole, ok := f.zstd.unpack(src, f.buffer); ok {
			f.whole = whole
			return &payload{buf: whole}, nil
		}
	}
	f.used.records = max(f.used.records, cap(f.buffer))
	if err := f.use(&f.used.decoder, decoderMemory(codec, src)); err != nil {
		return nil, err
	}
	from, err := f.decoders.startDecoder(codec, src)
	if err != nil {
		return nil, err
	}
	return f.fillBuffer(from)
}

// fillBuffer decompresses into the buffer. If there is more than the buffer can hold, the payload continues from there.
func (f *Filter) fillBuffer(from *unpacker) (*payload, error) {
	b := f.buffer[:0]
	for {
		if len(b) == cap(b) {
			if cap(b) >= maxFilterBuffer {
				f.buffer = b
				return &payload{buf: b, window: b, from: from, budget: MaxDecompressed - len(b), reserve: f.useForRecords}, nil
			}
			if err := f.use(&f.used.records, 3*cap(b)); err != nil {
				return nil, err
			}
			b = append(make([]byte, 0, 2*cap(b)), b...)
		}
		n, err := from.Read(b[len(b):cap(b)])
		b = b[:len(b)+n]
		if err == io.EOF {
			f.buffer, f.whole = b, b
			return &payload{buf: b}, nil
		}
		if err != nil {
			return nil, unpackError(from.codec, err)
		}
	}
}

// entry reads the next record up to its key, and skips its value and headers.
func (p *payload) entry(index int32) (e Entry, err error) {
	if err := p.skip(); err != nil {
		return e, err
	}
	length, _, err := p.length(index)
	if err != nil {
		return e, err
	}
	if err = p.fill(min(length, maxPrefixSize)); err == nil {
		_, at := varlong(p.buf[:min(length, maxPrefixSize)], attributesSize)
		offset, at := varint(p.buf, at)
		size, at := varint(p.buf, at)
		if at == broken || size < -1 || at+max(size, 0) >= length {
			return e, &InvalidRecord{Index: index, Detail: flawField}
		}
		end := at + max(size, 0)
		if err = p.fill(min(end+lengthSize, length)); err == nil {
			e.Offset = int64(offset)
			if size >= 0 {
				e.Key = p.buf[at:end:end]
			}
			value, next := varint(p.buf[:min(end+lengthSize, length)], end)
			if next == broken || value < -1 {
				return e, &InvalidRecord{Index: index, Detail: flawField}
			}
			e.Tombstone = value < 0
			p.buf, p.toSkip = p.buf[end:], length-end
			return e, nil
		}
	}
	if err == io.EOF {
		err = outsideBatch(index)
	}
	return e, err
}
