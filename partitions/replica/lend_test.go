package replica

import (
	"slices"
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica/replicatest"
)

// ledGroup returns a group of three that member 1 leads, and in which nothing is in flight.
func ledGroup(t *testing.T) *group {
	g := newGroup(t, 1, 2, 3)
	g.elect(1)
	g.append(1, 5, 0, 1)
	g.deliverAll()
	return g
}

// holdEntriesTo takes the messages with entries for a member off the wire, as if they waited in the queue of a link.
func (g *group) holdEntriesTo(id uint64) (held []*raftpb.Message) {
	g.wire = slices.DeleteFunc(g.wire, func(m *raftpb.Message) bool {
		if m.GetTo() != id || len(m.GetEntries()) == 0 {
			return false
		}
		held = append(held, m)
		return true
	})
	if len(held) == 0 {
		g.t.Fatalf("no entries are on their way to member %d", id)
	}
	return held
}

func checkIntact(t *testing.T, held []*raftpb.Message) {
	t.Helper()
	for _, m := range held {
		for _, e := range m.GetEntries() {
			if err := checkEntry(e); err != nil {
				t.Errorf("entry %d waits for its link and has %v, want it intact", e.GetIndex(), err)
			}
		}
	}
}

func TestFrameIsReusedOnceAllMembersHaveAcknowledgedIt(t *testing.T) {
	g := ledGroup(t)
	frames := g.members[1].frames
	g.cut[3] = true
	g.append(1, 5, 1, 1)
	g.deliverAll()
	if got := frames.taken - frames.given; got != 1 {
		t.Errorf("%d frames are in use while a member lacks one, want 1", got)
	}
	g.cut[3], g.wire = false, g.lost
	g.deliverAll()
	if got := frames.taken - frames.given; got != 0 {
		t.Errorf("%d frames are in use when all members have them, want 0", got)
	}
}

func TestFrameThatMayWaitForALinkIsNotReused(t *testing.T) {
	for name, then := range map[string]func(g *group){
		"the member gets it a second time": func(g *group) { g.append(1, 5, 2, 1) },
		"the link is said to be broken": func(g *group) {
			g.cut[3] = true
			g.members[1].core.PeerDown(msg.NodeID(3), g.now)
		},
		"the member leaves": func(g *group) { g.cut[3] = true; g.assign(1, 2) },
		"another member is elected": func(g *group) {
			g.deliverAll()
			g.cut[1] = true
			g.elect(2)
			g.cut[1] = false
		},
		"the member gets it with a snapshot": func(g *group) {
			g.members[1].core.SnapshotMessage(3, &raftpb.Snapshot{}) // as for a repair, of which raft knows nothing
			g.cut[3] = true
			g.deliverAll()
			c := g.members[1].core
			ack := &raftpb.Message{Type: raftpb.MsgAppResp.Enum(), From: new(uint64(3)), To: &c.Self, Term: new(c.term), Index: new(c.last)}
			if err := c.Step(ack, 3, g.now); err != nil {
				g.t.Fatal(err)
			}
			g.drive(1)
		},
		"the member is slow": func(g *group) {
			g.cut[3] = true
			g.append(1, -1, 0, 200_000) // more than the ring keeps
		},
	} {
		t.Run(name, func(t *testing.T) {
			g := ledGroup(t)
			g.append(1, 5, 1, 1)
			held := g.holdEntriesTo(3)
			then(g)
			g.run(5)
			checkIntact(t, held)
		})
	}
}

func TestFramesAreReusedWhileAMemberIsDown(t *testing.T) {
	g := ledGroup(t)
	g.cut[3] = true
	g.members[1].core.PeerDown(msg.NodeID(3), g.now)
	g.append(1, 5, 1, 1) // raft sends this one as a probe
	g.deliverAll()
	frames := g.members[1].frames
	before := frames.given
	g.append(1, 5, 2, 1)
	g.deliverAll()
	if got := frames.given - before; got != 1 {
		t.Errorf("%d frames were released, want 1", got)
	}
}

func TestFrameIsKeptUntilItsLeaderHasAppliedIt(t *testing.T) {
	g := ledGroup(t)
	r := g.append(1, 5, 1, 1)
	for len(g.wire) > 0 { // only the disks of the followers work
		g.deliver(0)
		g.flush(2, -1)
		g.flush(3, -1)
	}
	if !r.answered || r.Err != nil {
		t.Fatalf("answered %v, error %v; want it committed by the followers", r.answered, r.Err)
	}
	if frames := g.members[1].frames; frames.taken-frames.given != 1 {
		t.Errorf("%d frames are in use, want 1", frames.taken-frames.given)
	}
	g.deliverAll()
	g.checkSame()
}

func TestTwoProposalsOfOneReadyKeepTheirFrames(t *testing.T) {
	g := ledGroup(t)
	c := g.members[1].core
	for seq := range int32(2) {
		r := &request{}
		r.Append = msg.Append{Batches: batches(replicatest.Batch(5, 0, 1+seq, 1, 1)), Acks: -1, LeaderEpoch: -1, Sink: r}
		c.Append(&r.Append)
		c.Propose(g.now)
	}
	g.drive(1)
	g.deliverAll()
	if got := c.State(g.now).HighWatermark; got != 3 {
		t.Errorf("the high watermark is %d, want 3", got)
	}
	g.checkSame()
}

func TestFormerLeaderHoldsNoLentFrames(t *testing.T) {
	g := ledGroup(t)
	g.cut[1] = true
	g.append(1, 5, 1, 1)
	g.isolate(1)
	g.tick(1, 3*electionTicks)
	if got := g.members[1].core.loans.bytes; got != 0 {
		t.Errorf("%d bytes are lent, want 0", got)
	}
}
