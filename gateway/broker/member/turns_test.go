package member

import (
	"testing"
	"time"
)

func TestMembersThatJoinForOnePullBeginAtDifferentPartitions(t *testing.T) {
	const partitions = 3
	got := map[int32]bool{}
	for started := range int64(partitions) {
		m := New(time.UnixMilli(started), "g", "m", "")
		m.demand = &demand{push: true}
		for n := range int32(partitions) {
			m.partitions = append(m.partitions, &partition{place: Place{"a", n}, committed: 5, position: 5})
		}
		got[m.next().place.Partition] = true
	}
	if len(got) != partitions {
		t.Errorf("got the first partitions %v, want all %d", got, partitions)
	}
}
