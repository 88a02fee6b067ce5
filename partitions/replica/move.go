package replica

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/leadership"
	"github.com/troupe/troupe/wal"
)

// move tracks the change to the members that were assigned to the group. Every replica knows the assignment; the leader
// carries it out.
type move struct {
	// wanted are the assigned members, nil before the first Assign. They include a voter, and no raft id twice.
	wanted []msg.Placed
	// number is the Move number of that Assign.
	number uint64
	// factor is the number of members in the last Assign, even if a recovery has overtaken it.
	factor int
	// changeIndex is the index of the membership change applied last. majorityHasChange is when a majority was first
	// known to have it.
	changeIndex       uint64
	majorityHasChange time.Time
	// checkStarted is when the leader last began to check that the wanted members answer, which it does before it
	// removes others.
	checkStarted time.Time
	// proposedIndex is the index of the membership change proposed last. No other one is proposed until it is applied.
	proposedIndex uint64
	// The log has no membership change after the index lastChangeInLog. syncDue is true until a sync for the change
	// applied last was requested.
	lastChangeInLog uint64
	syncDue         bool
	// done: the group has the wanted members. reportDue: this has yet to be reported.
	done, reportDue bool
	// jointTicks counts the ticks for which raft has not left a joint configuration by itself.
	jointTicks int
}

// Assign sets the members that the group is to have. A repeated Assign is reported again once the group has them.
func (c *Core) Assign(a *msg.Assign, now time.Time) {
	c.move.factor = len(a.Members)
	c.leadership.DropFromISR(func(p *leadership.Follower) bool { return slices.Contains(a.Gone, p.ID()) }, now)
	why := invalidMembers(a.Members)
	if slices.ContainsFunc(a.Members, func(p msg.Placed) bool { return c.members.banned(p.RaftID) }) {
		why = "an unsafe recovery has left one of them behind; it can only come back under another raft id"
	}
	if why != "" {
		c.Logger.Error().Str("why", why).Msg("members that can't be were assigned; the group stays as it is")
		return
	}
	if !slices.Equal(c.move.wanted, a.Members) {
		c.move.checkStarted = time.Time{}
		c.forgetDepartures()
	}
	c.move.wanted, c.move.number, c.move.done = a.Members, a.Move, false
	if c.advanceMove(now); !c.move.done && c.role == msg.Leader {
		c.leadership.ResumeTicks() // the remaining steps need ticks
	}
}

// invalidMembers returns why these can't be the members of a group, or "" if they can.
func invalidMembers(members []msg.Placed) string {
	voters := 0
	seen := map[uint64]bool{}
	for _, p := range members {
		if p.RaftID == 0 || seen[p.RaftID] {
			return "a raft id is zero or named twice"
		}
		seen[p.RaftID] = true
		if !p.Learner {
			voters++
		}
	}
	if voters == 0 {
		return "nobody would vote"
	}
	return ""
}

// advanceMove takes the next step towards the wanted members, if this replica leads and the previous step is complete.
func (c *Core) advanceMove(now time.Time) {
	c.admitJoining(now)
	if c.move.wanted == nil || !c.Leads() || c.move.done || c.applied < c.move.proposedIndex || c.transfer.to != 0 {
		return
	}
	if c.members.joint() {
		c.leaveJoint()
		return
	}
	c.move.jointTicks = 0
	next := planMove(&c.members, c.move.wanted, c.Self, func(id uint64) bool { return c.leadership.CaughtUpRecently(id, now) })
	if next.steps != nil { // the check starts only now, so that its result is recent when members are removed
		next = planMove(&c.members, c.move.wanted, c.Self, func(id uint64) bool {
			return c.leadership.CaughtUpRecently(id, now) &&
				c.answeredCheck(id, now)
		})
	}
	switch {
	case next.done:
		if c.changeIsKnown(now, func(p *peer) bool { return now.Sub(p.Heard()) <= msg.FreshInterval }) {
			c.move.done, c.move.reportDue = true, true
		}
	case c.isJoining(next.leader):
		// It would not campaign before it knows of its vote, and the partition would be unavailable until the transfer times out.
	case c.awaitsDeparture(next, now):
	case next.leader != 0:
		c.transferLeadership(next.leader, now)
	case next.steps != nil:
		c.proposeStep(next)
	}
}

// changeIsKnown reports whether the members know that the change applied last is committed, and will still know it
// after a power failure: they have the entry, and have answered a message that was sent after a majority was known to
// have it (persistChange). Members that don't know it still count votes by the previous configuration. If the move were
// reported earlier and this leader were lost, they could not continue without the replicas that have left. A member
// that is away or not awaited is not waited for, but a majority is: it may lack entries that others have, and then
// could not lead them.
func (c *Core) changeIsKnown(now time.Time, awaited func(*peer) bool) bool {
	learned, ok := c.members.voters().QuorumTime(func(id uint64) time.Time { return c.ackedWithChange(id, now) })
	switch {
	case c.onlyMember, !ok:
		return ok
	case c.move.majorityHasChange.IsZero():
		c.move.majorityHasChange = now
		return false
	}
	for i := range c.peers {
		if p := &c.peers[i]; !p.Down() && c.members.votes(p.ID()) && awaited(p) &&
			!c.ackedWithChange(p.ID(), now).After(c.move.majorityHasChange) {
			return false
		}
	}
	return learned.After(c.move.majorityHasChange)
}

// ackedWithChange returns when the latest message that a member has answered was sent, or zero if the member lacks the
// change applied last.
func (c *Core) ackedWithChange(id uint64, now time.Time) time.Time {
	if id == c.Self {
		if c.knowsChange() {
			return now
		}
		return time.Time{}
	}
	if p := c.peers.find(id); p != nil && p.Match() >= c.move.changeIndex {
		return p.Acked()
	}
	return time.Time{}
}

// persistChange makes it durable that a change that was just applied is committed. Until then, this replica's answers
// to heartbeats omit when the heartbeat was sent. So the leader does not count this replica among those that know of
// the commit (ackedWithChange), and the answers do not renew its lease.
func (c *Core) persistChange(out *Ready) {
	if c.move.syncDue {
		out.HardState = &wal.HardState{Term: c.term, Vote: c.vote, Commit: c.commit}
		if out.Sync != SyncNow {
			out.Sync = SyncNow
			c.syncs.requested++
		}
		c.syncs.memberChange, c.move.syncDue = c.syncs.requested, false
	}
	if c.knowsChange() {
		return
	}
	for _, m := range out.Messages {
		if m.GetType() == raftpb.MsgHeartbeatResp {
			m.Context = nil
		}
	}
}

// knowsChange reports whether this replica has applied all membership changes that it knows to be committed, and has
// stored durably that they are.
func (c *Core) knowsChange() bool {
	return c.syncs.durable >= c.syncs.memberChange && c.applied >= min(c.move.lastChangeInLog, c.commit)
}

// answeredCheck reports whether a member has answered a message that was sent since the check began. Until it has, it
// may just have lost its disk, and the replicas about to be removed would be missed. The check begins anew when the
// answers take long.
func (c *Core) answeredCheck(id uint64, now time.Time) bool {
	if c.move.checkStarted.IsZero() || now.Sub(c.move.checkStarted) > msg.FreshInterval {
		c.move.checkStarted = now
	}
	p := c.peers.find(id)
	return id == c.Self || p != nil && p.Acked().After(c.move.checkStarted)
}

// leaveJoint leaves a joint configuration that raft did not leave by itself, for example because leadership was being
// transferred.
func (c *Core) leaveJoint() {
	if c.move.jointTicks++; c.move.jointTicks < heartbeatTicks+1 {
		return
	}
	c.move.jointTicks = 0
	c.tryProposeMembers(&raftpb.ConfChangeV2{})
}

func (c *Core) proposeStep(next moveStep) {
	change, err := newMemberChange(next.to, next.steps...)
	if err != nil {
		c.Logger.Error().Err(err).Msg("a change of members could not be proposed")
		return
	}
	c.move.checkStarted = time.Time{}
	c.Logger.Info().Any("members", next.to).Msg("changing the group's members")
	c.tryProposeMembers(change)
}

func (c *Core) tryProposeMembers(change *raftpb.ConfChangeV2) {
	if err := c.ProposeMembers(change); err != nil {
		c.Logger.Debug().Err(err).Msg("a change of members waits for a leader")
	}
}

// moveStep is the next action towards the wanted members. The zero step means to wait.
type moveStep struct {
	done   bool
	leader uint64 // raft id of the member that has to take over leadership first
	steps  []*raftpb.ConfChangeSingle
	to     []msg.Placed // the members once steps are applied
}

// planMove decides the next step from the members m to the wanted ones. self is this replica, which leads; fresh
// reports whether a member is caught up.
//
//	wanted replicas are missing   add them as learners
//	all are members               wait until the new voters are caught up, and so is a majority of the future voters
//	the leader is to be removed   transfer leadership to a member that stays; if none is caught up, remove the leader
//	                              last, in a change of its own
//	otherwise                     one change to exactly the wanted members
func planMove(m *membership, wanted []msg.Placed, self uint64, fresh func(uint64) bool) moveStep {
	if missing := missingMembers(m, wanted); len(missing) > 0 {
		return addLearners(m, missing)
	}
	var steps []*raftpb.ConfChangeSingle
	voters, ready, successor := 0, 0, uint64(0)
	for _, p := range wanted {
		if p.Learner {
			continue
		}
		voters++
		is := m.votes(p.RaftID)
		switch {
		case fresh(p.RaftID):
			ready++
			if is && successor == 0 {
				successor = p.RaftID
			}
		case !is:
			return moveStep{}
		}
		if !is {
			steps = append(steps, newConfChange(raftpb.ConfChangeAddNode, p.RaftID))
		}
	}
	if ready <= voters/2 {
		return moveStep{}
	}
	to := wanted
	leaves := !slices.ContainsFunc(wanted, func(p msg.Placed) bool { return p.RaftID == self && !p.Learner })
	if leaves && successor != 0 {
		return moveStep{leader: successor}
	}
	for _, p := range m.places {
		i := slices.IndexFunc(wanted, func(w msg.Placed) bool { return w.RaftID == p.RaftID })
		switch {
		case leaves && p.RaftID == self:
			to = append(slices.Clone(wanted), p)
		case i < 0:
			steps = append(steps, newConfChange(raftpb.ConfChangeRemoveNode, p.RaftID))
		case wanted[i].Learner && !p.Learner:
			steps = append(steps, newConfChange(raftpb.ConfChangeAddLearnerNode, p.RaftID))
		}
	}
	return moveStep{done: len(steps) == 0, steps: steps, to: to}
}

// missingMembers returns the wanted replicas that are not members yet, as learners.
func missingMembers(m *membership, wanted []msg.Placed) []msg.Placed {
	var out []msg.Placed
	for _, p := range wanted {
		if !m.has(p.RaftID) {
			p.Learner = true
			out = append(out, p)
		}
	}
	return out
}

// addLearners returns the step that adds new members as learners.
func addLearners(m *membership, missing []msg.Placed) moveStep {
	s := moveStep{to: slices.Concat(m.places, missing)}
	for _, p := range missing {
		s.steps = append(s.steps, newConfChange(raftpb.ConfChangeAddLearnerNode, p.RaftID))
	}
	return s
}

func newConfChange(what raftpb.ConfChangeType, id uint64) *raftpb.ConfChangeSingle {
	return &raftpb.ConfChangeSingle{Type: what.Enum(), NodeId: new(id)}
}
