package partitions

import (
	"testing"

	"github.com/troupe/troupe/wal"
)

func TestHorizonBySizeFollowsRecordsThatHaveGrown(t *testing.T) {
	files := []wal.Segment{{NextOffset: 5000, Bytes: 1000}, {BaseOffset: 5000, NextOffset: 5010, Bytes: 1000},
		{BaseOffset: 5010, NextOffset: 5010}}
	for bytes, want := range map[int64]int64{0: 5010, 500: 5005, 1500: 2500, 2000: 0} {
		if got := offsetOfLastBytes(files, bytes); got != want {
			t.Errorf("the last %d bytes: got the offset %d, want %d", bytes, got, want)
		}
	}
}
