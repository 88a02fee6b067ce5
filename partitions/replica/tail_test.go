package replica

import (
	"testing"

	"github.com/troupe/troupe/actors/msg"
)

func TestTransferWaitsUntilTheTailHasSentAllRecords(t *testing.T) {
	g := newGroup(t, 1, 2, 3)
	g.elect(1)
	leader, sent := g.members[1].core, int64(0)
	leader.TailPosition = func() (int64, bool) { return sent, true }
	wantLeader := func(want uint64, when string) {
		t.Helper()
		leader.CheckTail(g.now)
		g.drive(1)
		g.run(1)
		if got := g.leader(); got != want || leader.AwaitsTail() != (want == 1) {
			t.Fatalf("%s: got leader %d and a wait for the tail %v, want leader %d", when, got, leader.AwaitsTail(), want)
		}
	}
	g.silent[2], g.silent[3] = true, true
	g.append(1, 5, 0, 1)
	g.transfer(1, 2)
	wantLeader(1, "before the commit")
	clear(g.silent)
	g.run(2)
	if s := leader.State(g.now); s.LastStable != 1 || !s.ServesAsLeader(1, g.now) {
		t.Fatalf("got the state %+v, want a record that the tail can read", s)
	}
	wantLeader(1, "before the record is sent")
	sent = 1
	wantLeader(2, "after the record was sent")
}

func TestStuckTailOnlyDelaysATransfer(t *testing.T) {
	g := newGroup(t, 1, 2, 3)
	g.elect(1)
	g.members[1].core.TailPosition = func() (int64, bool) { return 0, true }
	g.append(1, 5, 0, 1)
	g.run(2)
	h := g.transfer(1, 2)
	g.run(int(maxTailWait / msg.Tick))
	g.members[1].core.CheckTail(g.now)
	g.drive(1)
	g.run(2)
	if !h.answered || h.err != nil || g.leader() != 2 {
		t.Errorf("got leader %d, transfer answered %v with %v; want leader 2", g.leader(), h.answered, h.err)
	}
}
