package msg

import (
	"bytes"
	"io"

	"github.com/troupe/troupe/wal/record"
)

// End returns the offset after the last record that was read, according to the headers of the last piece's batches. If
// nothing was read, it returns from.
func (r *ReadResult) End(from int64) int64 {
	var in io.ReaderAt
	var at, end int64
	if n := len(r.Chunks); n > 0 {
		chunk := r.Chunks[n-1]
		in, end = bytes.NewReader(chunk), int64(len(chunk))
	} else if n := len(r.Sections); n > 0 {
		s := r.Sections[n-1]
		in, at, end = s.File, s.At, s.At+s.Size
	}
	head := make(record.Batch, record.HeaderSize)
	for at < end {
		if _, err := in.ReadAt(head, at); err != nil {
			break // sending the records will report the error
		}
		from = head.LastOffset() + 1
		at += int64(max(head.Size(), record.HeaderSize))
	}
	return from
}

// Records returns how many records the batches have. It reads no file.
func (r *ReadResult) Records() (n int) {
	for i := range r.Sections {
		n += int(r.Sections[i].Records)
	}
	for _, chunk := range r.Chunks {
		for at := 0; at+record.HeaderSize <= len(chunk); {
			b := record.Batch(chunk[at:])
			n += int(b.Count())
			at += max(b.Size(), record.HeaderSize)
		}
	}
	return n
}
