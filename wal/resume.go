package wal

import (
	"io"
	"os"
	"reflect"
	"unsafe"

	twal "github.com/tidwall/wal"
)

// tidwall/wal's Open lists the directory and reads the whole tail, only to count its entries. With more active logs than descriptors, a
// tail is opened again for almost every write. So where the count is known, the fields that a write needs are set directly, as in lend.go.

// These are the offsets of a log's options and last index.
var (
	optionsOffset, optionsKnown     = findField[twal.Options](reflect.TypeFor[twal.Log](), "opts")
	lastIndexOffset, lastIndexKnown = findField[uint64](reflect.TypeFor[twal.Log](), "lastIndex")
)

// canResume reports whether tidwall/wal has the fields that resumeLog sets.
func canResume() bool { return lending && fileKnown && optionsKnown && lastIndexKnown }

// resumeLog returns a log that appends to a segment of size bytes, from the index next on. It returns nil if the file is not as expected,
// and leaves it to Open to say why.
func resumeLog(seg *segment, size int64, next uint64) *twal.Log {
	f, err := os.OpenFile(seg.path(), os.O_WRONLY, 0)
	if err != nil {
		return nil
	}
	if end, err := f.Seek(0, io.SeekEnd); err != nil || end != size {
		f.Close()
		return nil
	}
	l := new(twal.Log)
	*fieldAt[twal.Options](l, optionsOffset) = tidwallOptions
	*fieldAt[[]*tidwallSegment](l, segmentsOffset) = []*tidwallSegment{{path: f.Name(), index: seg.number}}
	*fieldAt[uint64](l, lastIndexOffset) = next - 1
	*fieldAt[*os.File](l, fileOffset) = f
	return l
}

// findField returns the offset of a struct's field, and whether it has one of that name and type.
func findField[T any](in reflect.Type, name string) (uintptr, bool) {
	f, ok := in.FieldByName(name)
	return f.Offset, ok && f.Type == reflect.TypeFor[T]()
}

func fieldAt[T any](l *twal.Log, offset uintptr) *T {
	return (*T)(unsafe.Add(unsafe.Pointer(l), offset))
}
