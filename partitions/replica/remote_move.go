package replica

import (
	"math"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
)

// A new replica gets no files that are uploaded, so those of a replica that leaves may be the last copy of what the store has lost. That
// replica therefore checks their objects (remote_check.go), and keeps telling the leader from which offset on its files are still needed.
// The leader removes it only when they are not, or when it has these files itself. A leader that leaves checks before it hands over.
//
// A member that reports nothing for msg.InSyncLag, or for any time while it is outside the ISR, counts as a lost disk.

// departureInterval is the time between the reports of a member that leaves.
const departureInterval = msg.FreshInterval / 2

// departure is what a leader knows of a member that leaves.
type departure struct {
	// at is the time of its last report, or when the leader began to wait for the first one.
	at         time.Time
	reported   bool
	neededFrom int64
}

func (m *move) removes(id uint64) bool {
	return m.wanted != nil && !slices.ContainsFunc(m.wanted, func(p msg.Placed) bool { return p.RaftID == id })
}

// forgetDepartures is called when other members are assigned.
func (c *Core) forgetDepartures() {
	for i := range c.peers {
		c.peers[i].departure = departure{}
	}
	if c.tier != nil {
		c.tier.checkedToLeave = false
	}
}

// mustCheckToLeave reports whether this replica leaves, and has files of objects that it has yet to check. A known loss goes first.
func (c *Core) mustCheckToLeave() bool {
	t := c.tier
	return c.move.removes(c.Self) && !t.checkedToLeave && c.tierState().LocalStart < t.remote.End &&
		t.firstLost(c.Log.FirstSegments(1)) == math.MaxInt64
}

// filesNeededFrom returns the offset from which on the files of this replica, which leaves, may be the last copy of uploaded records.
func (c *Core) filesNeededFrom() int64 {
	if !c.HasObjects() {
		return math.MaxInt64
	}
	t, start := c.tier, c.tierState().LocalStart
	if !t.checkedToLeave && start < t.remote.End {
		return start
	}
	return max(start, t.firstLost(c.Log.FirstSegments(1)))
}

// DepartureReport returns what a follower that leaves has to tell the node of its leader now, or nil.
func (c *Core) DepartureReport(now time.Time) (*msg.ReportLocalStart, msg.NodeID) {
	if !c.HasObjects() || !c.move.removes(c.Self) || c.damage != nil || c.role == msg.Leader {
		return nil, msg.NoNode
	}
	last, leader, from := &c.tier.lastReport, c.NodeOf(c.lead), c.filesNeededFrom()
	if leader == msg.NoNode || from == last.neededFrom && now.Sub(last.at) < departureInterval {
		return nil, msg.NoNode
	}
	*last = departure{now, true, from}
	return &msg.ReportLocalStart{Member: c.Self, Term: c.term, LocalStart: from}, leader
}

// awaitsDeparture reports whether a leader's next step has to wait, since it gives up files that may be needed.
func (c *Core) awaitsDeparture(next moveStep, now time.Time) (waits bool) {
	if !c.HasObjects() {
		return false
	}
	if next.leader != 0 {
		return c.move.removes(c.Self) && c.filesNeededFrom() != math.MaxInt64
	}
	for _, step := range next.steps {
		p := c.peers.find(step.GetNodeId())
		if p == nil || step.GetType() != raftpb.ConfChangeRemoveNode || !c.members.votes(p.ID()) || p.Down() {
			continue
		}
		d := &p.departure
		if d.at.IsZero() {
			d.at = now
		}
		needed := d.reported && d.neededFrom < c.tierState().LocalStart || !d.reported && c.leadership.InSync(p.ID(), now)
		waits = waits || needed && now.Sub(d.at) < msg.InSyncLag
	}
	return waits
}
