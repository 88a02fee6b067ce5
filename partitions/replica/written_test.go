package replica

import (
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica/replicatest"
)

func TestOnlyReplicatedFramesThatAwaitTheirSyncMayBeBuffered(t *testing.T) {
	for _, tt := range []struct {
		name          string
		group         *group
		append        msg.Append
		caching, want bool
	}{
		{"acks=all", newGroup(t, 1, 2, 3), msg.Append{Acks: -1}, false, true},
		{"acks=1", newGroup(t, 1, 2, 3), msg.Append{Acks: 1}, false, false},
		{"write.caching", newGroup(t, 1, 2, 3), msg.Append{Acks: -1}, true, false},
		{"two replicas", newGroup(t, 1, 2), msg.Append{Acks: -1}, false, false},
		{"one replica", newGroup(t, 1), msg.Append{Acks: -1}, false, false},
	} {
		g, r := tt.group, &request{Append: tt.append}
		g.elect(1)
		c := g.members[1].core
		c.TopicConfig.WriteCaching = tt.caching
		r.Batches, r.LeaderEpoch, r.Sink = batches(replicatest.Batch(-1, 0, 0, 1, 1)), -1, r
		c.Append(&r.Append)
		c.Propose(g.now)
		rd, err := c.Ready(g.now)
		if got := c.MayBuffer(); err != nil || len(rd.Frames) != 1 || got != tt.want {
			t.Errorf("%s: got %v for %d frames and error %v, want %v for one", tt.name, got, len(rd.Frames), err, tt.want)
		}
	}
}
