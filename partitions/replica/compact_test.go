package replica

import (
	"testing"
	"time"

	"github.com/troupe/troupe/partitions/leadership"
)

// newSavedGroup returns a group of three members whose states are saved up to the entries that they have applied.
func newSavedGroup(t *testing.T) *group {
	g := newGroup(t, 1, 2, 3)
	g.elect(1)
	g.write(5)
	return g
}

// write appends n records at member 1, and lets all reachable members learn that they are committed.
func (g *group) write(n int) {
	g.t.Helper()
	for range n {
		g.append(1, -1, -1, 1)
		g.deliverAll()
	}
	g.heartbeat()
}

func (g *group) heartbeat() {
	g.t.Helper()
	for range 2 { // the second one announces what was answered to the first
		g.tick(1, heartbeatTicks)
		g.deliverAll()
	}
	for _, d := range g.members {
		if d != nil {
			d.core.Saved(d.core.Applied())
		}
	}
}

func (g *group) compactBefore(id uint64) uint64 {
	index, _ := g.members[id].core.CompactBefore(g.now)
	return index
}

func TestNoMemberCompactsWhatAnotherOneLacks(t *testing.T) {
	g := newSavedGroup(t)
	all := g.logs[1].LastIndex()
	for _, id := range g.voters {
		if got := g.compactBefore(id); got != all {
			t.Errorf("member %d may compact up to entry %d, want %d, which all have", id, got, all)
		}
	}
	g.cut[3] = true
	g.write(5)
	for _, id := range g.voters[:2] {
		if got := g.compactBefore(id); got != all {
			t.Errorf("while a member lacks entries from %d on, member %d may compact up to %d", all+1, id, got)
		}
	}
	g.now = g.now.Add(g.config.AbsentReplicaWait + time.Second)
	g.heartbeat()
	g.heartbeat()
	for _, id := range g.voters[:2] {
		if got, want := g.compactBefore(id), g.logs[1].LastIndex(); got != want {
			t.Errorf("after a long absence, member %d may compact up to entry %d, want %d", id, got, want)
		}
	}
}

func TestLeaderWithAFullDiskWaitsOnlyForMembersThatRespond(t *testing.T) {
	g := newSavedGroup(t)
	all, leader := g.logs[1].LastIndex(), g.members[1].core
	g.cut[3] = true
	g.write(5)
	leader.SkipAbsentMembers(g.now)
	if got := g.compactBefore(1); got != all {
		t.Errorf("beside a member that has just responded: got entry %d, want %d", got, all)
	}
	g.now = g.now.Add(time.Minute)
	g.heartbeat()
	leader.SkipAbsentMembers(g.now)
	g.heartbeat()
	for _, id := range g.voters[:2] {
		if got, want := g.compactBefore(id), g.logs[1].LastIndex(); got != want {
			t.Errorf("member %d may compact up to entry %d, want %d", id, got, want)
		}
	}
}

type sharedHealth struct{ leadership.Health }

func (sharedHealth) Shared() bool { return true }

func TestFullFollowerThatTheLeaderNeedsDoesNotWaitForAnAbsentMember(t *testing.T) {
	g := newSavedGroup(t)
	for _, d := range g.members {
		d.core.Health, d.core.TopicConfig.Compact = sharedHealth{d.core.Health}, true
	}
	g.cut[3] = true
	g.write(5)
	want := g.logs[2].LastIndex()
	g.members[2].core.Room = func(int) error { return errNoRoom }
	g.write(1)
	g.now = g.now.Add(time.Minute)
	g.heartbeat()
	g.heartbeat()
	if got := g.compactBefore(2); got < want {
		t.Errorf("the full follower may compact up to entry %d, want at least %d", got, want)
	}
}

func TestOnlySavedEntriesAreCompacted(t *testing.T) {
	g := newGroup(t, 1)
	g.elect(1)
	g.append(1, -1, -1, 1)
	g.deliverAll()
	if got := g.compactBefore(1); got != 0 {
		t.Errorf("without a saved state, entries up to %d may be compacted", got)
	}
	g.members[1].core.Saved(1)
	if got := g.compactBefore(1); got != 1 {
		t.Errorf("with a saved state of entry 1, entries up to %d may be compacted", got)
	}
}

// No leader lasts for as long as the wait.
func TestWaitForAbsentMemberOutlastsLeaders(t *testing.T) {
	g := newSavedGroup(t)
	g.config.Compact, g.config.AbsentReplicaWait = true, 10*time.Minute
	all := g.logs[1].LastIndex()
	g.cut[3] = true
	g.write(5)
	sealed := g.logs[1].LastIndex()
	for _, id := range g.voters[:2] {
		g.logs[id].Now = func() time.Time { return g.now }
		if err := g.logs[id].Roll(); err != nil {
			t.Fatal(err)
		}
	}
	g.write(1)
	for _, want := range []uint64{all, sealed} {
		g.restart(1, g.membership(1))
		g.now = g.now.Add(time.Minute)
		g.elect(1)
		g.now = g.now.Add(5 * time.Minute)
		g.write(1)
		g.heartbeat()
		if got := g.compactBefore(2); got != want {
			t.Errorf("the follower may compact up to entry %d, want %d", got, want)
		}
	}
}

// The group was idle for longer than the wait before the member left, and has no ticks without it either.
func TestTicklessGroupWaitsForAbsentMemberAndThenCompacts(t *testing.T) {
	g := newTicklessGroup(t)
	leader, follower, all := g.members[1].core, g.members[2].core, g.logs[1].LastIndex()
	leader.TopicConfig.Compact = true
	g.now = g.now.Add(2 * g.config.AbsentReplicaWait)
	g.isolate(3)
	g.append(1, -1, -1, 1)
	g.run(electionTicks)
	if leader.Ticking() || follower.shared != all {
		t.Fatalf("got ticking=%v and compaction up to entry %d, want false and %d", leader.Ticking(), follower.shared, all)
	}
	g.now = g.now.Add(g.config.AbsentReplicaWait)
	leader.Retain(g.now)
	g.run(electionTicks)
	if want := g.logs[1].LastIndex(); follower.shared != want {
		t.Errorf("after the wait the follower may compact up to entry %d, want %d", follower.shared, want)
	}
}
