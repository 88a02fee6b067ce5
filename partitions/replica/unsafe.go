package replica

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal"
)

// A group whose majority is lost for good elects no leader, and only an operator can know that it is lost. The replica
// chosen to continue then appends an entry to its log without the consent of any other member. From that entry on it is
// the only voter, and it takes everything before the entry as committed. The entry is a membership change with the
// explicit transition, which no other change has, and names the survivor in its context. Every replica that replays the
// log later derives the same members from it.
//
// The former members may not come back: together they could have elected another leader meanwhile. They are banned:
// their messages are refused, and they are never added again. Raft ids are issued once, so a replica that replaces one
// of them has another id.

// reportRecovered has a leader report, once in its term, which members an unsafe recovery has banned.
func (c *Core) reportRecovered(out *Ready) {
	if len(c.members.bannedIDs) > 0 && c.bansReported != c.term && c.Leads() {
		c.bansReported = c.term
		out.Recovered = &Recovered{Voters: slices.Clone(c.members.conf.Voters), Banned: slices.Clone(c.members.bannedIDs)}
	}
}

// Remains returns what RecoverUnsafe would continue with. A replica that has not reached its own addition in the log has nothing: it
// does not know all the members that it would have to ban.
func (c *Core) Remains() msg.Remains {
	r := msg.Remains{RaftID: c.Self, Leads: c.role == msg.Leader, Missing: c.Owner.Missing && c.last == 0}
	if c.members.has(c.Self) {
		r.Term, r.Index = c.termAt(c.last), c.last
	}
	return r
}

// RecoverUnsafe returns what to write and to sync so that this replica is the only voter when it is opened again. A
// quarantined replica then takes part in its group again.
func (c *Core) RecoverUnsafe(now time.Time) (Ready, error) {
	switch {
	case c.damage != nil && !c.quarantine.active:
		return Ready{}, c.damage
	case c.quarantine.hasLeader(now, c.TickInterval):
		return Ready{}, msg.Errorf(kerr.ElectionNotNeeded,
			"making this replica the only voter of partition %s of %s: the others have a leader, and this one is being replaced; it "+
				"needs no recovery", c.ID, c.Topic)
	case c.lead != raft.None:
		return Ready{}, msg.Errorf(kerr.ElectionNotNeeded,
			"making this replica the only voter of partition %s of %s: node %d leads it; it needs no recovery", c.ID, c.Topic,
			c.NodeOf(c.lead))
	case !c.members.has(c.Self):
		return Ready{}, msg.Errorf(kerr.InvalidRequest,
			"making this replica the only voter of partition %s of %s: it is not a member of its group; choose one that is", c.ID, c.Topic)
	}
	c.Logger.Warn().Uint64("survivor", c.Self).Any("banned", c.members.places).Uint64("behind", c.last).Uint64("committed", c.commit).
		Msg("an operator makes this replica the only voter of its group; what the other members had and this one has not is lost")
	if c.Owner.Missing { // its terms were lost with its directory
		return c.becomeOnlyVoter(uint64(msg.EpochAfterLoss(c.Epoch(), now)))
	}
	return c.becomeOnlyVoter(c.term + 1)
}

// becomeOnlyVoter returns what to write and to sync so that this replica is the only voter when it is opened again.
func (c *Core) becomeOnlyVoter(term uint64) (Ready, error) {
	survivor := []msg.Placed{{Node: c.members.node(c.Self), RaftID: c.Self}}
	forced, err := newMemberChange(survivor, newConfChange(raftpb.ConfChangeAddNode, c.Self))
	if err != nil {
		return Ready{}, err
	}
	forced.Transition = raftpb.ConfChangeTransitionJointExplicit.Enum()
	data, err := proto.Marshal(forced)
	if err != nil {
		return Ready{}, fmt.Errorf("encoding the survivor: %w", err)
	}
	e := &raftpb.Entry{Type: raftpb.EntryConfChangeV2.Enum(), Index: new(c.last + 1), Term: &term, Data: data}
	c.cached = c.TopicConfig.WriteCaching
	owner := c.currentOwner()
	return Ready{
		Owner: &owner,
		First: c.last + 1, Frames: []wal.Frame{frameOf(e, c.next)},
		HardState: &wal.HardState{Term: term, Vote: c.Self, Commit: c.last + 1},
	}, nil
}

// applyUnsafeRecovery makes the survivor of an unsafe recovery the only member, and bans the others.
func (c *Core) applyUnsafeRecovery(survivor uint64) {
	if c.members.joint() {
		c.members.conf = c.rn.ApplyConfChange(&raftpb.ConfChangeV2{})
	}
	steps := []*raftpb.ConfChangeSingle{newConfChange(raftpb.ConfChangeAddNode, survivor)}
	for _, p := range c.members.places {
		if p.RaftID == survivor {
			continue
		}
		steps = append(steps, newConfChange(raftpb.ConfChangeRemoveNode, p.RaftID))
		if !c.members.banned(p.RaftID) {
			c.members.bannedIDs = append(c.members.bannedIDs, p.RaftID)
		}
	}
	if slices.ContainsFunc(c.move.wanted, func(p msg.Placed) bool { return c.members.banned(p.RaftID) }) {
		c.move.wanted = nil // it was assigned before the recovery
	}
	c.rn.ApplyConfChange(&raftpb.ConfChangeV2{Transition: raftpb.ConfChangeTransitionJointExplicit.Enum(), Changes: steps})
	c.members.conf = c.rn.ApplyConfChange(&raftpb.ConfChangeV2{})
}

// banned reports whether an unsafe recovery has excluded a raft id.
func (m *membership) banned(id uint64) bool { return slices.Contains(m.bannedIDs, id) }
