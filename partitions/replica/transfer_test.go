package replica

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/leadership"
	"github.com/troupe/troupe/partitions/replica/replicatest"
	"github.com/troupe/troupe/wal/record"
)

// transferRequest is a request for a transfer, and what was answered.
type transferRequest struct {
	msg.Transfer
	answered bool
	err      error
}

func (g *group) transfer(id uint64, to msg.NodeID) *transferRequest {
	h := &transferRequest{Transfer: msg.Transfer{To: to}}
	h.Done = func(err error) { h.answered, h.err = true, err }
	g.members[id].core.Transfer(&h.Transfer, g.now)
	g.drive(id)
	return h
}

func TestTransfer(t *testing.T) {
	g := newGroup(t, 1, 2, 3)
	g.elect(1)
	for _, c := range []struct {
		at   uint64
		to   msg.NodeID
		want error
	}{
		{1, 1, kerr.ElectionNotNeeded},
		{1, 9, kerr.PreferredLeaderNotAvailable},
		{2, 3, kerr.NotLeaderForPartition},
	} {
		if h := g.transfer(c.at, c.to); !errors.Is(h.err, c.want) {
			t.Errorf("at %d, to %d: %v, %v", c.at, c.to, h.answered, h.err)
		}
	}
	h, also, other := g.transfer(1, 2), g.transfer(1, 2), g.transfer(1, 3)
	if h.answered || also.answered || !errors.Is(other.err, kerr.PreferredLeaderNotAvailable) {
		t.Fatalf("answered before it is so: %v, %v; elsewhere: %v", h.answered, also.answered, other.err)
	}
	// What comes meanwhile waits, and is then told the new leader.
	r := g.append(1, 5, 0, 1)
	if r.answered {
		t.Fatalf("refused while leadership moves: %v", r.Err)
	}
	g.deliverAll()
	if !h.answered || h.err != nil || also.err != nil || !g.members[2].core.Leads() {
		t.Fatalf("%v, %v, %v", h.answered, h.err, also.err)
	}
	if s := g.members[1].core.State(g.now); !errors.Is(r.Err, kerr.NotLeaderForPartition) || s.Leader != 2 {
		t.Fatalf("refused with %v, the leader is %d", r.Err, s.Leader)
	}
}

// The new leader campaigns at once, whenever the members last heard the old one.
func TestFailedTransferEndsLeaseAtItsStart(t *testing.T) {
	g := newGroup(t, 1, 2, 3)
	g.elect(1)
	g.cut[2] = true
	h := g.transfer(1, 2)
	r := g.append(1, 5, 0, 1)
	if got := g.leaseLeft(1); got != 0 {
		t.Fatalf("the lease lasts %v", got)
	}
	g.run(msg.TransferTicks)
	if h.answered || r.answered || g.leaseLeft(1) != 0 {
		t.Fatalf("%v, %v, lease %v", h.answered, r.answered, g.leaseLeft(1))
	}
	g.run(2)
	if !errors.Is(h.err, kerr.PreferredLeaderNotAvailable) || r.Err != nil || !r.answered || g.leaseLeft(1) == 0 {
		t.Fatalf("transfer: %v, %v; append: %v, %v; lease %v", h.answered, h.err, r.answered, r.Err, g.leaseLeft(1))
	}
}

func TestTransferChoosesCaughtUpMember(t *testing.T) {
	g := newGroup(t, 1, 2, 3)
	g.elect(1)
	g.cut[2] = true
	g.append(1, 5, 0, 1)
	g.run(int(msg.FreshInterval/tickTime) + 1)
	if h := g.transfer(1, 2); !errors.Is(h.err, kerr.PreferredLeaderNotAvailable) {
		t.Fatalf("to a member that is behind: %v", h.err)
	}
	h := g.transfer(1, msg.NoNode)
	g.deliverAll()
	if h.err != nil || !g.members[3].core.Leads() {
		t.Fatalf("to anybody: %v, %v", h.answered, h.err)
	}
}

func TestCloseAnswersTransfer(t *testing.T) {
	g := newGroup(t, 1, 2, 3)
	g.elect(1)
	g.cut[2] = true
	h := g.transfer(1, 2)
	g.members[1].core.Abort(errors.New("closed"))
	g.members[1].core.Answer()
	if h.err == nil {
		t.Fatal("the transfer was not answered")
	}
}

// The only member of a group has no ticks that could end the transfer.
func TestRemovalOfOtherMembersEndsTransfer(t *testing.T) {
	g := newGroup(t, 1, 2)
	g.elect(1)
	g.assign(1)
	h := g.transfer(1, 2)
	if h.answered {
		t.Fatal("answered before the change is committed")
	}
	g.now = g.now.Add(time.Millisecond)
	g.cut[2] = true // does not receive the request to campaign
	for len(g.logs[1].Pending) > 0 {
		g.flush(1, -1)
	}
	g.cut[2] = false
	g.wire = g.wire[:0]
	g.run(3)
	r := g.append(g.leader(), 5, 0, 1)
	g.deliverAll()
	if r.Err != nil || !r.answered {
		t.Fatalf("append: %v, %v", r.answered, r.Err)
	}
}

// While the configuration is joint, a member that is being removed can still be elected. Until it has left, there is no
// lease, and requests wait.
func TestTransferToRemovedMemberLastsUntilItHasLeft(t *testing.T) {
	g := newGroup(t, 1, 2, 3)
	g.elect(1)
	g.join(4)
	g.assign(1, 3, 4)
	c := g.members[1].core
	for i := 0; c.move.proposedIndex <= c.applied || !c.members.has(4); i++ {
		if i == 20 {
			t.Fatalf("2 is not about to leave; the group is %s", g.membership(1))
		}
		g.now = g.now.Add(tickTime)
		g.tick(1, 1)
		for len(g.wire) > 0 && (c.move.proposedIndex <= c.applied || !c.members.has(4)) {
			g.deliver(0)
			for id := range g.logs {
				g.flush(id, -1)
			}
		}
	}
	g.cut[2] = true
	h := g.transfer(1, 2)
	g.deliverAll()
	if !c.members.joint() {
		t.Fatalf("2 has left; the group is %s", g.membership(1))
	}
	g.run(heartbeatTicks)
	r := g.append(1, 5, 0, 1)
	g.deliverAll()
	if h.answered || r.answered || g.leaseLeft(1) != 0 {
		t.Fatalf("while 2 may take over: transfer %v, %v; append %v, %v; lease %v", h.answered, h.err, r.answered, r.Err, g.leaseLeft(1))
	}
	g.run(2 * electionTicks)
	if !errors.Is(h.err, kerr.PreferredLeaderNotAvailable) || !r.answered || r.Err != nil || g.membership(1) != "[1 3 4] []" {
		t.Fatalf("transfer %v, %v; append %v, %v; the group is %s", h.answered, h.err, r.answered, r.Err, g.membership(1))
	}
}

// The new leader has the entry, and the old leader's disk is slow. Between the old leader's step down and the election
// there is no leader, and a client that is refused then may take seconds to look for one.
func TestRefusalsDuringTransferWaitForNewLeader(t *testing.T) {
	g := newGroup(t, 1, 2, 3)
	g.elect(1)
	g.deliverAll()
	g.cut[3] = true
	r := g.append(1, 5, 0, 1)
	for len(g.wire) > 0 {
		g.deliver(0)
	}
	for g.flush(2, -1); len(g.wire) > 0; {
		g.deliver(0)
	}
	g.cut[3] = false
	if h := g.transfer(1, 2); r.answered || h.answered {
		t.Fatalf("append: %v, %v; transfer: %v, %v", r.answered, r.Err, h.answered, h.err)
	}
	for range 100 {
		if len(g.wire) > 0 {
			g.deliver(0)
			continue
		}
		for _, id := range []uint64{2, 3, 1} {
			if g.flush(id, 1); len(g.wire) > 0 {
				break
			}
		}
		if s := g.members[1].core.State(g.now); r.answered {
			if s.Leader != 2 || !errors.Is(r.Err, kerr.NotLeaderForPartition) {
				t.Fatalf("answered with %v, while the leader is %d", r.Err, s.Leader)
			}
			return
		}
	}
	t.Fatal("not answered")
}

// The member that is to take over was paused, and gets the request long after the transfer was given up. By then, the
// third member's answers have given the leader a lease again.
func TestLateTransferDoesNotBreakLease(t *testing.T) {
	inBothModes(t, testLateTransfer)
}

func testLateTransfer(t *testing.T, g *group) {
	g.elect(1)
	g.append(1, 5, 0, 1)
	g.deliverAll()
	g.transfer(1, 2)
	toSleeper := func(m *raftpb.Message) bool { return m.GetTo() == 2 }
	late := slices.Clone(slices.DeleteFunc(slices.Clone(g.wire), func(m *raftpb.Message) bool { return !toSleeper(m) }))
	g.wire = slices.DeleteFunc(g.wire, toSleeper)
	for range msg.TransferTicks + 3 {
		g.now = g.now.Add(tickTime)
		g.tick(1, 1)
		g.tick(3, 1)
		g.wire = slices.DeleteFunc(g.wire, toSleeper)
		g.deliverAll()
	}
	if g.leaseLeft(1) == 0 {
		t.Fatal("the leader has no lease again after a transfer that came to nothing")
	}
	// Member 2 wakes, and what it says to the leader takes longer than what it says to the third member.
	g.wire = late
	for len(g.wire) > 0 || len(g.members[2].log.Pending)+len(g.members[3].log.Pending) > 0 {
		g.wire = slices.DeleteFunc(g.wire, func(m *raftpb.Message) bool { return m.GetTo() == 1 })
		if len(g.wire) > 0 {
			g.deliver(0)
			continue
		}
		g.flush(2, -1)
		g.flush(3, -1)
	}
	if g.leaseLeft(1) > 0 && g.members[2].core.Leads() {
		t.Errorf("member 2 leads while member 1 has a lease for %v", g.leaseLeft(1))
	}
}

// The next leader needs the vote of a member that still follows the old one.
func TestTransferAmongFiveMembersNeedsNoTicks(t *testing.T) {
	g := newGroup(t, 1, 2, 3, 4, 5)
	g.elect(1)
	g.run(3)
	if h := g.transfer(1, 2); h.answered {
		t.Fatalf("answered before it is so: %v", h.err)
	}
	g.deliverAll()
	if !g.members[2].core.Leads() {
		t.Errorf("member %d leads, want 2", g.leader())
	}
}

// appendWithAcksOne appends a record without a producer id.
func (g *group) appendWithAcksOne(id uint64) *request {
	r := &request{}
	r.Append = msg.Append{Batches: []record.Batch{replicatest.Batch(-1, 0, 0, 1, 1)}, Acks: 1, LeaderEpoch: -1, Sink: r}
	g.members[id].core.Append(&r.Append)
	g.drive(id)
	return r
}

// The followers' nodes are linked, but too busy to handle messages for three seconds. That alone causes no election.
func TestTransferToLateFollowersLosesNoAcknowledgedRecord(t *testing.T) {
	g := newGroup(t, 1, 2, 3)
	g.elect(1)
	g.append(1, 5, 0, 1)
	g.run(2)
	g.silent[2], g.silent[3] = true, true
	r := g.appendWithAcksOne(1)
	if !r.answered || r.Err != nil {
		t.Fatalf("got answered %v with %v, want an acknowledgement", r.answered, r.Err)
	}
	g.transfer(1, 2)
	g.run(3 * msg.ElectionTicks)
	if !g.members[1].core.Leads() {
		t.Fatal("the leader has stepped down with a record that no other member has")
	}
	clear(g.silent)
	g.run(3 * msg.ElectionTicks)
	if got, want := g.members[2].core.State(g.now).HighWatermark, r.Base+1; got != want {
		t.Errorf("got high watermark %d at a follower, want %d", got, want)
	}
}

// With five voters, the others could elect a leader without the successor.
func TestTransferBeginsWhenAcknowledgedRecordsAreCommitted(t *testing.T) {
	g := newGroup(t, 1, 2, 3, 4, 5)
	g.elect(1)
	g.silent[3], g.silent[4], g.silent[5] = true, true, true
	g.appendWithAcksOne(1)
	h := g.transfer(1, 2)
	later := g.appendWithAcksOne(1)
	g.run(1)
	if !g.members[1].core.Leads() || h.answered || later.answered {
		t.Fatalf("got leader %d, transfer answered %v, append answered %v; want both to wait at leader 1", g.leader(), h.answered,
			later.answered)
	}
	clear(g.silent)
	g.run(msg.TransferTicks - 2)
	if !h.answered || h.err != nil || g.leader() != 2 || !errors.Is(later.Err, kerr.NotLeaderForPartition) {
		t.Errorf("got leader %d, transfer answered %v with %v, append %v; want leader 2, and the append sent there", g.leader(), h.answered,
			h.err, later.Err)
	}
}

func TestTransferThatWaitsInVainKeepsTheLease(t *testing.T) {
	g := newGroup(t, 1, 2, 3)
	g.elect(1)
	g.silent[2], g.silent[3] = true, true
	g.appendWithAcksOne(1)
	h := g.transfer(1, 2)
	later := g.appendWithAcksOne(1)
	g.run(msg.TransferTicks + 1)
	if !errors.Is(h.err, kerr.PreferredLeaderNotAvailable) || !later.answered || later.Err != nil {
		t.Errorf("got transfer %v, append answered %v with %v; want the transfer given up, and the append acknowledged", h.err,
			later.answered, later.Err)
	}
}

// stoppingNode is the health of a cluster in which one node is stopping.
type stoppingNode struct {
	leadership.Unmonitored
	node msg.NodeID
}

func (h stoppingNode) Stopping(node msg.NodeID) bool { return node == h.node }

func TestLeadershipIsNotTransferredToAStoppingNode(t *testing.T) {
	g := newGroup(t, 1, 2, 3)
	g.elect(1)
	g.members[1].core.Leadership().Health = stoppingNode{node: 2}
	h := g.transfer(1, 2)
	g.run(1)
	if !errors.Is(h.err, kerr.PreferredLeaderNotAvailable) || g.leader() != 1 {
		t.Errorf("to the stopping node: got %v and leader %d, want %v and 1", h.err, g.leader(), kerr.PreferredLeaderNotAvailable)
	}
	h = g.transfer(1, msg.NoNode)
	g.run(2)
	if h.err != nil || g.leader() != 3 {
		t.Errorf("to any node: got %v and leader %d, want no error and 3", h.err, g.leader())
	}
}
