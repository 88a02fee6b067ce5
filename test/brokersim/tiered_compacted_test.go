package brokersim

import (
	"bytes"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/wal/record"
)

// erasure is a partition on the nodes 1 to 3 of four, in which the key ann is deleted. Node 1 leads it.
type erasure struct {
	*Cluster
	test *testing.T
	id   msg.TopicPartition
	// kept are the keys that must remain.
	kept []string
}

const (
	erasureTopic  = "people"
	enableTiering = "cleanup.policy=delete remote.storage.enable=true "
)

func newErasure(t *testing.T) *erasure {
	p := newPlan(3, 4, 0)
	p.knobs.caching, p.knobs.skew = false, 0
	c := New(t, p.apply, func(o *options) { o.tiered = true })
	c.Run(3 * time.Second)
	c.createTopic(erasureTopic, 1, 3, map[string]string{"segment.ms": "500", "retention.ms": "-1", "message.id.window.ms": "0",
		"delete.retention.ms": "500", "min.cleanable.dirty.ratio": "0", "remote.log.delete.on.disable": "true"})
	e := &erasure{Cluster: c, test: t, id: c.topicNamed(erasureTopic).partitions[0]}
	delete(c.watched, e.id) // the other checkers expect that nothing is removed
	c.Move(erasureTopic, 0, 1, 2, 3)
	c.Run(3 * time.Second)
	q := &msg.Transfer{To: 1}
	q.Done = func(error) {}
	e.post(q)
	e.await("node 1 to lead", func() bool { return c.Leader(erasureTopic, 0) == 1 })
	return e
}

func (e *erasure) await(what string, holds func() bool) {
	e.test.Helper()
	for late := e.Now() + time.Minute; !holds(); e.Run(100 * time.Millisecond) {
		if e.Now() > late || e.Broken() != nil {
			e.test.Fatalf("waiting for %s: got a timeout, or the violation %v", what, e.Broken())
		}
	}
}

func (e *erasure) post(m msg.Message) {
	n, _ := e.serverOf(e.id)
	p, _ := n.partition(e.id)
	if err := p.Post(m); err != nil {
		e.test.Fatal(err)
	}
}

func (e *erasure) alter(t msg.ResourceType, name, pairs string) {
	e.test.Helper()
	err := errors.New("no response")
	e.setConfigs(t, name, pairs, func(got error) { err = got })
	e.Run(2 * time.Second)
	if err != nil {
		e.test.Fatalf("setting %s: %v", pairs, err)
	}
}

func (e *erasure) configure(pairs string) { e.alter(msg.TopicResource, erasureTopic, pairs) }

// write appends a record, and waits until its segment is sealed.
func (e *erasure) write(key string, value []byte) {
	b := record.Build([]record.Record{{Key: []byte(key), Value: value}}, e.clock.Now())
	e.post(&msg.Append{Batches: []record.Batch{b}, Acks: -1, LeaderEpoch: -1, Sink: ignored{}})
	e.Run(1500 * time.Millisecond)
}

// fill writes a record so large that compaction can't merge its segment with another such one.
func (e *erasure) fill(key string) {
	e.write(key, make([]byte, 600_000))
	e.kept = append(e.kept, key)
}

// erase deletes ann, and compacts until node 2 has removed the tombstone. That is in another segment than the value.
func (e *erasure) erase() {
	e.configure("remote.storage.enable=false cleanup.policy=compact")
	e.fill("first")
	e.fill("second")
	e.write("ann", nil)
	e.fill("third")
	e.await("compaction", func() bool {
		e.write("bob", []byte("1"))
		return len(e.read(2)["ann"]) == 0
	})
}

// read returns the sizes of the values that a consumer gets from a node, by key.
func (e *erasure) read(node int) map[string][]int {
	p, _ := e.node(node).partition(e.id)
	sizes, at := map[string][]int{}, p.View().State().LogStart
	e.await("the end of the log", func() bool {
		res, err := msg.Walk{Offset: at, MaxBytes: 1}.Read(p.View())
		if err != nil {
			return false
		}
		defer res.Release()
		for rest := bytes.Join(res.Chunks, nil); len(rest) > 0; {
			b, after, err := record.Next(rest)
			if err != nil {
				e.test.Fatal(err)
			}
			for r := range b.Records() {
				sizes[string(r.Key)] = append(sizes[string(r.Key)], len(r.Value))
			}
			rest, at = after, b.LastOffset()+1
		}
		return at >= p.View().State().HighWatermark
	})
	return sizes
}

func (e *erasure) wantDeleted(nodes ...int) {
	e.test.Helper()
	for _, node := range nodes {
		got := e.read(node)
		ann := got["ann"]
		if len(ann) > 0 && ann[len(ann)-1] > 0 || slices.ContainsFunc(e.kept, func(key string) bool { return len(got[key]) != 1 }) {
			e.test.Fatalf("node %d: got values of the sizes %v, want ann deleted, and each of %v once", node, got, e.kept)
		}
	}
}

// offload lets the replicas drop a part of their files and then all, and moves one of them.
func (e *erasure) offload() {
	e.test.Helper()
	e.configure(enableTiering + "local.retention.bytes=1000000")
	e.write("bob", []byte("2"))
	e.wantDeleted(1, 2, 3)
	e.configure("local.retention.bytes=0")
	e.Move(erasureTopic, 0, 1, 2, 4)
	for _, node := range []int{1, 2, 4} {
		e.await("a replica without files", func() bool {
			s := e.state(e.node(node), erasureTopic, 0)
			return s != nil && s.Tier != nil && s.Tier.LocalStart == e.endOf(e.id)
		})
		e.wantDeleted(node)
	}
	e.await("the deletion of replaced objects", func() bool { return e.bucket.check.remains() == "" })
}

func TestErasedValueStaysErasedWhenTieringIsEnabledAgain(t *testing.T) {
	long.Test(t)
	for _, fault := range []string{"none", "bucket-errors", "bucket-down"} {
		t.Run(fault, func(t *testing.T) {
			e := newErasure(t)
			e.configure(enableTiering)
			e.write("ann", []byte("address"))
			e.await("the upload", func() bool { return e.state(e.node(1), erasureTopic, 0).Tier.Remote.Exists() })
			e.dropFiles(3) // or the objects would be released
			e.erase()
			e.bucket.until[bucketFault{fault, 0}] = e.Now() + 5*time.Second
			e.offload()
			if got := e.read(4)["ann"]; slices.Contains(got, len("address")) {
				t.Errorf("got values of ann with the sizes %v, want none", got)
			}
		})
	}
}

func TestKeyStaysDeletedIfTheUploaderHasNotCompacted(t *testing.T) {
	long.Test(t)
	e := newErasure(t)
	e.alter(msg.BrokerResource, "1", "log.cleaner.threads=0")
	e.write("ann", []byte("address"))
	e.erase()
	if got := e.read(1)["ann"]; len(got) != 2 {
		t.Fatalf("got values of ann with the sizes %v at the leader, want the value and its tombstone", got)
	}
	e.offload()
}

func TestErasedValueDoesNotReturnFromTheCacheOfObjects(t *testing.T) {
	long.Test(t)
	e := newErasure(t)
	tier := func() *msg.TierState { return e.state(e.node(1), erasureTopic, 0).Tier }
	e.configure(enableTiering + "local.retention.bytes=0")
	e.write("bob", []byte("0"))
	e.await("a record that is only in the store", func() bool { return tier().LocalStart == 1 })
	e.configure("local.retention.bytes=-2")
	e.write("ann", []byte("address"))
	e.await("the upload", func() bool { return tier().Remote.End == 2 })
	for range 2 { // the read-ahead loads the footer of ann's object, and then its block
		e.read(1)
		e.Run(time.Second)
	}
	e.erase()
	e.offload()
}

func TestErasedValueDoesNotReturnFromTheCacheOfAFollowerThatHasNotCompacted(t *testing.T) {
	long.Test(t)
	e := newErasure(t)
	e.configure(enableTiering)
	e.write("ann", []byte("address"))
	e.await("the upload", func() bool { return e.state(e.node(1), erasureTopic, 0).Tier.Remote.Exists() })
	e.dropFiles(3)
	e.read(3)
	e.erase()
	e.configure(enableTiering + "local.retention.bytes=0")
	e.await("a follower without files", func() bool { return e.state(e.node(3), erasureTopic, 0).LocalStart() == e.endOf(e.id) })
	e.wantDeleted(3)
}

func TestErasedValueDoesNotReturnFromTheCacheOfAFollowerThatWasCutOff(t *testing.T) {
	long.Test(t)
	e := newErasure(t)
	e.alter(msg.BrokerResource, "", "log.cleaner.absent.replica.wait.ms=1000")
	e.configure(enableTiering)
	e.write("ann", []byte("address"))
	e.await("the upload", func() bool { return e.state(e.node(1), erasureTopic, 0).Tier.Remote.Exists() })
	e.dropFiles(3)
	e.Kill(3) // so that both the cached objects and their replacements are first seen in a saved state
	e.Restart(3)
	e.Run(5 * time.Second)
	e.read(3)
	e.Isolate(3)
	e.erase()
	e.configure(enableTiering + "local.retention.bytes=0")
	e.await("a leader without files", func() bool { return e.state(e.node(1), erasureTopic, 0).LocalStart() == e.endOf(e.id) })
	e.Heal()
	e.await("a follower without files", func() bool { return e.state(e.node(3), erasureTopic, 0).LocalStart() == e.endOf(e.id) })
	e.wantDeleted(3)
}
