package brokersim

import (
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// The only replica would be closed for being idle before retention looks at it.
func TestDeletedRecordsLeaveTheDisksOfAllReplicas(t *testing.T) {
	for _, factor := range []int{1, 3} {
		p := newPlan(1, 3, 0)
		p.knobs.drawProduction(Stream(1, streamPlan))
		p.knobs.idleAfter = 100 * time.Millisecond
		c := New(t, p.apply)
		c.CreateTopic(expiringTopic, 1, factor)
		c.Run(time.Second)
		c.writeToAll()
		id := c.topicNamed(expiringTopic).partitions[0]
		leader, _ := c.serving(id).partition(id)
		q := &msg.DeleteRecords{Offset: -1}
		q.Done = func(int64, error) {}
		if err := leader.Post(q); err != nil {
			t.Fatal(err)
		}
		c.Check()
		c.Close()
	}
}

func TestProductionPlansCloseLogsAndWriteBesideALastingFault(t *testing.T) {
	p, err := ParsePlan("for 30s\nknobs files=true liveness=true idle-after=1s\nwork rf1\nat 2s kill 3 for 28s")
	if err != nil {
		t.Fatal(err)
	}
	o, err := Play(p)
	if err != nil {
		t.Fatal(err)
	}
	for _, mark := range []Sometimes{closedIdle, awaitedOpening, wroteBesideFault} {
		if o.Broken != nil || o.Marks[mark.String()] == 0 {
			t.Errorf("got the violation %v and the marks %v, want none and %q", o.Broken, o.Marks, mark)
		}
	}
}
