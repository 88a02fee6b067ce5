package consume

import (
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/broker/groups"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/wal/record"
)

// largeFrameView is a partition whose records are in a frame of 100 MiB.
type largeFrameView struct{ msg.View }

func (largeFrameView) Read(req msg.ReadRequest) (msg.ReadResult, error) {
	read := msg.ReadResult{Release: func() {}}
	if req.Memory.ReserveFrame(100 << 20) {
		read.Bytes = 100
	}
	return read, nil
}

func TestLargeFramesBeyondTheBudgetAreReadOneAtATime(t *testing.T) {
	c := &Consumers{o: Options{Expansion: budget.New(64 << 20)}}
	read := func() (msg.ReadResult, error) {
		return c.read(auth.User("ann"), nil, largeFrameView{}, 0, 1000, msg.ReadCommitted)
	}
	first, err := read()
	if _, second := read(); err != nil || second != fetch.ErrNoMemory {
		t.Fatalf("got %v and %v, want no error and %v", err, second, fetch.ErrNoMemory)
	}
	if first.Release(); c.o.Expansion.InUse() != 0 {
		t.Errorf("got %d bytes in use after the release, want 0", c.o.Expansion.InUse())
	}
}

func TestLargeFrameIsReadWithLentMemoryWhileItsLenderHasTheOverdraft(t *testing.T) {
	c := &Consumers{o: Options{Expansion: budget.New(64 << 20)}}
	lent := &frameMemory{reserved: c.o.Expansion.For(auth.User("ann"))}
	lent.reserved.Grow(nil, 100<<20)
	if read, err := c.read(auth.User("ann"), lent, largeFrameView{}, 0, 1000, msg.ReadCommitted); err != nil || read.Bytes == 0 {
		t.Errorf("got %d bytes and %v, want the records", read.Bytes, err)
	}
}

func TestPullReadsALargeFrameWithTheMemoryOfItsCaller(t *testing.T) {
	w := newTestNode(t)
	w.assigned = []msg.AssignedTopic{{Topic: testTopic, Name: "t", Partitions: []int32{0}}}
	w.partition.mu.Lock()
	w.partition.frame = 100 << 20
	w.partition.mu.Unlock()
	w.partition.append(record.BuildTimed([]record.Record{{Value: []byte("a")}}))
	defer w.exhaustMemory()()
	sub, err := w.conn.SubscribeSync("_INBOX.x")
	if err != nil || w.conn.Flush() != nil {
		t.Fatalf("subscribing: got %v and %v, want no error", err, w.conn.LastError())
	}
	w.broker.Groups().Serve(&groups.Request{
		From: unauthenticated, Group: "g", Verb: model.VerbPull, Out: output{w.api}, Reply: sub.Subject, Lent: fetch.Lend(new(budget.Reservation), 0),
		Body: &model.PullRequest{Membership: model.Membership{Member: "m", Topics: []string{"t"}, Reset: model.FromEarliest}, WaitMillis: 30_000},
	})
	if m := w.next(sub); string(m.Data) != "a" {
		t.Errorf("got %q, want the record", m.Data)
	}
}
