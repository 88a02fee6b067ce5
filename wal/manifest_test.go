package wal

import (
	"encoding/binary"
	"encoding/hex"
	"hash/crc32"
	"reflect"
	"testing"
	"time"

	"github.com/troupe/troupe/test/fuzzing"
)

func testManifest() Manifest {
	return Manifest{
		First: 11, PrevTerm: 2, Base: 100, Last: 30, Term: 5, StateBytes: 7, StateSum: 99,
		Files: []ManifestFile{
			{First: 11, Bytes: 4096, Last: 20, Next: 160, Created: time.UnixMilli(5)},
			{First: 21, Bytes: 100, Last: 30, Next: 160, Created: time.UnixMilli(6)},
		},
	}
}

// rewrittenManifest is a manifest whose first file was rewritten.
func rewrittenManifest() Manifest {
	m := testManifest()
	m.IndexedFrom, m.Terms, m.Compacted, m.Compacting = 21, []termStart{{2, 11, 100}, {5, 13, 120}}, 150, 170
	m.Files[0].Sum, m.Files[0].Rewritten = 99, true
	return m
}

func TestManifestRoundTrip(t *testing.T) {
	withAborted, rewritten := testManifest(), rewrittenManifest()
	withAborted.Aborted, withAborted.StateBytes = 2, 70
	for _, m := range []Manifest{testManifest(), withAborted, rewritten, {First: 8, PrevTerm: 1, Base: 3, Last: 7, Term: 1}} {
		got, err := ParseManifest(m.Append(nil))
		if err != nil || !reflect.DeepEqual(got, m) {
			t.Errorf("%v\n got %+v\nwant %+v", err, got, m)
		}
	}
	m := testManifest()
	if got := m.Bytes(); got != 4096+100+7 {
		t.Errorf("%d bytes to transfer", got)
	}
}

// releasedManifest is testManifest as releases with format 1 send and expect it. They refuse any other encoding.
const releasedManifest = "78fc99e34d414e31000000000000000b00000000000000020000000000000064000000000000001e000000000000000500000000" +
	"0000000700000063000000000000000b0000000000001000000000000000001400000000000000a0000000000000000500000000000000150000000000000064" +
	"000000000000001e00000000000000a00000000000000006"

func TestManifestIsExchangedWithPreviousRelease(t *testing.T) {
	m := testManifest()
	if got := hex.EncodeToString(m.Append(nil)); got != releasedManifest {
		t.Errorf("a manifest is sent as\n%s\nwant\n%s", got, releasedManifest)
	}
	for i := range m.Files {
		m.Files[i].Sum = 7 // the log knows it, and the previous release doesn't
	}
	if got := hex.EncodeToString(m.Append(nil)); got != releasedManifest {
		t.Errorf("with checksums, a manifest is sent as\n%s\nwant\n%s", got, releasedManifest)
	}
}

func TestParseManifestRejectsInvalid(t *testing.T) {
	for name, spoil := range map[string]func(*Manifest){
		"a hole":                      func(m *Manifest) { m.Files[1].First++ },
		"a file that ends too early":  func(m *Manifest) { m.Files[1].Last = 29 },
		"a file without entries":      func(m *Manifest) { m.Files[0].Last = 10; m.Files[1].First = 11 },
		"a file without bytes":        func(m *Manifest) { m.Files[0].Bytes = 0 },
		"offsets that go back":        func(m *Manifest) { m.Files[1].Next = 159 },
		"a negative offset":           func(m *Manifest) { m.Base = -1 },
		"a term that goes back":       func(m *Manifest) { m.Term = 1 },
		"a first file too late":       func(m *Manifest) { m.First = 10 },
		"no files but entries":        func(m *Manifest) { m.Files = nil },
		"a negative state":            func(m *Manifest) { m.StateBytes = -1 },
		"no first index":              func(m *Manifest) { *m = Manifest{Last: 1<<64 - 1} },
		"too many transactions":       func(m *Manifest) { m.Aborted = 1 },
		"no checksum":                 func(m *Manifest) { m.IndexedFrom, m.Files[0].Rewritten = 21, true },
		"indexes in a rewritten file": func(m *Manifest) { *m = rewrittenManifest(); m.IndexedFrom = 20 },
		"indexes beyond the end":      func(m *Manifest) { m.IndexedFrom = 32 },
		"compacted beyond the end":    func(m *Manifest) { *m = rewrittenManifest(); m.Compacted = 161 },
	} {
		m := testManifest()
		spoil(&m)
		if _, err := ParseManifest(m.Append(nil)); err == nil {
			t.Errorf("%s is taken", name)
		}
	}
	m := testManifest()
	good := m.Append(nil)
	for i := range good {
		bad := append([]byte(nil), good...)
		bad[i] ^= 4
		if _, err := ParseManifest(bad); err == nil {
			t.Errorf("a change of byte %d goes unnoticed", i)
		}
	}
}

func FuzzParseManifest(f *testing.F) {
	m := testManifest()
	f.Add(m.Append(nil))
	m = rewrittenManifest()
	m.Aborted, m.StateBytes = 2, 70
	f.Add(m.Append(nil))
	f.Fuzz(func(t *testing.T, p []byte) {
		if len(p) > 4 {
			binary.BigEndian.PutUint32(p, crc32.Checksum(p[4:], castagnoli))
		}
		// The lists grow by appending.
		fuzzing.CheckMemory(t, 12*len(p)+2<<10, func() { _, _ = ParseManifest(p) })
		m, err := ParseManifest(p)
		if err != nil {
			return
		}
		if again := m.Append(nil); string(again) != string(p) {
			t.Errorf("read and written again:\n%x\n%x", p, again)
		}
		_ = m.end()
	})
}
