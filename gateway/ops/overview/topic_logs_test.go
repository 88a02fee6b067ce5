package overview

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

func TestLagOfATopicCountsAllItsPartitions(t *testing.T) {
	type offsets = map[int32]kadm.OffsetResponse
	at := func(offset int64) kadm.OffsetResponse { return kadm.OffsetResponse{Offset: kadm.Offset{At: offset}} }
	starts, ends := kadm.ListedOffsets{"t": {0: {Offset: 10}, 1: {}}}, kadm.ListedOffsets{"t": {0: {Offset: 30}, 1: {Offset: 7}}}
	for name, tt := range map[string]struct {
		partitions int
		committed  offsets
		want       int64
	}{
		"no commit":               {2, nil, 27},
		"one commit":              {2, offsets{0: at(25)}, 12},
		"outside of the logs":     {2, offsets{0: at(3), 1: at(99), 5: at(1)}, 20},
		"a leader is silent":      {3, offsets{0: at(25)}, -1},
		"an offset was not given": {2, offsets{0: {Err: kerr.UnstableOffsetCommit}}, -1},
	} {
		if got := NewTopicLogs("t", tt.partitions, starts, ends).Lag(tt.committed); got != tt.want {
			t.Errorf("%s: got %d, want %d", name, got, tt.want)
		}
	}
}
