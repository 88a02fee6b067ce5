package record

// prefix contains the fields at the start of a record.
type prefix struct {
	offset    int64
	timestamp int64 // milliseconds
	hasKey    bool
}

// maxPrefixSize is the maximum size of attributes, timestamp delta, offset delta and key length.
const maxPrefixSize = attributesSize + 10 + 5 + 5

// visitPrefixes calls visit with the prefix of each record, in order, until it returns false. Keys, values and headers
// are skipped, so a compressed batch needs no more memory than its decoder.
func (b Batch) visitPrefixes(visit func(index int32, p prefix) (more bool)) error {
	p, err := b.open(false, nil)
	if err != nil {
		return err
	}
	for i := range b.Count() {
		body, _, err := p.next(i, maxPrefixSize)
		if err != nil {
			return err
		}
		timestampDelta, at := varlong(body, attributesSize)
		offsetDelta, at := varint(body, at)
		keyLength, at := varint(body, at)
		if at == broken || keyLength < -1 {
			return &InvalidRecord{Index: i, Detail: "a field is not within the record"}
		}
		if !visit(i, prefix{b.BaseOffset() + int64(offsetDelta), b.timestamp(timestampDelta), keyLength >= 0}) {
			return nil
		}
	}
	return p.end()
}

// VisitTimestamps calls visit with the offset and the timestamp of each record, in order, until it returns false. Unlike Records,
// it needs no memory for keys, values and headers.
func (b Batch) VisitTimestamps(visit func(offset, timestamp int64) (more bool)) error {
	return b.visitPrefixes(func(_ int32, p prefix) bool { return visit(p.offset, p.timestamp) })
}

// maxKeyless limits the result of KeylessRecords, because a small compressed batch may contain very many records.
const maxKeyless = 10_000

// KeylessRecords returns the indexes of the records without a key, which compacted topics refuse. It returns at most
// the first ten thousand.
func (b Batch) KeylessRecords() ([]int32, error) {
	var keyless []int32
	err := b.visitPrefixes(func(index int32, p prefix) bool {
		if !p.hasKey {
			keyless = append(keyless, index)
		}
		return len(keyless) < maxKeyless
	})
	if err != nil {
		return nil, err
	}
	return keyless, nil
}

// FirstAtOrAfter returns the first record whose timestamp is at least ts, in milliseconds. ok is false if there is
// none. Records with offsets below from, such as those before the log start, are ignored.
func (b Batch) FirstAtOrAfter(ts, from int64) (offset, timestamp int64, ok bool, err error) {
	err = b.visitPrefixes(func(_ int32, p prefix) bool {
		if p.timestamp >= ts && p.offset >= from {
			offset, timestamp, ok = p.offset, p.timestamp, true
		}
		return !ok
	})
	return offset, timestamp, ok, err
}
