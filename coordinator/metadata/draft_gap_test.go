package metadata

import (
	"testing"
	"time"

	"github.com/troupe/troupe/wal/record"
)

func TestRecordThatDependsOnADroppedOneIsSkipped(t *testing.T) {
	orphan := record.Build([]record.Record{Encode(TopicDeleted{})}, time.Unix(1, 0))
	orphan.Stamp(1, 1)
	if _, _, err := Empty().Apply(orphan); err == nil {
		t.Fatal("without a gap: got no error, want one about the unknown topic")
	}
	image, _, err := Empty().Apply(record.Gap(1))
	if err == nil {
		image, _, err = image.Apply(orphan)
	}
	if err != nil || image.Offset() != 1 {
		t.Errorf("after a gap: got %+v, %v, want an image at offset 1", image, err)
	}
}
