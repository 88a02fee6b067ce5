package replica

import (
	"errors"
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica/replicatest"
	"github.com/troupe/troupe/wal"
)

func appTo(to, commit uint64, entries ...*raftpb.Entry) *raftpb.Message {
	return &raftpb.Message{Type: raftpb.MsgApp.Enum(), To: new(to), Commit: new(commit), Entries: entries}
}

// At most one MsgApp without entries is held for each member; all other messages are sent at once.
func TestCommitsWithoutEntriesAreHeldBack(t *testing.T) {
	var h HeldCommits
	entry := replicatest.Entry(9)
	for i, c := range []struct {
		m    *raftpb.Message
		held bool
		// of the member 2 and of the member 3, the commit that is held afterwards
		two, three uint64
	}{
		{appTo(2, 7), true, 7, 0},
		{appTo(3, 7), true, 7, 7},
		{appTo(2, 8), true, 8, 7},
		{&raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(), To: new(uint64(2))}, false, 8, 7},
		{appTo(2, 8, entry), false, 0, 7},
		{appTo(2, 9), true, 9, 7},
		{&raftpb.Message{Type: raftpb.MsgAppResp.Enum(), To: new(uint64(3))}, false, 9, 7},
		{&raftpb.Message{Type: raftpb.MsgSnap.Enum(), To: new(uint64(3))}, false, 9, 0},
		{appTo(2, 10, entry), false, 0, 0},
	} {
		if held := h.Hold(c.m); held != c.held {
			t.Errorf("step %d: held %v, want %v", i, held, c.held)
		}
		commits := map[uint64]uint64{}
		for _, m := range h.list {
			commits[m.GetTo()] = m.GetCommit()
		}
		if commits[2] != c.two || commits[3] != c.three || len(h.list) > 2 {
			t.Errorf("step %d: what is held says %v, want %d and %d", i, commits, c.two, c.three)
		}
	}
}

// An entry is sent to each member once and answered once. The next entry carries its commit.
func TestEntryTakesOneMessageAndOneAnswer(t *testing.T) {
	h := &HeldCommits{}
	g := newGroup(t, 1, 2, 3)
	g.elect(1)
	sent := 0
	const entries = 20
	for i := range entries {
		g.append(1, 7, int32(i), 1)
		for quiet := false; !quiet; {
			quiet = true
			for len(g.wire) > 0 {
				quiet = false
				if h.Hold(g.wire[0]) {
					g.wire = g.wire[1:]
					continue
				}
				sent++
				g.deliver(0)
			}
			for _, id := range g.voters {
				if len(g.members[id].log.Pending) > 0 {
					quiet = false
					g.flush(id, -1)
				}
			}
		}
	}
	if sent != 4*entries {
		t.Errorf("%d messages for %d entries", sent, entries)
	}
	if high := g.members[1].core.State(g.now).HighWatermark; high != entries {
		t.Errorf("the high watermark is %d, want %d", high, entries)
	}
}

// A follower keeps no applied entries. A leader keeps those that a reachable member lacks.
func TestRingKeepsEntriesThatMembersLack(t *testing.T) {
	g := newGroup(t, 1, 2, 3)
	g.elect(1)
	g.append(1, 7, 0, 1)
	g.deliverAll()
	kept := func(id uint64) int { return len(g.members[id].core.store.ring.entries) }
	for _, id := range g.voters {
		if n := kept(id); n != 0 {
			t.Errorf("member %d keeps %d entries that all have", id, n)
		}
	}
	g.cut[3] = true
	for i := range 4 {
		g.append(1, 7, int32(i+1), 1)
		g.deliverAll()
	}
	if kept(1) != 4 || kept(2) != 0 {
		t.Errorf("the leader keeps %d entries, the follower %d; member 3 lacks 4", kept(1), kept(2))
	}
	g.members[1].core.PeerDown(msg.NodeID(3), g.now)
	g.append(1, 7, 5, 1)
	g.deliverAll()
	if kept(1) != 0 {
		t.Errorf("the leader keeps %d entries for a member whose node is away", kept(1))
	}
}

// unreadableLog fails the test when heads are read.
type unreadableLog struct {
	History
	t *testing.T
}

func (u unreadableLog) Heads(lo, hi uint64, _ int) ([]wal.Frame, error) {
	u.t.Errorf("entries %d to %d were read", lo, hi)
	return nil, errors.New("they are not to be read")
}

// The entries that a member has acknowledged are no longer in memory, and must not be read for the listing.
func TestMemberListReadsNoLog(t *testing.T) {
	g := newGroup(t, 1, 2, 3)
	g.elect(1)
	g.cut[3] = true
	for i := range 3 {
		g.append(1, 7, int32(i), 1)
		g.deliverAll()
	}
	c := g.members[1].core
	c.PeerDown(3, g.now)
	c.trimRing()
	c.Log = unreadableLog{c.Log, t}
	g.append(1, 7, 3, 1)
	g.deliver(0) // member 2 has not acknowledged it yet
	for _, m := range c.MemberList(g.now) {
		if m.RaftID == 2 && m.LogEnd != 3 {
			t.Errorf("member 2 ends at %d, want 3", m.LogEnd)
		}
	}
}

func TestCommitsAreAwaitedUnlessTheMemberSaysThatItHasNoReaders(t *testing.T) {
	answer := func(from uint64, reject, unread bool) *raftpb.Message {
		m := &raftpb.Message{Type: raftpb.MsgAppResp.Enum(), From: &from, Reject: &reject}
		if unread {
			MarkUnread(m)
		}
		return m
	}
	for name, c := range map[string]struct {
		answers []*raftpb.Message
		want    bool
	}{
		"no answer yet":                       {nil, true},
		"no readers":                          {[]*raftpb.Message{answer(2, false, true)}, false},
		"another member has no readers":       {[]*raftpb.Message{answer(3, false, true)}, true},
		"a reader has come, or an old member": {[]*raftpb.Message{answer(2, false, true), answer(2, false, false)}, true},
		"the member is being probed":          {[]*raftpb.Message{answer(2, false, true), answer(2, true, true)}, true},
	} {
		var h HeldCommits
		for _, m := range c.answers {
			h.Note(m)
		}
		h.Hold(appTo(2, 7))
		if got := h.Awaited(); got != c.want {
			t.Errorf("%s: awaited is %v, want %v", name, got, c.want)
		}
	}
}
