package brokersim

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// withObjects returns a tiered partition with the records a, b and c, each in an object and in all replicas' files.
func withObjects(t *testing.T) *erasure {
	e := newErasure(t)
	e.configure(enableTiering)
	e.kept = []string{"a", "b", "c"}
	for _, key := range e.kept {
		e.write(key, []byte("value"))
	}
	e.await("the uploads", func() bool { return len(e.bucket.objectsOf(e.id)) == len(e.kept) })
	return e
}

func (e *erasure) dropFiles(nodes ...int) {
	e.test.Helper()
	for _, node := range nodes {
		e.alter(msg.BrokerResource, strconv.Itoa(node), "log.local.retention.ms=0")
		e.awaitDropped(node)
	}
}

func (e *erasure) awaitDropped(node int) {
	e.test.Helper()
	e.await("a replica without files", func() bool { return e.state(e.node(node), erasureTopic, 0).LocalStart() == e.endOf(e.id) })
}

func TestCollectorHasLossesRepairedThatNobodyReads(t *testing.T) {
	e := withObjects(t)
	e.dropFiles(1, 2)
	o := e.bucket.objectsOf(e.id)[1]
	e.bucket.lose(o.Key, o.Start)
	e.await("the follower to upload the object again", func() bool { return o.Check(e.bucket.check.get, o.Start, o.End) == nil })

	e.bucket.fillDisks(Fault{})
	e.awaitDropped(3)
	lost := e.bucket.check.needs[e.id].manifest
	e.bucket.loseManifest(e.id, o)
	e.await("a new manifest", func() bool { return e.bucket.check.needs[e.id].manifest != lost })
	e.await("the deletion of the duplicates", func() bool { return e.bucket.check.remains() == "" })
	e.wantDeleted(1, 2, 3)
}

func TestObjectsAreReleasedOnceEveryReplicaHasAllFiles(t *testing.T) {
	e := withObjects(t)
	e.dropFiles(3)
	e.configure("remote.storage.enable=false")
	e.Run(3 * time.Second)
	e.wantDeleted(3)
	e.Move(erasureTopic, 0, 1, 2, 4)
	e.await("an empty bucket", func() bool { return len(e.bucket.objectsOf(e.id)) == 0 && e.bucket.check.remains() == "" })
	e.wantDeleted(1, 2, 4)
}

func TestMoveKeepsTheLastCopyOfALostObject(t *testing.T) {
	for name, c := range map[string]struct{ withoutFiles, to []int }{
		"at all replicas": {nil, []int{4}},
		"at the leader":   {[]int{2, 3}, []int{2, 3, 4}},
		"at a follower":   {[]int{1, 2}, []int{1, 2, 4}},
	} {
		t.Run(name, func(t *testing.T) {
			e := withObjects(t)
			e.dropFiles(c.withoutFiles...)
			o, listed := e.bucket.objectsOf(e.id)[1], e.bucket.listed
			// The collector would find the loss, so its round has to be just over.
			justListed := false
			e.bucket.listed = func() { listed(); justListed = true }
			e.await("the collector's round", func() bool { return justListed })
			e.bucket.lose(o.Key, o.Start)
			e.Move(erasureTopic, 0, c.to...)
			e.await("the move", func() bool {
				s := e.state(e.node(4), erasureTopic, 0)
				return s != nil && len(s.Replicas) == len(c.to) && slices.Contains(s.Replicas, 4)
			})
			if err := o.Check(e.bucket.check.get, o.Start, o.End); err != nil {
				t.Fatalf("after the move: got %v, want the object uploaded again", err)
			}
			e.wantDeleted(c.to...)
		})
	}
}
