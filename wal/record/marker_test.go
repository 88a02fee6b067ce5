package record

import (
	"testing"
	"time"
)

func TestMarkerIsReadAsItWasBuilt(t *testing.T) {
	for _, want := range []Marker{
		{ProducerID: 7, ProducerEpoch: 3, Commit: true, CoordinatorEpoch: 12},
		{ProducerID: 7, Commit: true, SharedTime: true},
		{ProducerID: 1 << 40, ProducerEpoch: 32767, Commit: false, CoordinatorEpoch: 0},
	} {
		b := BuildMarker(want, time.UnixMilli(1000))
		if !b.Control() || !b.Transactional() {
			t.Errorf("got control %t, transactional %t; want both", b.Control(), b.Transactional())
		}
		if got, want := b.storedCRC(), b.crc(); got != want {
			t.Errorf("got checksum %x, want %x", got, want)
		}
		for r, err := range b.Records() {
			if err != nil || r.Timestamp != 1000 || b.MaxTimestamp() != 1000 {
				t.Errorf("got the timestamps %d and %d, error %v; want 1000", r.Timestamp, b.MaxTimestamp(), err)
			}
		}
		if got, err := b.Marker(); err != nil || got != want {
			t.Errorf("got marker %+v, error %v; want %+v", got, err, want)
		}
	}
}

func TestOnlyControlBatchesHaveMarkers(t *testing.T) {
	b := Build([]Record{{Key: []byte{0, 0, 0, 1}, Value: make([]byte, 6)}}, time.UnixMilli(1000))
	if m, err := b.Marker(); err == nil {
		t.Errorf("a batch of records: got marker %+v, want an error", m)
	}
}
