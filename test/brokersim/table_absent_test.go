package brokersim

import (
	"testing"
	"time"

	"github.com/troupe/troupe/test/long"
)

// One node stays away, and the two others restart in turn, so that no leader lasts for as long as compaction waits for it. In the end it
// needs the files of the log.
func TestCompactionWithoutAbsentReplicaOutlastsLeaders(t *testing.T) {
	long.Test(t)
	p, err := ParsePlan(`
seed 7
nodes 3
for 30s
knobs files=true skew=0s
at 3s kill 3 for 40s
at 8s kill 1 for 200ms
at 12s kill 2 for 200ms
at 16s kill 1 for 200ms
at 20s kill 2 for 200ms
at 24s kill 1 for 200ms
at 28s kill 2 for 200ms`)
	if err != nil {
		t.Fatal(err)
	}
	c := New(t, p.apply)
	c.static["log.cleaner.absent.replica.wait.ms"] = "10000"
	c.Suffer(p.Faults)
	c.Table("table")
	c.Run(p.For - c.Now() + time.Second)
	k := c.tables[0]
	replica, _ := c.nodes[0].partition(k.id)
	view := replica.View()
	oldest := view.State().HighWatermark / 4 // written after the node has left
	if got := k.verifyReplica(c.nodes[0], view, view.State().HighWatermark); int64(got) > view.State().HighWatermark-oldest {
		t.Errorf("got %d of %d records, want at least %d fewer", got, view.State().HighWatermark, oldest)
	}
	c.Check()
}
