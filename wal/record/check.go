package record

import (
	"encoding/binary"
	"io"
)

// Checker checks what Validate can't: the records in compressed batches. It keeps its decoders and buffers for the next
// batch, because creating them costs more than decompressing a small one. The zero value is ready to use. A Checker is
// not safe for concurrent use; to check many batches, keep a few Checkers.
type Checker struct {
	decoders decoders
	whole    wholeZstd
	unpacked []byte // buffer for whole
	window   []byte
}

// maxKeptMemory is the maximum memory of a decoder that is kept for the next batch.
const maxKeptMemory = 8 << 20

// Contents summarizes the records of a batch.
type Contents struct {
	// MinTimestamp and MaxTimestamp are the least and greatest timestamp in the records, in milliseconds, regardless of
	// LogAppendTime.
	MinTimestamp, MaxTimestamp int64
	// Keyless is set if a record has no key.
	Keyless bool
	// Misnumbered is set if the offset delta of a record differs from its index. Renumber corrects that.
	Misnumbered bool
	// Conditional is set if a record has a header with the ConditionPrefix.
	Conditional bool
	// Size is the uncompressed size of the records.
	Size int
}

// Check decompresses b and checks its records like Validate does for uncompressed ones, with the same errors. It
// processes at most MaxDecompressed bytes, and keeps only a window of them in memory, regardless of the size of a
// record. reserve may be nil.
func (k *Checker) Check(b Batch, reserve Reserve) (Contents, error) {
	codec, src := b.Compression(), b.payload()
	if codec == None {
		return b.contents(&payload{buf: src})
	}
	if codec == Zstd {
		if k.unpacked == nil {
			k.unpacked = make([]byte, 0, unreservedMemory)
		}
		if whole, ok := k.whole.unpack(src, k.unpacked); ok {
			return b.contents(&payload{buf: whole})
		}
	}
	memory := decoderMemory(codec, src)
	if err := reserve.call(memory); err != nil {
		return Contents{}, err
	}
	if memory > maxKeptMemory {
		defer func() { k.decoders = decoders{} }()
	}
	from, err := k.decoders.startDecoder(codec, src)
	if err != nil {
		return Contents{}, err
	}
	if k.window == nil {
		// Never has to grow: a record that takes more than half of it isn't kept in memory.
		k.window = make([]byte, 0, 2*maxWindow)
	}
	return b.contents(&payload{window: k.window[:0], from: from, budget: MaxDecompressed})
}

// contents reads all records of b, whose payload is p.
func (b Batch) contents(p *payload) (Contents, error) {
	var found Contents
	deltas := noSpan
	for i := range b.Count() {
		delta, keyless, size := plainRecord(p.buf, 0, i)
		if size != broken {
			p.buf = p.buf[size:]
		} else {
			f, length, err := p.check(i, nil)
			if err != nil {
				return Contents{}, err
			}
			delta, keyless, size = f.timestampDelta, f.keyless, length
			found.Misnumbered = found.Misnumbered || f.offsetDelta != int(i)
			found.Conditional = found.Conditional || f.conditional
		}
		deltas = deltas.with(delta)
		found.Keyless = found.Keyless || keyless
		found.Size += size
	}
	timestamps, err := b.timestamps(deltas)
	if err != nil {
		return Contents{}, err
	}
	found.MinTimestamp, found.MaxTimestamp = timestamps.min, timestamps.max
	return found, p.end()
}

// check checks the next record, and returns its size including the length field. If to is set, it also writes the
// record there, with its index as the offset delta.
func (p *payload) check(index int32, to io.Writer) (f fields, size int, err error) {
	length, at, err := p.length(index)
	if err != nil {
		return fields{}, 0, err
	}
	var flaw string
	if length > maxWindow {
		f, flaw, err = p.checkLarge(length, index, to)
	} else if err = p.fill(length); err == nil {
		if f, flaw = checkRecord(p.buf[:length]); flaw == "" && to != nil {
			err = writeNumbered(to, p.buf[:length], index)
		}
		p.buf = p.buf[length:]
	}
	switch {
	case err == io.EOF:
		return fields{}, 0, outsideBatch(index)
	case err != nil:
		return fields{}, 0, err
	case flaw != "":
		return fields{}, 0, &InvalidRecord{Index: index, Detail: flaw}
	}
	return f, at + length, nil
}

// checkLarge does the same as checkRecord and writeNumbered for a record of length bytes, without keeping it in memory.
func (p *payload) checkLarge(length int, index int32, to io.Writer) (f fields, flaw string, err error) {
	r := largeRecord{payload: p, left: length}
	if to != nil {
		if err := p.fill(maxPrefixSize); err != nil {
			return fields{}, "", err
		}
		numbered, rest := numberRecord(nil, p.buf[:maxPrefixSize], length, index)
		if numbered == nil {
			return fields{}, flawField, nil
		}
		if _, err := to.Write(numbered); err != nil {
			return fields{}, "", err
		}
		r.to, r.written = to, maxPrefixSize-len(rest)
	}
	r.skip(attributesSize)
	f.timestampDelta = r.number(varlong)
	f.offsetDelta = r.integer()
	key := r.integer()
	r.skipField(key)
	r.skipField(r.integer())
	headers := r.integer()
	if r.flawed {
		return fields{}, flawField, r.err
	}
	if headers < 0 {
		return fields{}, flawHeaders, nil
	}
	if headers > MaxHeaders {
		return fields{}, flawHeaderCount, nil
	}
	f.conditional = r.skipHeaders(headers)
	switch {
	case r.flawed:
		return fields{}, flawHeaders, r.err
	case r.left > 0:
		return fields{}, flawLength, nil
	}
	f.keyless = key < 0
	return f, "", nil
}

// largeRecord is a record that is read field by field.
type largeRecord struct {
	*payload
	left    int       // remaining bytes of the record
	to      io.Writer // receives everything that is read; may be nil
	written int       // number of the next bytes that are already written to to
	flawed  bool      // a field exceeds the record, or err is set; nothing more is read
	err     error     // from the decoder or the writer, or io.EOF
}

// skipHeaders skips those headers that are whole in the window in one step, since a batch can have a hundred million. The
// header after them is read field by field, which fills the window or finds the flaw.
func (r *largeRecord) skipHeaders(count int) (conditional bool) {
	for count > 0 && !r.flawed {
		whole, size, found := wholeHeaders(r.buf[:min(len(r.buf), r.left)], count-1)
		r.skip(size)
		name := r.integer()
		r.flawed = r.flawed || name < 0
		conditional = conditional || found || r.isAtCondition(name)
		r.skipField(name)
		r.skipField(r.integer())
		count -= whole + 1
	}
	return conditional
}

// isAtCondition reports whether the header name of that length, which comes next, is that of a condition.
func (r *largeRecord) isAtCondition(length int) bool {
	const n = len(ConditionPrefix)
	if r.flawed || length < n || length > r.left {
		return false
	}
	r.err = r.fill(n)
	r.flawed = r.err != nil
	return !r.flawed && isCondition(r.buf[:n])
}

// wholeHeaders counts at most limit valid headers at the start of p, and returns their size.
func wholeHeaders(p []byte, limit int) (count, size int, conditional bool) {
	for ; count < limit; count++ {
		name, nameAt := varint(p, size)
		if nameAt == broken || name < 0 || name > len(p)-nameAt {
			break
		}
		value, at := varint(p, nameAt+name)
		if at == broken || value < -1 || value > len(p)-at {
			break
		}
		size, conditional = at+max(value, 0), conditional || isCondition(p[nameAt:nameAt+name])
	}
	return count, size, conditional
}

func (r *largeRecord) integer() int {
	return int(r.number(func(p []byte, at int) (int64, int) {
		v, next := varint(p, at)
		return int64(v), next
	}))
}

// number reads a varint.
func (r *largeRecord) number(read func(p []byte, at int) (int64, int)) int64 {
	if r.flawed {
		return 0
	}
	n := min(r.left, binary.MaxVarintLen64)
	if r.err = r.fill(n); r.err != nil {
		r.flawed = true
		return 0
	}
	v, next := read(r.buf[:n], 0)
	if next == broken {
		r.flawed = true
		return 0
	}
	r.skip(next)
	return v
}

// skipField skips a field of n bytes, where -1 means null.
func (r *largeRecord) skipField(n int) {
	if n < -1 {
		r.flawed = true
	}
	r.skip(max(n, 0))
}

func (r *largeRecord) skip(n int) {
	if r.flawed = r.flawed || n > r.left; r.flawed {
		return
	}
	for r.left -= n; n > 0; {
		if r.err = r.fill(1); r.err != nil {
			r.flawed = true
			return
		}
		step := min(n, len(r.buf))
		known := min(step, r.written)
		if r.written -= known; r.to != nil && known < step {
			if _, r.err = r.to.Write(r.buf[known:step]); r.err != nil {
				r.flawed = true
				return
			}
		}
		r.buf, n = r.buf[step:], n-step
	}
}
