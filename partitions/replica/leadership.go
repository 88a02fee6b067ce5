package replica

import (
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/leadership"
)

// Leadership returns the replica's lease, promises and ticking. Events for which Core has a method must go to that.
func (c *Core) Leadership() *leadership.Core { return &c.leadership }

// Ticking reports whether the replica needs Ticks. A leader without other members needs none, unless it has to add
// some.
func (c *Core) Ticking() bool {
	if c.quarantine.active {
		return !c.quarantine.leaderHeard.IsZero()
	}
	if c.registrations.waiting() || c.transfer.waits {
		return true
	}
	if c.onlyMember && c.role == msg.Leader && (c.move.wanted == nil || c.move.done) {
		return false
	}
	return c.damage == nil && c.leadership.NeedsTicks()
}

// Tick advances raft's clock. Call it every tick interval while the replica is Ticking.
func (c *Core) Tick(now time.Time) {
	if c.damage != nil {
		c.tickQuarantined(now)
		return
	}
	c.tickRegistrations(now)
	if !c.leadership.BeginTick(now) {
		if c.transfer.waits { // the leader may be tickless
			c.tickTransfer(now)
		}
		return
	}
	if c.rn != nil && !c.tickBallot() {
		c.leadership.TickRaft(now)
	}
	c.tickTransfer(now)
	c.advanceMove(now)
	if c.leadership.EndTick(now) {
		c.ballot.abstains = msg.AbstainTicks
	}
}

// CheckMembers has a tickless leader send heartbeats if a member is overdue or to be probed.
func (c *Core) CheckMembers(now time.Time) {
	if c.leadership.CheckMembers(now) {
		c.Tick(now)
	}
}

// led implements leadership.Replica.
type led struct{ *Core }

func (r led) Raft() *raft.RawNode                       { return r.rn }
func (r led) Term() uint64                              { return r.term }
func (r led) Leader() uint64                            { return r.lead }
func (r led) Last() uint64                              { return r.last }
func (r led) Commit() uint64                            { return r.commit }
func (r led) TermAt(index uint64) uint64                { return r.termAt(index) }
func (r led) Shared() uint64                            { return r.shared }
func (r led) UpdateShared(now time.Time)                { r.updateShared(now) }
func (r led) NeedsStore() bool                          { return r.TopicConfig.Tiering.Enabled }
func (r led) FollowsBurst(now time.Time) bool           { return r.followsBurst(now) }
func (r led) Voters() leadership.Voters                 { return r.members.voters() }
func (r led) RememberSender(id uint64, node msg.NodeID) { r.rememberSender(id, node) }
func (r led) Send(m *raftpb.Message)                    { r.outbox = append(r.outbox, m) }

func (r led) HasStableMembers() bool {
	return !r.members.joint() && (r.move.wanted == nil || r.move.done) && r.applied >= r.move.proposedIndex && r.members.votes(r.Self) &&
		!r.hasJoining()
}
