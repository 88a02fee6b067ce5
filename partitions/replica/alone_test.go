//troupe:norace

package replica

import (
	"errors"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
)

func TestLeaderAloneAnswersAfterTheSync(t *testing.T) {
	g := newGroup(t, 1)
	g.lead()
	c := g.members[1].core
	first, second := g.append(1, 5, 0, 1), g.append(1, 5, 1, 2)
	if c.rn != nil {
		t.Fatal("raft runs in a group without other members")
	}
	if first.answered || c.State(g.now).HighWatermark != 0 {
		t.Fatalf("before the sync: answered %v, high watermark %d", first.answered, c.State(g.now).HighWatermark)
	}
	g.flush(1, 1)
	if !first.answered || first.Err != nil || second.answered || c.State(g.now).HighWatermark != 1 {
		t.Fatalf("after the first sync: answered %v (%v) and %v, high watermark %d", first.answered, first.Err, second.answered,
			c.State(g.now).HighWatermark)
	}
	g.deliverAll()
	if !second.answered || second.Err != nil || second.Base != 1 || c.State(g.now).HighWatermark != 3 {
		t.Fatalf("after the second sync: answered %v with offset %d, %v, high watermark %d", second.answered, second.Base, second.Err,
			c.State(g.now).HighWatermark)
	}
}

// Members are added while records are in flight, to a leader that has committed without raft. Its epoch stays.
func TestLeaderAloneGetsMembers(t *testing.T) {
	g := newGroup(t, 1)
	g.lead()
	epoch := g.members[1].core.Epoch()
	for seq := range int32(5) {
		g.append(1, 5, seq, 1)
	}
	g.flush(1, 2)
	g.join(2)
	g.assign(1, 2)
	inFlight := g.append(1, 5, 5, 1)
	g.run(50)
	if got, want := g.membership(1), g.membership(2); got != want {
		t.Fatalf("the members are %s at the leader and %s at the new member", got, want)
	}
	if inFlight.Err != nil || inFlight.Base != 5 || g.members[1].core.Epoch() != epoch {
		t.Fatalf("the record in flight got offset %d, %v; the epoch was %d and is %d", inFlight.Base, inFlight.Err, epoch,
			g.members[1].core.Epoch())
	}
	last := g.append(1, 5, 6, 1)
	g.run(5)
	if last.Err != nil || last.Base != 6 {
		t.Fatalf("the next record got offset %d, %v", last.Base, last.Err)
	}
	g.checkSame()
}

func TestLeaderAloneKeepsServingWhenItGetsALearner(t *testing.T) {
	g := newGroup(t, 1)
	g.lead()
	g.now = g.now.Add(time.Minute) // without ticks, which it does not need
	g.join(2)
	g.assign(1, 2)
	g.flush(1, -1)
	if s := g.members[1].core.State(g.now); len(s.Replicas) != 2 || !s.ServesAsLeader(s.Leader, g.now) {
		t.Errorf("got the replicas %v and an expired lease: %v; want two replicas and a lease", s.Replicas, s.Expired(g.now))
	}
}

// A replica that has left the group doesn't know that, and asks for votes.
func TestLeaderAloneIgnoresCandidates(t *testing.T) {
	g := newGroup(t, 1)
	g.lead()
	c := g.members[1].core
	epoch := c.Epoch()
	for seq := range int32(3) {
		g.append(1, 5, seq, 1)
		_ = c.Step(&raftpb.Message{Type: raftpb.MsgVote.Enum(), From: new(uint64(2)), To: new(uint64(1)), Term: new(uint64(epoch) + 5),
			Index: new(uint64(100)), LogTerm: new(uint64(epoch) + 4)}, 2, g.now)
		g.drive(1)
	}
	g.deliverAll()
	if s := c.State(g.now); s.Role != msg.Leader || s.Epoch != epoch || s.HighWatermark != 3 {
		t.Fatalf("the leader of epoch %d with 3 records: %+v", epoch, s)
	}
}

// Log starts are proposed while a message is handled, and written only after the next messages.
func TestRaftStartsAfterProposedFramesAreWritten(t *testing.T) {
	g := newGroup(t, 1)
	g.lead()
	c := g.members[1].core
	g.append(1, 5, 0, 2)
	g.deliverAll()
	low, failed := int64(-1), error(nil)
	c.DeleteRecords(&msg.DeleteRecords{Offset: 1, Done: func(l int64, err error) { low, failed = l, err }})
	if err := c.startRaftAgain(); err == nil {
		t.Fatal("raft has started beside a frame that is not written")
	}
	g.drive(1)
	if err := c.startRaftAgain(); err != nil {
		t.Fatal(err)
	}
	g.drive(1)
	g.deliverAll()
	if failed != nil || low != 1 || c.State(g.now).LogStart != 1 {
		t.Fatalf("the log starts at %d, answered %d, %v", c.State(g.now).LogStart, low, failed)
	}
}

func TestLeaderAloneDeletesRecordsThatAreNotSyncedYet(t *testing.T) {
	for _, offset := range []int64{-1, 3} {
		g := newGroup(t, 1)
		g.lead()
		c := g.members[1].core
		g.append(1, 5, 0, 3)
		got := errors.New("no response")
		c.DeleteRecords(&msg.DeleteRecords{Offset: offset, Done: func(_ int64, err error) { got = err }})
		g.deliverAll()
		if s := c.State(g.now); got != nil || s.LogStart != 3 || s.HighWatermark != 3 {
			t.Errorf("before offset %d: got %v and a log from %d to %d, want no error and 3 to 3", offset, got, s.LogStart, s.HighWatermark)
		}
	}
}
