package transfer

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/troupe/troupe/actors/msg"
)

func TestFileFrameRoundTrip(t *testing.T) {
	for _, f := range []fileFrame{
		{kind: pieceRequest, id: releasedID, index: 9, file: 1 << 40, offset: 77, count: pieceBytes, bytes: []byte{}},
		{kind: pieceData, id: releasedID, index: 9, file: 3, offset: 1 << 50, count: 3, bytes: []byte("abc")},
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
		if _, err := Decode(1, append(f.encode(), f.bytes...)); err == nil {
			t.Errorf("%s is taken", name)
		}
	}
}
