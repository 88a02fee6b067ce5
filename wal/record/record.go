package record

import (
	"iter"
	"unsafe"
)

// The format of a record. Its numbers are zigzag varints (varint.go).
//
//	length             of everything after this field
//	attributes         one byte, unused
//	timestamp delta    to the batch's base timestamp, 64 bits
//	offset delta       to the batch's base offset
//	key length         -1: null
//	key
//	value length       -1: null
//	value
//	header count
//	  key length       of each header
//	  key
//	  value length     -1: null
//	  value
const attributesSize = 1

// MaxHeaders is the maximum number of headers of one record. A header can take two bytes, and far less if it is compressed,
// but 40 in a Record.
const MaxHeaders = 1 << 20

type Header struct {
	Key   string
	Value []byte // nil for null
}

// Record is one record of a batch.
type Record struct {
	Offset    int64
	Timestamp int64  // milliseconds
	Key       []byte // nil for null
	Value     []byte // nil for null
	Headers   []Header
}

// Records iterates over the records of a batch, and decompresses them if necessary. The slices alias the batch, or a
// buffer that is never written again. The iteration ends after an error.
// A record with more than MaxHeaders headers, which an earlier release may have stored, is an error.
func (b Batch) Records() iter.Seq2[Record, error] { return b.records(nil, nil, nil) }

// RecordsWithin is like Records, for batches of clients. It reserves the memory for the decoder and for one record at a time.
// A caller that keeps records has to count them itself.
func (b Batch) RecordsWithin(reserve Reserve) iter.Seq2[Record, error] {
	return b.records(nil, reserve, nil)
}

// RecordsWithHeader is like Records, but leaves out all headers with another key. These don't count towards MaxHeaders.
func (b Batch) RecordsWithHeader(key string) iter.Seq2[Record, error] {
	return b.records(&key, nil, nil)
}

// RecordsIf is like RecordsWithin, but decodes only those for which wanted is true. That gets each record's offset and uncompressed size.
func (b Batch) RecordsIf(reserve Reserve, wanted func(offset int64, size int) bool) iter.Seq2[Record, error] {
	return b.records(nil, reserve, wanted)
}

// records iterates over the records. If only is not nil, it is the key of the headers to return. wanted may be nil.
func (b Batch) records(only *string, reserve Reserve, wanted func(offset int64, size int) bool) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		p, err := b.open(true, reserve)
		if err != nil {
			yield(Record{}, err)
			return
		}
		for i := range b.Count() {
			body, size, err := p.next(i, MaxDecompressed)
			if err != nil {
				yield(Record{}, err)
				return
			}
			if wanted != nil {
				_, at := varlong(body, attributesSize)
				if delta, at := varint(body, at); at != broken && !wanted(b.BaseOffset()+int64(delta), size) {
					continue
				}
			}
			r, err := b.decode(p, body, i, only)
			if !yield(r, err) || err != nil {
				return
			}
		}
		if err := p.end(); err != nil {
			yield(Record{}, err)
		}
	}
}

// decode decodes the record that p has returned last.
func (b Batch) decode(p *payload, body []byte, index int32, only *string) (Record, error) {
	timestampDelta, at := varlong(body, attributesSize)
	offsetDelta, at := varint(body, at)
	r := Record{Timestamp: b.timestamp(timestampDelta), Offset: b.BaseOffset() + int64(offsetDelta)}
	r.Key, at = field(body, at)
	r.Value, at = field(body, at)
	count, at := varint(body, at)
	var flaw string
	switch {
	case count < 0 || count > (len(body)-at)/minHeaderSize || count == 0 && at != len(body):
		flaw = flawField
	case count == 0:
	case count > MaxHeaders && only == nil:
		flaw = flawHeaderCount
	default:
		memory := p.decoder + cap(p.window) + min(count, MaxHeaders)*headerMemory
		if !p.retain {
			memory += len(body) - at // the keys are copied
		}
		if err := p.reserve.call(memory); err != nil {
			return Record{}, err
		}
		r.Headers, flaw = p.headers(body[at:], count, only)
	}
	if flaw != "" {
		return Record{}, &InvalidRecord{Index: index, Detail: flaw}
	}
	return r, nil
}

// headers decodes the count headers that fill src, or describes what is wrong with them.
func (p *payload) headers(src []byte, count int, only *string) (all []Header, flaw string) {
	if only == nil {
		all = make([]Header, 0, count)
	}
	at := 0
	for range count {
		key, next := field(src, at)
		var value []byte
		switch value, at = field(src, next); {
		case key == nil:
			return nil, flawField
		case only != nil && string(key) != *only:
		case len(all) == MaxHeaders:
			return nil, flawHeaderCount
		case p.retain && len(key) > maxCopiedKey: // the window is never written again
			all = append(all, Header{unsafe.String(&key[0], len(key)), value})
		default:
			all = append(all, Header{string(key), value})
		}
	}
	if at != len(src) {
		return nil, flawField
	}
	return all, ""
}

const (
	// minHeaderSize is the size of a header with an empty key and an empty value.
	minHeaderSize = 2
	// maxCopiedKey is the length up to which the key of a decompressed header is copied. Longer ones could double a record's size.
	maxCopiedKey = 24
	// headerMemory is the size of a Header with a copied key.
	headerMemory = 40 + maxCopiedKey
)

// timestamp returns the timestamp of a record with that delta.
func (b Batch) timestamp(delta int64) int64 {
	if b.LogAppendTime() {
		return b.MaxTimestamp()
	}
	return b.BaseTimestamp() + delta
}

// field reads a nullable field, and returns the position after it. Null is nil, and an empty field isn't.
func field(p []byte, at int) ([]byte, int) {
	n, start := varint(p, at)
	switch {
	case start == broken || n < -1 || n > len(p)-start:
		return nil, broken
	case n == -1:
		return nil, start
	}
	return p[start : start+n : start+n], start + n
}
