package record

import (
	"bytes"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Every produced byte of an uncompressed batch passes through the functions in this file. They read the records in
// place and allocate nothing.

// span is a range of timestamp deltas, or of timestamps.
type span struct{ min, max int64 }

// noSpan contains nothing.
var noSpan = span{math.MaxInt64, math.MinInt64}

func (s span) with(v int64) span { return span{min(s.min, v), max(s.max, v)} }

// timestamps returns the timestamps of records with these deltas. It refuses records whose timestamp exceeds 64 bits:
// readers would see it wrapped around, where no check of timestamps expects it. Kafka accepts them, but no client can
// build them.
func (b Batch) timestamps(deltas span) (span, error) {
	base := b.BaseTimestamp()
	if base < 0 && deltas.min < math.MinInt64-base || base > 0 && deltas.max > math.MaxInt64-base {
		return span{}, errorf(kerr.InvalidTimestamp,
			"timestamps of the record batch exceed 64 bits: its base timestamp is %d, and the deltas are %d to %d", base, deltas.min,
			deltas.max)
	}
	return span{base + deltas.min, base + deltas.max}, nil
}

// walk checks the fields and lengths of the records in p, and that p contains exactly count records. It returns the
// range of their timestamp deltas, and what is odd about them. flaw is empty, or describes what is wrong with the record at index.
func walk(p []byte, count int32) (deltas span, odd oddities, index int32, flaw string) {
	deltas = noSpan
	at := 0
	for i := range count {
		delta, _, end := plainRecord(p, at, i)
		if end == broken {
			length, body := varint(p, at)
			if body == broken || length < 0 || length > len(p)-body {
				return span{}, oddities{}, i, "its length is not within the batch"
			}
			end = body + length
			var f fields
			if f, flaw = checkRecord(p[body:end]); flaw != "" {
				return span{}, oddities{}, i, flaw
			}
			delta = f.timestampDelta
			odd = odd.with(f, i)
		}
		at, deltas = end, deltas.with(delta)
	}
	if at != len(p) {
		return span{}, oddities{}, count - 1, "there are bytes after the last record that the batch counts"
	}
	return deltas, odd, 0, ""
}

// oddities has the fields of Contents that only records outside the fast path can set.
type oddities struct{ misnumbered, conditional bool }

func (o oddities) with(f fields, index int32) oddities {
	return oddities{o.misnumbered || f.offsetDelta != int(index), o.conditional || f.conditional}
}

// plainRecord is the fast path for nearly all records: those without headers, with short numbers only, and with their
// index as the offset delta. For any other record, valid or not, end is broken, and checkRecord has to check it.
func plainRecord(p []byte, at int, index int32) (timestampDelta int64, keyless bool, end int) {
	length, at := readShort(p, at)
	end = at + int(length>>1)
	timestamp, at := readShort(p, at+attributesSize)
	offset, at := readShort(p, at)
	key, at := readShort(p, at)
	value, at := readShort(p, at+int(key>>1))
	headers, at := readShort(p, at+int(value>>1))
	if length|timestamp|offset|key|value > maxShort || headers != 0 || at != end || offset != uint(index)<<1 {
		return 0, false, broken
	}
	if length&1 != 0 || !plainLength(key) || !plainLength(value) {
		return 0, false, broken
	}
	return int64(timestamp>>1) ^ -int64(timestamp&1), key == 1, end
}

// plainLength reports whether u, a zigzag number, is a valid length or -1. In both cases, u>>1 is the size of the
// field's content.
func plainLength(u uint) bool { return u&1 == 0 || u == 1 }

// fields contains the fields of a record that matter for its batch.
type fields struct {
	timestampDelta int64
	offsetDelta    int
	keyless        bool
	conditional    bool
}

// The possible errors in a record's fields.
const (
	flawField   = "a field is not within the record"
	flawHeaders = "its headers are not within the record"
	flawLength  = "its fields do not fill its length"
	// flawHeaderCount names MaxHeaders.
	flawHeaderCount = "it has more than 1048576 headers"
)

// checkRecord checks one record without its length field, and describes what is wrong.
func checkRecord(p []byte) (f fields, flaw string) {
	timestampDelta, at := varlong(p, attributesSize)
	offsetDelta, at := varint(p, at)
	key := at
	at = skipBytes(p, at) // key
	at = skipBytes(p, at) // value
	headers, at := varint(p, at)
	if at == broken {
		return fields{}, flawField
	}
	if headers > MaxHeaders {
		return fields{}, flawHeaderCount
	}
	if headers != 0 {
		at, f.conditional = skipHeaders(p, at, headers)
	}
	if at == broken {
		return fields{}, flawHeaders
	}
	if at != len(p) {
		return fields{}, flawLength
	}
	keyLength, _ := varint(p, key)
	return fields{timestampDelta, offsetDelta, keyLength < 0, f.conditional}, ""
}

// skipBytes returns the position after a nullable field, which consists of its length (-1 for null) and its content.
// The position may be outside p, where every further read is broken.
func skipBytes(p []byte, at int) int {
	n, at := varint(p, at)
	if n < -1 {
		return broken
	}
	return at + max(n, 0)
}

// skipHeaders returns the position after count headers. Each consists of a key, which may not be null, and a nullable
// value. Like that of skipBytes, the position may be outside p.
func skipHeaders(p []byte, at, count int) (end int, conditional bool) {
	if count < 0 {
		return broken, false
	}
	for ; count > 0 && at != broken; count-- {
		n, key := varint(p, at)
		if n < 0 {
			return broken, false
		}
		at = skipBytes(p, key+n)
		conditional = conditional || at != broken && isCondition(p[key:key+n])
	}
	return at, conditional
}

// ConditionPrefix begins the names of the headers that make an append conditional. Their case does not matter.
const ConditionPrefix = "Troupe-If-"

func isCondition(name []byte) bool {
	const n = len(ConditionPrefix)
	return len(name) >= n && name[n-1] == '-' && bytes.EqualFold(name[:n], []byte(ConditionPrefix))
}
