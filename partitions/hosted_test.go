package partitions

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/partitions/replica/replicatest"
	"github.com/troupe/troupe/wal"
)

// interruptedDispatcher calls next once, on the goroutine that has scheduled a step.
type interruptedDispatcher struct {
	actors.Dispatcher
	next atomic.Pointer[func()]
}

func (d *interruptedDispatcher) Schedule(step func()) {
	f := d.next.Swap(nil)
	d.Dispatcher.Schedule(step)
	if f != nil {
		(*f)()
	}
}

// The actor runs before Start returns. What it asks the cleaner or the elections for comes back through the host.
func TestPartitionTakesMessagesOnceItsActorRuns(t *testing.T) {
	store, err := wal.OpenStore(wal.Options{Dir: t.TempDir(), Log: zerolog.Nop(), Fatal: func(err error) { t.Error(err) }})
	if err != nil {
		t.Fatal(err)
	}
	d := &interruptedDispatcher{Dispatcher: actors.Goroutines()}
	n := &node{t: t, store: store, sys: actors.NewSystem(actors.Options{Node: 1, Log: zerolog.Nop(), Dispatcher: d})}
	n.host = NewHost(HostOptions{System: n.sys, Store: store, Node: 1, Log: zerolog.Nop()})
	defer n.stop()
	id, posted := msg.TopicPartition{Topic: msg.TopicID{9}}, make(chan error, 1)
	d.next.Store(new(func() {
		p, here := n.host.partitions.Load(id)
		if !here {
			posted <- errors.New("the host does not know the partition")
			return
		}
		go func() { posted <- p.(*hosted).postRunning(electionTurn{}) }()
		time.Sleep(20 * time.Millisecond) // the stall
	}))
	spec := replica.Spec{ID: id, Topic: "t", Self: 7, Voters: []replica.Voter{{Node: 1, RaftID: 7}}, TopicConfig: replicatest.TopicConfig()}
	if err := n.host.Start(spec); err != nil {
		t.Fatal(err)
	}
	if err := <-posted; err != nil {
		t.Errorf("posting while the partition starts: got %v, want no error", err)
	}
}
