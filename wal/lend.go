//lint:file-ignore U1000 the mirrors have every field, used or not

package wal

import (
	"errors"
	"os"
	"reflect"
	"unsafe"

	twal "github.com/tidwall/wal"
)

// tidwall/wal keeps a copy of its whole tail segment in memory, for reads that this package never makes. The buffer for
// it, segments[last].ebuf, grows by a factor of 1.25 with new allocations. It is also the buffer in which writes are
// prepared. So tidwall/wal is lent a buffer for the duration of each write, and has none in between. The heap then
// holds only the data that is being written, and not the tails.
//
// The fields are private, so they are accessed by their offsets. When the program starts, the mirror
// types below are compared field by field with the library's. If they differ, no store opens.

// tidwallSegment mirrors tidwall/wal's segment.
type tidwallSegment struct {
	path  string
	index uint64
	ebuf  []byte
	epos  []tidwallPosition
}

type tidwallPosition struct{ pos, end int }

// tidwallBatch mirrors tidwall/wal's Batch.
type tidwallBatch struct {
	entries []tidwallEntry
	datas   []byte
}

type tidwallEntry struct {
	index uint64
	size  int
}

// tidwallOffsets are those of a log's fields.
type tidwallOffsets struct{ segments, file, options, lastIndex uintptr }

var fieldOffsets, errTidwallLayout = findFields(reflect.TypeFor[twal.Log](), reflect.TypeFor[twal.Batch]())

func findFields(log, batch reflect.Type) (tidwallOffsets, error) {
	same := sameLayout(batch, reflect.TypeFor[tidwallBatch]())
	find := func(name string, mirror any) uintptr {
		f, found := log.FieldByName(name)
		same = same && found && sameLayout(f.Type, reflect.TypeOf(mirror))
		return f.Offset
	}
	all := tidwallOffsets{find("segments", []*tidwallSegment{}), find("sfile", new(os.File)), find("opts", twal.Options{}),
		find("lastIndex", uint64(0))}
	if !same {
		return all, errors.New("this version of tidwall/wal has other private fields than Troupe needs: build with the version in " +
			"Troupe's go.mod")
	}
	return all, nil
}

func fieldAt[T any](l *twal.Log, offset uintptr) *T {
	return (*T)(unsafe.Add(unsafe.Pointer(l), offset))
}

// fileOf returns the descriptor of a log's tail. The tail's handle shares it, and closes it after the last sync. The log's own Close is
// never called: it syncs the file first, so a starting node would have to wait for a sync of each partition.
func fileOf(l *twal.Log) *os.File { return *fieldAt[*os.File](l, fieldOffsets.file) }

// sameLayout reports whether two types have the same fields at the same offsets.
func sameLayout(a, b reflect.Type) bool {
	if a == b || a.Kind() != b.Kind() || a.Size() != b.Size() {
		return a == b
	}
	switch a.Kind() {
	case reflect.Struct:
		if a.NumField() != b.NumField() {
			return false
		}
		for i := range a.NumField() {
			fa, fb := a.Field(i), b.Field(i)
			if fa.Name != fb.Name || fa.Offset != fb.Offset || !sameLayout(fa.Type, fb.Type) {
				return false
			}
		}
		return true
	case reflect.Slice, reflect.Pointer:
		return sameLayout(a.Elem(), b.Elem())
	default:
		return false
	}
}

// lastSegment returns tidwall/wal's tail segment.
func lastSegment(l *twal.Log) *tidwallSegment {
	list := *fieldAt[[]*tidwallSegment](l, fieldOffsets.segments)
	return list[len(list)-1]
}

// loan holds the buffers that are lent for a write.
type loan struct {
	batch    twal.Batch
	borrowed bool   // the batch uses a frame as its buffer
	datas    []byte // the batch's own buffer in the meantime
	ebuf     []byte
	epos     []tidwallPosition
}

// fill puts frames into the batch. A single frame is used directly, without a copy.
func (b *loan) fill(first uint64, frames []Frame) {
	if len(frames) != 1 {
		for i, f := range frames {
			b.batch.Write(first+uint64(i), f)
		}
		return
	}
	m := (*tidwallBatch)(unsafe.Pointer(&b.batch))
	b.datas, b.borrowed = m.datas, true
	m.entries = append(m.entries[:0], tidwallEntry{first, len(frames[0])})
	m.datas = frames[0]
}

// lend gives the log's tail segment an empty buffer.
func (b *loan) lend(l *twal.Log) {
	s := lastSegment(l)
	s.ebuf, s.epos = b.ebuf[:0], b.epos[:0]
}

// reclaim removes the buffer from the log's tail segment, and the caller's frame from the batch.
func (b *loan) reclaim(l *twal.Log) {
	s := lastSegment(l)
	b.ebuf, b.epos = s.ebuf[:0], s.epos[:0]
	s.ebuf, s.epos = nil, nil
	if b.borrowed {
		(*tidwallBatch)(unsafe.Pointer(&b.batch)).datas = b.datas
		b.datas, b.borrowed = nil, false
	}
	b.batch.Clear()
}

// size returns the memory that the loan holds.
func (b *loan) size() int64 {
	return int64(cap(b.ebuf) + cap((*tidwallBatch)(unsafe.Pointer(&b.batch)).datas))
}
