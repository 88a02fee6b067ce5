package group

import (
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

func TestGroupsReadARestartedPartitionFromItsStart(t *testing.T) {
	for _, failover := range []bool{false, true} {
		s := newShareTest(t, 2)
		commit := func(partition int32, offset int64, epoch int32) {
			s.must(&msg.CommitOffsets{Group: "c", Epoch: -1, Retention: -1,
				Offsets: []msg.CommittedOffset{{Topic: "t", Partition: partition, Offset: offset, LeaderEpoch: epoch}}})
		}
		want := func(when string, want [4]int64) {
			t.Helper()
			if failover {
				s.reload(s.log)
			}
			q := &msg.FetchOffsets{Group: "c", All: true}
			s.must(q)
			if got := [4]int64{q.Offsets[0].Offset, q.Offsets[1].Offset, s.load(0).State.Start, s.load(1).State.Start}; got != want {
				t.Errorf("%s, failover %t: got the offsets and share starts %v, want %v", when, failover, got, want)
			}
		}
		commit(0, 50, 3)
		commit(1, 60, 3)
		want("before the restart", [4]int64{50, 60, 7, 7})
		s.advance(time.Second)
		s.apply(metadata.PartitionRestarted{Topic: topicNamed("t"), Founders: []metadata.Replica{{Node: 1}},
			Restart: metadata.Restart{Epoch: 100, Time: s.now.UnixMilli()}})
		want("after it", [4]int64{0, 60, 0, 7})
		commit(0, 5, -1)
		want("after a commit without an epoch", [4]int64{5, 60, 0, 7})
	}
}
