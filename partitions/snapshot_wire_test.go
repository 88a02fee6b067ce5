package partitions

import (
	"bytes"
	"encoding/binary"
	"reflect"
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/fuzzing"
	"github.com/troupe/troupe/wal"
)

func TestFileFrameRoundTrip(t *testing.T) {
	for _, f := range []fileFrame{
		{kind: pieceRequest, id: clusterPartition, index: 9, file: 1 << 40, offset: 77, count: pieceBytes, bytes: []byte{}},
		{kind: pieceData, id: clusterPartition, index: 9, file: 3, offset: 1 << 50, count: 3, bytes: []byte("abc")},
		{kind: pieceRefused, id: msg.TopicPartition{Partition: -1}, bytes: []byte{}},
	} {
		sent := append(f.encode(), f.bytes...)
		got, err := decodeFileFrame(sent)
		if err != nil || !reflect.DeepEqual(*got, f) {
			t.Errorf("%v\n got %+v\nwant %+v", err, got, f)
		}
		for i := range sent {
			bad := bytes.Clone(sent)
			bad[i] ^= 1
			if _, err := decodeFileFrame(bad); err == nil {
				t.Errorf("a change of byte %d goes unnoticed", i)
			}
		}
	}
	for name, f := range map[string]fileFrame{
		"nothing known":        {kind: reliefGranted + 1},
		"nothing at all":       {},
		"a count too large":    {kind: pieceRequest, count: pieceBytes + 1},
		"bytes without reason": {kind: pieceRequest, count: 1, bytes: []byte{1}},
		"too few bytes":        {kind: pieceData, count: 2, bytes: []byte{1}},
	} {
		if _, err := decodeFileFrame(append(f.encode(), f.bytes...)); err == nil {
			t.Errorf("%s is taken", name)
		}
	}
}

func FuzzFileFrame(f *testing.F) {
	f.Add((&fileFrame{kind: pieceData, id: clusterPartition, count: 0}).encode())
	f.Fuzz(func(t *testing.T, p []byte) {
		// The lists of a manifest grow by appending.
		fuzzing.CheckMemory(t, 12*len(p)+2<<10, func() {
			_, _ = decodeFileFrame(p)
			_, _ = decodeSnapshot(p)
		})
	})
}

func TestSnapshotDataRoundTrip(t *testing.T) {
	d := &snapshotData{request: 5, manifest: wal.Manifest{First: 8, PrevTerm: 1, Base: 3, Last: 7, Term: 1}}
	got, err := decodeSnapshot(d.encode())
	if err != nil || !reflect.DeepEqual(got, d) {
		t.Errorf("%v: %+v", err, got)
	}
	newer := d.encode()
	newer[0]++
	for _, bad := range [][]byte{nil, newer, d.encode()[:20], binary.BigEndian.AppendUint64(d.encode(), 1)} {
		if _, err := decodeSnapshot(bad); err == nil {
			t.Errorf("%x is taken", bad)
		}
	}
}
