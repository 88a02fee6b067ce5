package elections

import (
	"testing"
	"time"
)

func TestForcedRecoveryWaitsWhileElectionsSucceed(t *testing.T) {
	var pending Progress
	for _, c := range []struct{ second, leaderless, want int }{{0, 900, 900}, {9, 900, 900}, {15, 7, 7}, {24, 8, 8}, {26, 7, 0}} {
		if got := pending.Observe(c.leaderless, time.Unix(int64(c.second), 0)); got != c.want {
			t.Errorf("%d partitions without a leader after %d s: got %d to wait for, want %d", c.leaderless, c.second, got, c.want)
		}
	}
}
