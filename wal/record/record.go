package record

import (
	"iter"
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
func (b Batch) Records() iter.Seq2[Record, error] { return b.records(nil) }

// RecordsWithHeader is like Records, but leaves out all headers with another key. These don't count towards MaxHeaders.
func (b Batch) RecordsWithHeader(key string) iter.Seq2[Record, error] { return b.records(&key) }

// records iterates over the records. If only is not nil, it is the key of the headers to return.
func (b Batch) records(only *string) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		p, err := b.open(true)
		if err != nil {
			yield(Record{}, err)
			return
		}
		for i := range b.Count() {
			r, err := b.read(p, i, only)
			if !yield(r, err) || err != nil {
				return
			}
		}
		if err := p.end(); err != nil {
			yield(Record{}, err)
		}
	}
}

// read reads the next record of p.
func (b Batch) read(p *payload, index int32, only *string) (Record, error) {
	body, _, err := p.next(index, MaxDecompressed)
	if err != nil {
		return Record{}, err
	}
	r, flaw := b.decode(body, only)
	if flaw != "" {
		return Record{}, &InvalidRecord{Index: index, Detail: flaw}
	}
	return r, nil
}

// decode decodes a record without its length field, or describes what is wrong with it.
func (b Batch) decode(p []byte, only *string) (r Record, flaw string) {
	timestampDelta, at := varlong(p, attributesSize)
	offsetDelta, at := varint(p, at)
	r.Timestamp = b.timestamp(timestampDelta)
	r.Offset = b.BaseOffset() + int64(offsetDelta)
	r.Key, at = field(p, at)
	r.Value, at = field(p, at)
	count, at := varint(p, at)
	if count < 0 || count > (len(p)-at)/minHeaderSize {
		return Record{}, flawField
	}
	if count > 0 && only == nil {
		if count > MaxHeaders {
			return Record{}, flawHeaderCount
		}
		r.Headers = make([]Header, 0, count)
	}
	for range count {
		key, next := field(p, at)
		var value []byte
		switch value, at = field(p, next); {
		case key == nil:
			return Record{}, flawField
		case only != nil && string(key) != *only:
		case len(r.Headers) == MaxHeaders:
			return Record{}, flawHeaderCount
		default:
			r.Headers = append(r.Headers, Header{string(key), value})
		}
	}
	if at != len(p) {
		return Record{}, flawField
	}
	return r, ""
}

// minHeaderSize is the size of a header with an empty key and an empty value.
const minHeaderSize = 2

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
