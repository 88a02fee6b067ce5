package wal

import (
	"encoding/hex"
	"reflect"
	"testing"
	"time"
)

// The bytes are those of release 28375a93. Never change them: see docs/CONTRIBUTING.md.
func TestReleasedManifestKeepsItsBytes(t *testing.T) {
	const released = `90dbc19d4d414e32000000000000000300000000000000040000000000000005000000000000001400000000000000070000000000000320000000090000000000000002000000000000000b0000000000000019000000000000001e00000000000000020000000000000004000000000000000300000000000000050000000000000007000000000000000b000000000000001e000000000000000300000000000003e8000000000000000a000000000000001e000000000000000c000000010000000d000000000000000b00000000000007d000000000000000140000000000000032000000000000000e0000000000000000`
	want := Manifest{
		First: 3, PrevTerm: 4, Base: 5, Last: 20, Term: 7, StateBytes: 800, StateSum: 9, Aborted: 2, IndexedFrom: 11,
		Terms: []termStart{{term: 4, index: 3, offset: 5}, {term: 7, index: 11, offset: 30}}, Compacted: 25, Compacting: 30,
		Files: []ManifestFile{
			{First: 3, Bytes: 1000, Last: 10, Next: 30, Created: time.UnixMilli(12), Sum: 13, Rewritten: true},
			{First: 11, Bytes: 2000, Last: 20, Next: 50, Created: time.UnixMilli(14)},
		},
	}
	data := want.Append(nil)
	if got := hex.EncodeToString(data); got != released {
		t.Fatalf("keep the format that the last release reads\n got %s\nwant %s", got, released)
	}
	if got, err := ParseManifest(data); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("decoded: got %+v, %v, want %+v", got, err, want)
	}
}
