package metrics

import (
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

func TestFollowerLagIsSummed(t *testing.T) {
	now := time.Unix(1e9, 0)
	leader := msg.Member{LogEnd: 100, LastCaughtUp: now}
	for _, c := range []struct {
		name  string
		other msg.Member
		want  partitionSums
	}{
		{"caught up", msg.Member{LogEnd: 100, LastCaughtUp: now}, partitionSums{}},
		{"a little behind", msg.Member{LogEnd: 90, LastCaughtUp: now.Add(-time.Second)}, partitionSums{lag: time.Second, lagRecords: 10}},
		{"far behind", msg.Member{LogEnd: 0, LastCaughtUp: now.Add(-time.Minute)},
			partitionSums{lagging: 1, lag: time.Minute, lagRecords: 100}},
		{"not heard yet", msg.Member{LogEnd: -1}, partitionSums{lagging: 1}},
		{"away since the election", msg.Member{LogEnd: -1, Behind: &msg.Behind{Since: now.Add(-time.Minute), LogEnd: 70}},
			partitionSums{lagging: 1, lag: time.Minute, lagRecords: 30}},
	} {
		var s partitionSums
		s.addFollowers([]msg.Member{leader, c.other}, 100, now)
		if s != c.want {
			t.Errorf("%s: %+v, want %+v", c.name, s, c.want)
		}
	}
}
