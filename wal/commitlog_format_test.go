package wal

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/troupe/troupe/test/fuzzing"
	"github.com/troupe/troupe/test/scratch"
)

func FuzzCommitLog(f *testing.F) {
	const salt = 77
	cycle := appendCommitted(nil, committed{1, position{1, 300, 2}, []byte("first")})
	cycle = appendCommitted(cycle, committed{2, position{9, 6, 1 << 40}, []byte("second")})
	blocks := sealCycle(cycle, salt, 1)
	f.Add(bytes.Clone(cycle))
	f.Add(bytes.Clone(cycle[:len(cycle)-3]))
	f.Add(append(bytes.Clone(blocks), sealCycle(cycle, salt, 3)[:len(cycle)]...))
	dir := scratch.Dir(f)
	f.Fuzz(func(t *testing.T, file []byte) {
		file = bytes.Clone(file)
		if _, length, ok := parseCycleHeader(file, salt); ok && length <= int64(len(file)) {
			binary.BigEndian.PutUint32(file, crc32.Checksum(file[4:length], castagnoli))
		}
		if err := os.WriteFile(filepath.Join(dir, commitLogFile), file, 0o640); err != nil {
			t.Fatal(err)
		}
		read := func(fn func(committed) error) {
			_ = readCommitLog(realDisk{}, dir, commitMark{salt: salt, first: 1}, fn)
		}
		fuzzing.CheckMemory(t, 8*len(file)+4<<10, func() { read(func(committed) error { return nil }) })
		var buf []byte
		read(func(a committed) error {
			buf = appendCommitted(buf[:0], a)
			again, rest, err := nextCommitted(buf[cycleHeader:])
			if err != nil || len(rest) > 0 || !reflect.DeepEqual(again, a) || a.start() < 0 {
				t.Errorf("read %+v; written and read again, it is %+v with %d more bytes, %v", a, again, len(rest), err)
			}
			return nil
		})
	})
}
