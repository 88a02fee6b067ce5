package txn

import (
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// Copies of a topic identify a transaction of TransactionV1 by the time of its markers.
func TestCommitsOfOneEpochHaveTimesOfTheirOwn(t *testing.T) {
	s := newCoreTest(t)
	start := s.now.UnixMilli()
	s.core.now = s.now
	x := &transaction{id: "x"}
	var got []int64
	for _, passes := range []time.Duration{0, 0, -time.Second, time.Minute, -time.Hour} {
		s.core.now = s.core.now.Add(passes)
		committing := state{status: prepareCommit, version: msg.TransactionV1}
		committing.updated = s.core.updateTime(x, &committing)
		x.state = committing
		to := &target{partition: partition{TopicPartition: s.partition("t-0").TopicPartition}, waiting: []*marker{{of: x}}}
		s.core.send(to)
		got = append(got, to.deliveries[0].request.Markers[0].Time-start)
	}
	if want := []int64{0, 1, 2, 59_000, -3_541_000}; !slices.Equal(got, want) {
		t.Errorf("got the times %v, want %v", got, want)
	}
}
