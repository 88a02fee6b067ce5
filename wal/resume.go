package wal

import (
	"io"
	"os"

	twal "github.com/tidwall/wal"
)

// tidwall/wal's Open lists the directory and reads the whole tail, only to count its entries. With more active logs than descriptors, a
// tail is opened again for almost every write. So where the count is known, the fields that a write needs are set directly, as in lend.go.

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
	*fieldAt[twal.Options](l, fieldOffsets.options) = tidwallOptions
	*fieldAt[[]*tidwallSegment](l, fieldOffsets.segments) = []*tidwallSegment{{path: f.Name(), index: seg.number}}
	*fieldAt[uint64](l, fieldOffsets.lastIndex) = next - 1
	*fieldAt[*os.File](l, fieldOffsets.file) = f
	return l
}
