package record

import "encoding/binary"

// Excerpt returns an uncompressed batch with b's header and its records from an offset on, as many as fit into limit bytes. It has all of
// them before the offset end. Afterwards no record is selected.
func (f *Filter) Excerpt(b Batch, from int64, limit int) (excerpt Batch, end int64, _ error) {
	f.SelectNone(b)
	p, err := f.open()
	if err != nil {
		return nil, 0, err
	}
	excerpt, end = append(excerpt, b[:HeaderSize]...), b.LastOffset()+1
	count := int32(0)
	for i := range b.Count() {
		offset, length, err := p.peek(i)
		if err != nil {
			return nil, 0, err
		}
		if offset += b.BaseOffset(); offset < from {
			continue
		} else if len(excerpt)+lengthSize+length > limit {
			end = offset
			break
		}
		if p.fill(length) != nil {
			return nil, 0, outsideBatch(i)
		}
		excerpt, count = append(binary.AppendVarint(excerpt, int64(length)), p.buf[:length]...), count+1
	}
	excerpt.sealExcerpt(count)
	return excerpt, end, nil
}

// sealExcerpt adjusts the header of another batch to the uncompressed records that follow it in b.
func (b Batch) sealExcerpt(count int32) {
	b.putAttributes(b.attributes() &^ codecBits)
	b.putInt32(lengthAt, int32(len(b)-lengthEnd))
	b.putInt32(countAt, count)
	b.putCRC()
}

// peek moves to the next record, and returns its offset delta and its length.
func (p *payload) peek(index int32) (delta int64, length int, err error) {
	if err := p.skip(); err != nil {
		return 0, 0, err
	}
	if length, _, err = p.length(index); err != nil {
		return 0, 0, err
	}
	size := min(length, maxPrefixSize)
	if p.fill(size) != nil {
		return 0, 0, outsideBatch(index)
	}
	_, at := varlong(p.buf[:size], attributesSize)
	offset, at := varint(p.buf[:size], at)
	if at == broken {
		return 0, 0, &InvalidRecord{Index: index, Detail: flawField}
	}
	p.toSkip = length
	return int64(offset), length, nil
}
