package replica

import (
	"slices"

	"go.etcd.io/raft/v3/confchange"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
	"google.golang.org/protobuf/proto"

	"github.com/troupe/troupe/actors/msg"
)

// A group of two voters needs both of them for a majority. When one is damaged, has forgotten what it acknowledged, or
// has lost its disk, there is no leader that could help it. However, both have acknowledged everything that is
// committed. So the healthy replica has all of it, and may continue alone as soon as it is certain that the other one
// will never vote again:
//
//	damaged     asks the other replica whether it has everything that is committed (leaveRequest, leaveGranted),
//	            gives up its vote durably, and reports that (voteGivenUp)
//	forgetful   has given up its vote already, and reports that
//	new         was created in place of a lost replica, and reports it for that one: its raft id is never used again
//	healthy     waits until it knows no leader, and makes itself the only voter, as after an operator's recovery
//	            (unsafe.go): this bans the other replica, and the controller puts a new one in its place
//
// During a membership change there are two sets of voters. Majorities of both have to acknowledge, so it is enough to
// be one of two in either set.
//
// Once the healthy replica continues alone, there is no other copy of its log: damage in it that no reader has found
// yet can't be repaired any more.

// partners returns the other voter of each set of two voters that includes this replica.
func (c *Core) partners() (others []uint64) {
	c.members.voters().Quorums(func(voters []uint64) {
		if at := slices.Index(voters, c.Self); at >= 0 && len(voters) == 2 {
			others = append(others, voters[1-at])
		}
	})
	return others
}

// CanContinueAlone reports whether this replica has everything that was ever committed, and no other member can be
// elected without its vote, provided that no replica of the node with a raft id up to upTo votes any more.
func (c *Core) CanContinueAlone(node msg.NodeID, upTo uint64) bool {
	gone := func(id uint64) bool { return id <= upTo && c.members.node(id) == node }
	return c.damage == nil && len(c.Log.Damage()) == 0 && slices.ContainsFunc(c.partners(), gone) && c.staysNeeded()
}

// staysNeeded reports whether nothing can be committed without this replica after any of the membership changes that it
// has not applied yet, as they may be committed, too.
func (c *Core) staysNeeded() bool {
	conf := c.members.conf
	for next := c.applied + 1; next <= c.last; {
		entries, err := c.store.Entries(next, c.last+1, maxRead)
		if err != nil || len(entries) == 0 {
			return false
		}
		for _, e := range entries {
			if e.GetType() == raftpb.EntryNormal {
				continue
			}
			if conf, err = applyConfChange(conf, e); err != nil || !needs(conf, c.Self) {
				return false
			}
		}
		next += uint64(len(entries))
	}
	return true
}

// needs reports whether every majority of a group includes the voter self.
func needs(conf *raftpb.ConfState, self uint64) bool {
	few := func(voters []uint64) bool { return len(voters) <= 2 && slices.Contains(voters, self) }
	return few(conf.GetVoters()) || few(conf.GetVotersOutgoing())
}

// applyConfChange returns the configuration after a membership change, as raft will compute it.
func applyConfChange(conf *raftpb.ConfState, e *raftpb.Entry) (*raftpb.ConfState, error) {
	change := &raftpb.ConfChangeV2{}
	if err := proto.Unmarshal(e.GetData(), change); err != nil {
		return nil, err
	}
	t := tracker.MakeProgressTracker(1, 0)
	by := confchange.Changer{Tracker: t, LastIndex: 1}
	var err error
	if by.Tracker.Config, by.Tracker.Progress, err = confchange.Restore(by, conf); err != nil {
		return nil, err
	}
	if autoLeave, joint := change.EnterJoint(); change.LeaveJoint() {
		t.Config, t.Progress, err = by.LeaveJoint()
	} else if joint {
		t.Config, t.Progress, err = by.EnterJoint(autoLeave, change.GetChanges()...)
	} else {
		t.Config, t.Progress, err = by.Simple(change.GetChanges()...)
	}
	return t.ConfState(), err
}

// GivenUpTo returns the raft id up to which no replica of this node votes any more. It is 0 if there is nothing to
// report, as this replica is a member that has not given up its vote.
func (c *Core) GivenUpTo() uint64 {
	switch {
	case c.quarantine.active:
		return c.Self
	case c.damage == nil && !c.members.has(c.Self):
		return c.Self - 1
	}
	return 0
}

// ContinueAlone returns what to write and to sync so that this replica is the only voter when it is opened again. Call
// it only if CanContinueAlone reports true and the replica knows no leader.
func (c *Core) ContinueAlone() (Ready, error) {
	c.Logger.Warn().Uint64("survivor", c.Self).Any("banned", c.members.places).
		Msg("the other one of two voters will never vote again; this replica has all that was committed, and continues alone until there " +
			"is another one")
	return c.becomeOnlyVoter(c.term + 1)
}
