package record

// BeginsWithKey reports whether the first record has a key. It is false for a compressed batch, and never decodes more than a few bytes.
func (b Batch) BeginsWithKey() bool {
	if len(b) <= HeaderSize || b.Compression() != None || b.Control() {
		return false
	}
	_, at := varint(b, HeaderSize) // length
	if at == broken {
		return false
	}
	_, at = varlong(b, at+1) // timestamp, after the attributes
	_, at = varint(b, at)    // offset
	length, at := varint(b, at)
	return at != broken && length >= 0
}
