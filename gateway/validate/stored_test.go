package validate

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

func TestImportedBatchesComeWithTheirOffset(t *testing.T) {
	plain := record.Build([]record.Record{{Value: []byte("a")}}, time.UnixMilli(5))
	at, rest, bad := Position(slices.Concat(record.Position(7), plain))
	if bad != nil || *at != 7 || !slices.Equal(rest, plain) {
		t.Errorf("got offset %v, %d bytes, %+v; want 7 and %d bytes", at, len(rest), bad, len(plain))
	}
	for name, p := range map[string][]byte{"a producer's batch": plain, "a gap": record.Gap(1), "nothing": nil} {
		if _, _, bad := Position(p); bad == nil || bad.Code != kerr.InvalidRecord {
			t.Errorf("%s: got %+v, want %v", name, bad, kerr.InvalidRecord)
		}
	}
	if _, bad := Read(slices.Concat(record.Position(0), plain)); bad == nil {
		t.Error("a topic that is not being imported takes batches of an import")
	}
	if _, bad := new(Request).Admit(plain, &msg.TopicConfig{StoredBatches: true, MaxMessageBytes: 1 << 20}, time.UnixMilli(5)); bad == nil {
		t.Error("a topic that is being imported takes records of a producer")
	}
}

func TestStoredBatchesMayHaveGapsButNoProducer(t *testing.T) {
	plain := record.Build([]record.Record{{Value: []byte("a")}, {Value: []byte("b")}}, time.UnixMilli(5))
	produced := record.Batch(slices.Clone(plain))
	produced.StampProducer(7, 0, 0)
	damaged := record.Batch(slices.Clone(plain))
	damaged[len(damaged)-1] ^= 1
	marker := record.BuildMarker(record.Marker{ProducerID: 7}, time.UnixMilli(5))
	if got, bad := new(Request).Stored(slices.Concat(plain, record.Gap(100), plain)); bad != nil || len(got) != 3 {
		t.Errorf("got %d batches, %+v; want 3", len(got), bad)
	}
	for _, c := range []struct {
		name string
		p    []byte
		want *kerr.Error
	}{
		{"nothing", nil, kerr.InvalidRecord},
		{"a batch of a producer", produced, kerr.InvalidRecord},
		{"a marker", marker, kerr.InvalidRecord},
		{"more offsets than a frame can count", slices.Concat(record.Gap(math.MaxInt32), record.Gap(math.MaxInt32), record.Gap(2)),
			kerr.InvalidRecord},
		{"a changed byte", slices.Concat(plain, damaged), kerr.CorruptMessage},
	} {
		if _, bad := new(Request).Stored(c.p); bad == nil || bad.Code != c.want {
			t.Errorf("%s: got %+v, want %v", c.name, bad, c.want)
		}
	}
}
