package member

import (
	"testing"
	"time"
)

func TestFirstTurnOfAMemberWaitsForTheStartOfItsPartition(t *testing.T) {
	m := New(time.UnixMilli(0), "g", "m", "")
	m.demand, m.unacknowledged = &demand{records: 1, bytes: 1, until: m.now}, make([]sent, 0, 1)
	m.partitions = []*partition{
		{place: Place{"a", 0}, committed: -1, position: -1, fetch: &fetching{began: m.now, resolveOnly: true}},
		{place: Place{"a", 1}, committed: 5, position: 5},
	}
	m.fetchNext()
	if got := m.Effects(); len(got) > 0 {
		t.Errorf("got %+v, want no fetch of the other partition yet", got)
	}
}

func TestMembersThatJoinForOnePullBeginAtDifferentPartitions(t *testing.T) {
	const partitions = 3
	got := map[int32]bool{}
	for started := range int64(partitions) {
		m := New(time.UnixMilli(started), "g", "m", "")
		m.demand, m.unacknowledged = &demand{records: 1, bytes: 1, until: m.now}, make([]sent, 0, 1)
		for n := range int32(partitions) {
			m.partitions = append(m.partitions, &partition{place: Place{"a", n}, committed: 5, position: 5})
		}
		m.fetchNext()
		first := m.Effects()[0].(Fetch)
		got[first.Place.Partition] = true
		m.Waiting(m.now, first.Token, false)
		if fetches := m.tokens; fetches != 1 {
			t.Errorf("got %d fetches, want none beside the one at another node", fetches)
		}
	}
	if len(got) != partitions {
		t.Errorf("got the first partitions %v, want all %d", got, partitions)
	}
}
