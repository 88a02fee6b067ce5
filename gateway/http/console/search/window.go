package search

import (
	"context"
	"slices"

	"github.com/troupe/troupe/gateway/http/guard"
	"github.com/troupe/troupe/gateway/schema/schemaid"
	"github.com/troupe/troupe/wal/record"
)

// Hit is a record that was found. Its key, value and headers may be cut, the sizes are those of the whole.
type Hit struct {
	Partition int32
	record.Record
	// Size is that of the key, the value and the headers together, in bytes.
	Size, KeySize, ValueSize int
	// MoreHeaders is the number of headers that were left out.
	MoreHeaders int

	// deferred means that the record was too large to keep, and is read again when it is passed on. It has only its offset and time.
	deferred bool
	// leftOut is what its window has left out before it.
	leftOut LeftOut
}

const (
	// heldBytes limits the records that all partitions of a search have found and not passed on yet, beside the last one of each, in
	// bytes. Each has an equal share, between minHeld and maxHeld.
	heldBytes = 32 << 20
	minHeld   = 64 << 10
	maxHeld   = 2 << 20
	// scarceHeld is the share of a partition while the client has no memory left. It is not reserved.
	scarceHeld = 1 << 10
	// hitBytes and headerBytes are the memory for a Hit and for each of its headers, without their contents.
	hitBytes    = 200
	headerBytes = 50
	// MaxWithSchema is the size up to which a key or value with a schema is kept whole, since its beginning can't be decoded.
	MaxWithSchema = 64 << 10
	// maxShownHeaders is the limit of the headers of a record that is cut.
	maxShownHeaders = 1000
	// maxShownHeaderBytes is the size of such headers after which no further one is kept.
	maxShownHeaderBytes = 1 << 20
	// clockSkew is how many milliseconds the clocks of producers may differ while their records count as in the order of time.
	clockSkew = 60_000
)

// window keeps the records in a range of offsets that a filter selects.
type window struct {
	filter    *Filter
	partition int32
	// from and to are the range. Records before and after it are ignored.
	from, to int64
	// notBefore and until limit the times of the records, if they are set.
	notBefore, until *int64
	// limit is how many records are kept: the last ones with newest, else the first ones.
	limit  int
	newest bool
	// keep is how many bytes of a key or value are kept, 0 for all.
	keep int

	// kept has the records that were found. They share no memory with their batches.
	kept []Hit
	// held is what the records take, and room its limit.
	held, room int
	// first and last are the outermost offsets that were seen, and at the time of the record that the search reached.
	first, last int64
	at          int64
	seen, bytes int
	// latest is the highest time that was seen. shuffled is set if a record that followed was more than clockSkew earlier.
	latest   int64
	shuffled bool
	// full is set if the search has to go on at the last record that was kept, as there was no room for others.
	full bool
	// leftOut has the records that the filter could not judge, and deleted the offsets that were gone.
	leftOut LeftOut
	deleted int64
	// err is why the filter could not look at a record.
	err error
}

// add looks at a record, and returns false if the window needs no more.
func (w *window) add(ctx context.Context, r *record.Record) bool {
	if r.Offset < w.from || w.seen > 0 && r.Offset <= w.last { // a fetch that is repeated begins with the same records
		return true
	}
	if r.Offset >= w.to {
		return false
	}
	if w.seen++; w.seen == 1 {
		w.first = r.Offset
	}
	w.last = r.Offset
	if !w.newest || w.seen == 1 {
		w.at = r.Timestamp
	}
	w.bytes += len(r.Key) + len(r.Value) + 8
	w.latest = max(w.latest, r.Timestamp)
	w.shuffled = w.shuffled || r.Timestamp < w.latest-clockSkew
	if w.notBefore != nil && r.Timestamp < *w.notBefore || w.until != nil && r.Timestamp >= *w.until {
		return true
	}
	var v verdict
	if v, w.err = w.filter.judge(ctx, r); v != selected || w.err != nil {
		w.leftOut.count(v)
		return w.err == nil
	}
	if Held(r, w.keep) > w.room {
		place := record.Record{Offset: r.Offset, Timestamp: r.Timestamp}
		w.kept = append(w.kept, Hit{Partition: w.partition, Record: place, deferred: true})
	} else {
		hit := NewHit(w.partition, r, w.keep)
		hit.Record = guard.Detach(hit.Record)
		w.kept = append(w.kept, hit)
	}
	w.kept[len(w.kept)-1].leftOut = w.leftOut
	w.held += Held(&w.kept[len(w.kept)-1].Record, 0)
	if !w.newest {
		w.full = len(w.kept) == w.limit || w.held > w.room
		return !w.full
	}
	for len(w.kept) > w.limit || w.held > w.room && len(w.kept) > 1 {
		w.held -= Held(&w.kept[0].Record, 0)
		w.kept[0] = Hit{}
		w.kept = w.kept[1:]
		w.full = true
	}
	return true
}

// Held returns the memory that a record takes with at most keep bytes of each part, or all for 0.
func Held(r *record.Record, keep int) int {
	size := hitBytes + len(kept(schemaid.Key(r), keep)) + len(kept(schemaid.Value(r), keep))
	for _, h := range shownHeaders(r, keep) {
		size += headerBytes + cut(len(h.Key), keep) + cut(len(h.Value), keep)
	}
	return size
}

// shownHeaders returns the headers that are kept.
func shownHeaders(r *record.Record, keep int) []record.Header {
	if keep == 0 {
		return r.Headers
	}
	size := 0
	for i, h := range r.Headers {
		if i == maxShownHeaders || size >= maxShownHeaderBytes {
			return append(r.Headers[:i:i], schemaHeaders(r.Headers[i:])...)
		}
		size += cut(len(h.Key), keep) + cut(len(h.Value), keep)
	}
	return r.Headers
}

// schemaHeaders returns the headers that decide how the key and the value are decoded: the last one of each name.
func schemaHeaders(all []record.Header) (found []record.Header) {
	for _, h := range slices.Backward(all) {
		if (h.Key == schemaid.KeyHeader || h.Key == schemaid.ValueHeader) && (len(found) == 0 || len(found) == 1 && found[0].Key != h.Key) {
			found = slices.Insert(found, 0, h)
		}
	}
	return found
}

// hits returns what was kept in the order of the search, and what was left out up to where the search continues.
func (w *window) hits() ([]Hit, LeftOut) {
	if !w.newest {
		return w.kept, w.leftOut
	}
	slices.Reverse(w.kept)
	for i := range w.kept {
		w.kept[i].leftOut = w.leftOut.minus(w.kept[i].leftOut)
	}
	if w.full {
		return w.kept, w.kept[len(w.kept)-1].leftOut
	}
	return w.kept, w.leftOut
}

// NewHit returns a record with at most keep bytes of each part, or all for 0. It shares memory with the record.
func NewHit(partition int32, r *record.Record, keep int) Hit {
	h := Hit{Partition: partition, Record: *r, KeySize: len(r.Key), ValueSize: len(r.Value), Size: len(r.Key) + len(r.Value)}
	for _, f := range r.Headers {
		h.Size += len(f.Key) + len(f.Value)
	}
	if keep > 0 {
		h.Key, h.Value, h.Headers = kept(schemaid.Key(r), keep), kept(schemaid.Value(r), keep), slices.Clone(shownHeaders(r, keep))
		for i, f := range h.Headers {
			h.Headers[i] = record.Header{Key: f.Key[:cut(len(f.Key), keep)], Value: f.Value[:cut(len(f.Value), keep)]}
		}
		h.MoreHeaders = len(r.Headers) - len(h.Headers)
	}
	return h
}

// kept returns what is kept of a key or value.
func kept(p schemaid.Part, keep int) []byte {
	if _, _, named := p.Schema(); named && len(p.Data) <= MaxWithSchema {
		return p.Data
	}
	return p.Data[:cut(len(p.Data), keep)]
}

func cut(size, keep int) int {
	if keep > 0 {
		return min(size, keep)
	}
	return size
}
