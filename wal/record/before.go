package record

// Before returns the part of a batch before an offset that lies in it. It keeps the codec, as the records may be far larger
// without it. m may be nil.
func (b Batch) Before(offset int64, m Memory) (Batch, error) {
	f := Filter{Memory: m}
	defer f.Release()
	if err := f.Select(b, func(e Entry) bool { return e.Offset < offset }); err != nil {
		return nil, err
	}
	kept, err := f.AppendTo(nil, 0)
	if err != nil {
		return nil, err
	}
	part := Batch(kept)
	if f.Kept() == 0 {
		part.putInt64(maxTimestampAt, NoTimestamp)
	}
	part.putInt32(lastOffsetDeltaAt, int32(offset-1-b.BaseOffset()))
	part.putCRC()
	return part, nil
}
