package fetch

import (
	"bytes"
	"io"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// A lookup or a page wants a few records, and would read, verify and decompress a whole batch for them. Such a read gets an excerpt once
// its batch has an index (indexes.go).
//
// The log still says which batch has the offset, and whether the reader may see it. Only then is the index found, by that batch's header.
// So retention, compaction, truncation and transactions need not know of indexes: a batch that was rewritten has another header.

// minIndexedBytes is the size below which a batch is read about as quickly as an excerpt of it.
const minIndexedBytes = 16 << 10

// readExcerpt is w.Read for a request with Excerpt.
func (r *Reader) readExcerpt(view msg.View, w msg.Walk, q *Request, m *memory) (msg.ReadResult, error) {
	w.Unverified = true
	read, err := w.Read(view)
	if err == nil && len(read.Sections) > 0 {
		if s := read.Sections[0]; s.Size >= minIndexedBytes {
			stored, header := io.NewSectionReader(s.File, s.At, s.Size), make(record.Batch, record.HeaderSize)
			if _, err := stored.ReadAt(header, 0); err == nil && q.suitsExcerpt(&read, header) &&
				replaceBatches(&read, r.indexes.find(q.id(), header), stored, w.Offset, q.Excerpt) {
				return read, nil
			}
		}
		read.Release()
		w.Unverified = false
		read, err = w.Read(view)
	}
	if err == nil && read.Bytes >= minIndexedBytes {
		if b := record.Batch(read.Chunks[0]); q.suitsExcerpt(&read, b) {
			replaceBatches(&read, r.indexes.learn(q.id(), b, m.principal), bytes.NewReader(b), w.Offset, q.Excerpt)
		}
	}
	return read, err
}

// suitsExcerpt reports whether a result is one batch, of which the request wants only a part. An aborted one is skipped as a whole.
func (q *Request) suitsExcerpt(read *msg.ReadResult, header record.Batch) bool {
	aborted := msg.NewAbortedFilter(read.Aborted)
	return header.Size() == read.Bytes && int(header.Count()) > q.Excerpt && !aborted.Skip(header)
}

// replaceBatches replaces a result's batch with an excerpt, if there is one. index may be nil.
func replaceBatches(read *msg.ReadResult, index *record.Index, stored io.ReaderAt, from int64, records int) bool {
	if index == nil {
		return false
	}
	excerpt := index.Excerpt(stored, from, records)
	if excerpt == nil {
		return false
	}
	read.Release()
	read.Sections, read.Chunks, read.Bytes, read.Release = nil, [][]byte{excerpt}, len(excerpt), func() {}
	return true
}
