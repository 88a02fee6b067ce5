package replica

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica/replicatest"
	"github.com/troupe/troupe/wal"
)

// loseAcknowledged has members' machines go down: their logs were written without syncs.
func (g *group) loseAcknowledged(ids ...uint64) {
	g.t.Helper()
	for _, id := range ids {
		o := g.logs[id].Owner()
		if o != (wal.Owner{Replica: id, Cached: true}) {
			g.t.Fatalf("the log of %d belongs to %+v", id, o)
		}
		o.Forgot = true
		g.logs[id].SetOwner(o)
		g.open(id)
	}
}

func newCachedGroup(t *testing.T, voters ...uint64) *group {
	g := newEmptyGroup(t, voters)
	g.config.WriteCaching = true
	g.join(voters...)
	return g
}

// It neither votes nor acknowledges, whatever the topic's configuration is by now. It asks to be replaced once it has
// heard a leader.
func TestForgetfulReplicaIsQuarantined(t *testing.T) {
	g := newCachedGroup(t, 1, 2, 3)
	g.elect(1)
	g.append(1, 5, 0, 1)
	g.deliverAll()
	g.config.WriteCaching = false
	g.wire = nil
	g.loseAcknowledged(2)
	c := g.members[2].core
	if !c.Quarantined() || !errors.Is(c.Damage(), kerr.KafkaStorageError) || c.Ticking() {
		t.Fatalf("it takes part: %v", c.Damage())
	}
	vote := &raftpb.Message{Type: raftpb.MsgVote.Enum(), From: new(uint64(3)), To: new(uint64(2)), Term: new(uint64(9)),
		Index: new(uint64(99)), LogTerm: new(uint64(9))}
	_ = c.Step(vote, 3, g.now)
	g.drive(2)
	if len(g.wire) > 0 || g.members[2].quarantineReports != 0 {
		t.Fatalf("a candidate is answered %v, and taken for a leader %d times", g.wire, g.members[2].quarantineReports)
	}
	g.append(1, 5, 1, 1)
	for range 3 {
		g.tick(1, 1)
		g.deliverAll()
	}
	if g.members[2].quarantineReports != 1 {
		t.Fatalf("asked %d times to be replaced, within a second", g.members[2].quarantineReports)
	}
	if err := g.recoverUnsafe(2); !errors.Is(err, kerr.ElectionNotNeeded) {
		t.Fatalf("a group that has a leader: %v", err)
	}
	for range 2 { // the leader stops its ticks, and then probes the member
		g.now = g.now.Add(time.Second)
		g.tick(1, 1)
		g.deliverAll()
	}
	if g.members[2].quarantineReports != 2 {
		t.Fatalf("asked %d times to be replaced, in two seconds", g.members[2].quarantineReports)
	}
	old := &raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(), From: new(uint64(3)), To: new(uint64(2)), Term: new(uint64(0)),
		Commit: new(uint64(0))}
	g.now = g.now.Add(2 * time.Second)
	_ = c.Step(old, 3, g.now)
	other := &raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(), From: new(uint64(1)), To: new(uint64(7)), Term: new(uint64(9)),
		Commit: new(uint64(0))}
	_ = c.Step(other, 1, g.now)
	if g.drive(2); g.members[2].quarantineReports != 2 {
		t.Fatal("a leader of the past, or another replica's, is taken for one")
	}
}

// A follower returns without the entries that it has acknowledged. Its leader counts on them, and raft would panic.
func TestRestoredDiskIsDetected(t *testing.T) {
	g := newGroup(t, 1, 2, 3)
	g.elect(1)
	g.append(1, 5, 0, 1)
	g.deliverAll()
	g.logs[2] = replicatest.NewLog()
	if !g.forgetIsDetected(2, 1) {
		t.Fatal("it goes on as if it had acknowledged nothing")
	}
}

// A former leader returns with entries that it could not commit, in place of those that it has acknowledged to another
// leader since. There are as many, and raft would treat its own as committed.
func TestRestoredDiskWithOtherEntriesIsDetected(t *testing.T) {
	g := newGroup(t, 1, 2, 3)
	g.elect(1)
	g.deliverAll()
	g.cut[1] = true
	for i := range int32(5) {
		g.append(1, 5, i, 1)
	}
	g.flush(1, -1)
	copied := *g.logs[1]
	copied.Entries = slices.Clone(copied.Entries)
	g.elect(2)
	g.append(2, 6, 0, 1)
	g.deliverAll()
	g.cut[1] = false
	g.tick(2, heartbeatTicks)
	g.deliverAll()
	if g.checkSame(); copied.LastIndex() <= g.logs[1].LastIndex() {
		t.Fatalf("the copy ends with %d, the log with %d", copied.LastIndex(), g.logs[1].LastIndex())
	}
	g.logs[1] = &copied
	if !g.forgetIsDetected(1, 2) {
		t.Fatal("it shows as committed what its leader has not committed")
	}
}

// forgetIsDetected opens a member with the log that it has now, and has it hear its leader once.
func (g *group) forgetIsDetected(id, leader uint64) bool {
	g.t.Helper()
	g.open(id)
	g.wire = nil
	g.tick(leader, 1)
	noticed := false
	for _, m := range g.wire {
		if m.GetTo() == id {
			noticed = errors.Is(g.members[id].core.Step(m, msg.NodeID(leader), g.now), ErrForgotAcknowledged) || noticed
		}
	}
	return noticed
}

// Two of three replicas are quarantined, and the third is gone.
func TestUnsafeRecoveryAcceptsQuarantinedReplica(t *testing.T) {
	g := newCachedGroup(t, 1, 2, 3)
	g.elect(1)
	g.append(1, 5, 0, 1)
	g.deliverAll()
	g.members[3] = nil
	g.loseAcknowledged(1, 2)
	if err := g.recoverUnsafe(1); err != nil {
		t.Fatal(err)
	}
	c := g.members[1].core
	if o := g.logs[1].Owner(); c.Quarantined() || g.membership(1) != "[1] []" || o != (wal.Owner{Replica: 1, Cached: true}) {
		t.Fatalf("it is still quarantined: %v, %s, %+v", c.Damage(), g.membership(1), o)
	}
	if err := c.Campaign(); err != nil {
		t.Fatal(err)
	}
	g.drive(1)
	g.deliverAll()
	if r := g.append(1, 5, 1, 1); r.Err != nil || r.Base != 1 {
		t.Fatalf("append: %d, %v", r.Base, r.Err)
	}
	// Its node tells the controller, once in a term.
	reported := g.members[1].recovered
	if reported == nil || !slices.Equal(reported.Voters, []uint64{1}) || !slices.Equal(reported.Banned, []uint64{2, 3}) {
		t.Fatalf("reported %+v", reported)
	}
	g.members[1].recovered = nil
	g.append(1, 5, 2, 1)
	if g.deliverAll(); g.members[1].recovered != nil {
		t.Fatal("reported twice")
	}
}

// It continues with the entries that it has, as no other replica has more.
func TestOnlyMemberIsNotQuarantined(t *testing.T) {
	g := newCachedGroup(t, 1)
	g.lead()
	g.append(1, 5, 0, 1)
	g.deliverAll()
	g.loseAcknowledged(1)
	if g.lead(); g.members[1].core.Quarantined() || g.logs[1].Owner().Forgot {
		t.Fatalf("%+v", g.logs[1].Owner())
	}
}

// The log belongs to a later replica on this node, so this one was given up before.
func TestReplicaWithLogOfLaterOneIsQuarantined(t *testing.T) {
	g := newGroup(t, 1)
	g.lead()
	g.logs[1].SetOwner(wal.Owner{Replica: 5})
	if g.open(1); !g.members[1].core.Quarantined() {
		t.Fatal("it votes again")
	}
}

// The controller may miss the first request, and the leader may send nothing more.
func TestQuarantinedReplicaAsksUntilReplaced(t *testing.T) {
	g := newCachedGroup(t, 1, 2, 3)
	g.elect(1)
	g.append(1, 5, 0, 1)
	g.deliverAll()
	g.loseAcknowledged(2)
	g.tick(1, 1)
	g.deliverAll()
	g.cut[1] = true
	g.now = g.now.Add(2 * quarantineReportInterval)
	if c := g.members[2].core; g.members[2].quarantineReports != 1 || !c.Ticking() {
		t.Fatalf("asked %d times, and goes on: %v", g.members[2].quarantineReports, c.Ticking())
	}
	if g.tick(2, 1); g.members[2].quarantineReports != 2 {
		t.Fatalf("asked %d times, while the leader is silent", g.members[2].quarantineReports)
	}
}
