package importer

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/wal/record"
)

// A failback may end a copy among the offsets that its new source has filled with one empty batch.
func TestCopyContinuesWithinAnEmptyBatch(t *testing.T) {
	gap := record.Gap(5)
	gap.Stamp(10, 3)
	for want, log := range map[string][]byte{"at 12: until 15\n": gap, "at 12: 15=a until 16\n": slices.Concat(gap, batch(15, 0, "a"))} {
		c := chunks{next: 12}
		err := c.addFetched(&kmsg.FetchResponseTopicPartition{RecordBatches: log})
		if got := shown(t, c.all); err != nil || got != want {
			t.Errorf("got %q, %v, want %q", got, err, want)
		}
	}
}

func TestCopyThatEndsWithinABatchOfRecordsHasDiverged(t *testing.T) {
	c := chunks{next: 11}
	if err := c.addFetched(&kmsg.FetchResponseTopicPartition{RecordBatches: batch(10, 0, "a", "b")}); !isMismatch(err) || len(c.all) > 0 {
		t.Errorf("got %v and the chunks %q, want a mismatch and none", err, shown(t, c.all))
	}
}
