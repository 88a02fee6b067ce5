package replica

import (
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica/replicatest"
)

// The log was created long before its only batch is written.
func TestRetentionReportsWhatItDeletesAndWhy(t *testing.T) {
	for name, c := range map[string]struct {
		age, later time.Duration // of the timestamps when they are written, and until retention is applied
		bytes      int64
		want       ExpiryCause
	}{
		"time":           {time.Second, time.Hour, -1, ExpiredByTime},
		"size":           {time.Second, time.Second, 0, ExpiredBySize},
		"old timestamps": {2 * time.Hour, time.Second, -1, ExpiredByOldTimestamps},
		"old anyway":     {2 * time.Hour, 2 * time.Hour, -1, ExpiredByTime},
	} {
		g := newGroup(t, 1)
		g.now = g.now.Add(24 * time.Hour)
		g.elect(1)
		core, stamp := g.members[1].core, g.now.Add(-c.age).UnixMilli()
		core.TopicConfig.RetentionTime, core.TopicConfig.RetentionBytes = time.Hour, c.bytes
		var got []Expiry
		core.Expired = func(e Expiry) { got = append(got, e) }
		core.Append(&msg.Append{Batches: batches(replicatest.Batch(-1, 0, 0, 3, stamp)), Acks: -1, LeaderEpoch: -1})
		g.drive(1)
		g.deliverAll()
		want := Expiry{Cause: c.want, From: 0, To: 3, Bytes: g.logs[1].Tail().Bytes, Newest: stamp}
		g.now = g.now.Add(c.later)
		for range 2 {
			core.Retain(g.now)
			g.drive(1)
			g.deliverAll()
		}
		if len(got) != 1 || got[0] != want {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}
	}
}
