package partitions

import (
	"testing"

	"github.com/troupe/troupe/actors/msg"
)

// unreadableLog panics if it is read.
type unreadableLog struct {
	msg.ReadableLog
	state msg.State
}

func (l *unreadableLog) State() *msg.State { return &l.state }

func TestAgeOfUploadedRecordsIsEstimatedWithoutReadingThem(t *testing.T) {
	log := &unreadableLog{state: msg.State{HighWatermark: 400, LastStable: 400, Tier: &msg.TierState{LocalStart: 300,
		Remote: msg.RemoteLog{Manifest: "m", OldestEnd: 100, End: 300, OldestTime: 1000, NewestTime: 5000}}}}
	for offset, want := range map[int64]int64{0: 1000, 100: 1000, 200: 3000, 250: 4000} {
		if got := nextTimestamp(log, offset); got != want {
			t.Errorf("offset %d: got timestamp %d, want %d", offset, got, want)
		}
	}
}
