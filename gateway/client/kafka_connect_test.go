package client

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestTimestampsBeyondTheRangeOfNanosecondsAreRestored(t *testing.T) {
	for _, want := range []int64{-1, 0, 1700000000123, 9223372036855, 253402300799000, 1700000000000000, -62135596800000, 1<<57 - 1} {
		if got := messageFromRecord(&kgo.Record{Timestamp: time.Unix(0, want*1e6)}).Time.UnixMilli(); got != want {
			t.Errorf("got %d, want %d", got, want)
		}
	}
}
