package leadership

import (
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

func TestLateEntriesAreIgnoredOnlyIfTheirLeaderHasLeftForGood(t *testing.T) {
	for name, c := range map[string]struct {
		release round
		want    bool
	}{
		"it has left":         {round{2, lastNumber}, true},
		"it was stuck":        {round{2, 1}, false},
		"it has led and left": {round{1, lastNumber}, false},
	} {
		follower := &newTrio(t, true).members[1].core
		follower.Promises.Release(1, c.release.term, c.release.number, time.Unix(1, 0))
		entries := &raftpb.Message{Type: raftpb.MsgApp.Enum(), From: new(uint64(1)), Term: new(uint64(2))}
		if got := follower.Ignores(entries, time.Unix(2, 0)); got != c.want {
			t.Errorf("%s: got ignored: %t, want %t", name, got, c.want)
		}
	}
}
