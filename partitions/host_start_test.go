package partitions

import (
	"testing"
	"time"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/partitions/replica/replicatest"
)

// noBulkStarts is a dispatcher on which actors that start in bulk never get their turn.
type noBulkStarts struct{ *actors.Deterministic }

func (noBulkStarts) ScheduleStart(func()) {}

func TestInternalPartitionsOpenWhileOthersWaitForTheirTurn(t *testing.T) {
	for topic, want := range map[string]bool{msg.OffsetsTopic: true, "orders": false} {
		steps := noBulkStarts{actors.NewDeterministic(1)}
		system := actors.NewSystem(actors.Options{Node: 1, Clock: clock.NewVirtual(time.Unix(1_000_000, 0)), Dispatcher: steps})
		host := NewHostWithStore(HostOptions{System: system, Node: 1}, &faultyStore{log: replicatest.NewLog()})
		if err := host.Start(replica.Spec{ID: replicatest.Partition, Topic: topic, Self: 7, Voters: []replica.Voter{{Node: 1, RaftID: 7}},
			TopicConfig: replicatest.TopicConfig()}); err != nil {
			t.Fatal(err)
		}
		steps.Run()
		p, _ := host.Partition(replicatest.Partition)
		if got := p.(*hosted).opened; got != want {
			t.Errorf("a partition of %s: got opened=%v, want %v", topic, got, want)
		}
	}
}
