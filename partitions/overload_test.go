package partitions

import (
	"slices"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
)

func TestFollowerDefersBulkEntriesAndNeverHeartbeatsOrVotes(t *testing.T) {
	entries := []*raftpb.Entry{{Data: make([]byte, 100)}}
	for _, c := range []struct {
		sent *raftpb.Message
		want msg.Weight
	}{
		{&raftpb.Message{Type: raftpb.MsgApp.Enum(), Entries: entries, Context: bulkContext}, msg.Bulk},
		{&raftpb.Message{Type: raftpb.MsgApp.Enum(), Entries: entries}, msg.Light},
		{&raftpb.Message{Type: raftpb.MsgApp.Enum(), Entries: []*raftpb.Entry{{}}, Context: bulkContext}, msg.Critical},
		{&raftpb.Message{Type: raftpb.MsgAppResp.Enum()}, msg.FollowUp},
		{&raftpb.Message{Type: raftpb.MsgHeartbeat.Enum()}, msg.Urgent},
		{&raftpb.Message{Type: raftpb.MsgHeartbeatResp.Enum()}, msg.Urgent},
		{&raftpb.Message{Type: raftpb.MsgPreVote.Enum()}, msg.Critical},
		{&raftpb.Message{Type: raftpb.MsgVote.Enum()}, msg.Critical},
	} {
		r, err := decodeBulk(slices.Concat(bulkPieces(msg.TopicPartition{}, c.sent)...))
		if err != nil {
			t.Fatal(err)
		}
		if got := r.step.Weight(); got != c.want {
			t.Errorf("%v: got the weight %d, want %d", c.sent, got, c.want)
		}
	}
}

func TestSlowStepOfAnOverloadedLeaderCountsAsStuckOnlyLater(t *testing.T) {
	for excused, want := range map[int32]int{0: msg.StuckTicks, msg.QueuedStuckTicks - msg.StuckTicks: msg.QueuedStuckTicks} {
		w := &watch{partition: &hosted{}}
		w.step.Store(1)
		sweeps := 0
		for ; w.seenFor < msg.StuckTicks; sweeps++ {
			w.checkStuck(time.Now(), excused)
		}
		if sweeps != want {
			t.Errorf("%d excused: got a release after %d sweeps, want %d", excused, sweeps, want)
		}
	}
}
