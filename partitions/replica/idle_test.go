package replica

import (
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica/replicatest"
	"github.com/troupe/troupe/wal"
)

// Until the first sync, a node that is killed would start with the log as it was when it was closed.
func TestResumedLeaderAnswersNothingBeforeItsFirstSync(t *testing.T) {
	g := newGroup(t, 1)
	g.elect(1)
	g.append(1, 5, 0, 1)
	g.deliverAll()
	d := g.resume(1)
	if !d.core.Leads() {
		t.Fatal("the replica does not lead without a sync")
	}
	first := g.appendWithOneAck(1)
	if first.answered {
		t.Error("the first request with acks=1 was answered before any sync")
	}
	g.flush(1, -1)
	d.core.Answer()
	if !first.answered || first.Err != nil || first.Base != 1 {
		t.Errorf("after the sync: answered %v with offset %d, %v, want offset 1", first.answered, first.Base, first.Err)
	}
	if next := g.appendWithOneAck(1); !next.answered || next.Err != nil {
		t.Errorf("the next request was answered %v, %v, want that it does not wait for a sync", next.answered, next.Err)
	}
}

// A node never starts with such a log as it was when it was closed.
func TestResumedLeaderWithWriteCachingAnswersWithoutSync(t *testing.T) {
	g := newGroup(t, 1)
	g.config.WriteCaching = true
	g.open(1)
	g.elect(1)
	g.append(1, 5, 0, 1)
	g.deliverAll()
	g.resume(1)
	if a := g.appendWithOneAck(1); !a.answered || a.Err != nil {
		t.Errorf("the first request with acks=1 was answered: %v, %v, want that it does not wait for a sync", a.answered, a.Err)
	}
}

// appendWithOneAck appends a record at a member with acks=1.
func (g *group) appendWithOneAck(id uint64) *request {
	r := &request{}
	r.Append = msg.Append{Batches: batches(replicatest.Batch(-1, 0, 0, 1, 1)), Acks: 1, LeaderEpoch: -1, Sink: r}
	g.members[id].core.Append(&r.Append)
	g.drive(id)
	return r
}

// resume opens a member again that was closed while it led alone.
func (g *group) resume(id uint64) *driver {
	g.t.Helper()
	d, err := newLinkedDriver(id, g.founders, g.logs[id], g.config, g.linksOf(id), g.now)
	if err != nil {
		g.t.Fatal(err)
	}
	config := d.core.Config
	config.Resume = true
	if d.core, err = New(config, g.now); err != nil {
		g.t.Fatal(err)
	}
	g.members[id] = d
	g.drive(id)
	if err := d.core.Campaign(); err != nil {
		g.t.Fatal(err)
	}
	g.drive(id)
	return d
}

// The producer's state comes from the entries after the saved state.
func TestResumedLeaderContinuesWhereItWasClosed(t *testing.T) {
	g := newGroup(t, 1)
	g.elect(1)
	for seq := range int32(3) {
		g.append(1, 5, seq, 1)
	}
	g.deliverAll()
	epoch, last := g.members[1].core.Epoch(), g.logs[1].LastIndex()
	d := g.resume(1)
	if got := g.logs[1].LastIndex(); got != last {
		t.Errorf("the log ends with entry %d, want %d as before", got, last)
	}
	again, next := g.append(1, 5, 2, 1), g.append(1, 5, 3, 1)
	g.deliverAll()
	if again.Err != nil || again.Base != 2 {
		t.Errorf("the last batch, sent again, got offset %d, %v, want 2", again.Base, again.Err)
	}
	if next.Err != nil || next.Base != 3 {
		t.Errorf("the next batch got offset %d, %v, want 3", next.Base, next.Err)
	}
	if got := d.core.Epoch(); got != epoch {
		t.Errorf("the epoch is %d, want %d as before", got, epoch)
	}
}

func TestResumedLeaderGetsMembers(t *testing.T) {
	g := newGroup(t, 1)
	g.elect(1)
	g.append(1, 5, 0, 1)
	g.deliverAll()
	g.resume(1)
	g.join(2)
	g.assign(1, 2)
	g.run(50)
	if got, want := g.membership(1), g.membership(2); got != want {
		t.Errorf("the members are %s at the leader and %s at the new member", got, want)
	}
	g.checkSame()
}

// The log ends with the changes that left this member alone, and there is no saved state after them.
func TestLeaderResumesAfterChangesOfMembers(t *testing.T) {
	for name, founders := range map[string][]uint64{"from one member": {1}, "from two members": {1, 2}} {
		t.Run(name, func(t *testing.T) {
			g := newGroup(t, founders...)
			g.elect(1)
			g.append(1, 5, 0, 1)
			if len(founders) == 1 {
				g.join(2)
				g.assign(1, 2)
				g.run(50)
			}
			g.assign(1)
			g.run(50)
			g.logs[1].States = nil
			members, epoch := g.membership(1), g.members[1].core.Epoch()
			c := g.resume(1).core
			g.deliverAll()
			if got := g.membership(1); got != members || !c.Leads() || c.Epoch() != epoch {
				t.Errorf("it has the members %s and leads: %v, in epoch %d, want %s and epoch %d as before", got, c.Leads(), c.Epoch(),
					members, epoch)
			}
		})
	}
}

func TestReplicaResumesOnlyInTermThatItLed(t *testing.T) {
	for name, c := range map[string]struct {
		last wal.HardState
		want int32
	}{
		"another one got its vote": {wal.HardState{Term: 3, Vote: 2}, 4},
		"it was not elected":       {wal.HardState{Term: 3, Vote: 1}, 3},
	} {
		t.Run(name, func(t *testing.T) {
			g := newGroup(t, 1)
			g.elect(1)
			g.logs[1].SyncLater(&c.last)
			d := g.resume(1)
			g.deliverAll()
			if got := d.core.Epoch(); got != c.want || !d.core.Leads() {
				t.Errorf("it leads: %v, in epoch %d, want %d", d.core.Leads(), got, c.want)
			}
		})
	}
}
