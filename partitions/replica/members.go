package replica

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/leadership"
)

// membership is a group's configuration, and the nodes of its members. Both change together, by committed entries only,
// and are saved together.
type membership struct {
	conf *raftpb.ConfState
	// places are the members of conf, each once, in the order in which they were assigned: the preferred leader first.
	places []msg.Placed
	// bannedIDs are the raft ids that an unsafe recovery has excluded. None of them is in conf.
	bannedIDs []uint64
	// nodes are the nodes of places, each once. The slice is shared with every State.
	nodes []msg.NodeID
}

// initialMembership returns the initial configuration of a group. It is the same at all of its replicas, also at those
// outside it.
func initialMembership(founders []Voter) membership {
	m := membership{conf: &raftpb.ConfState{}}
	for _, f := range founders {
		m.conf.Voters = append(m.conf.Voters, f.RaftID)
		m.places = append(m.places, msg.Placed{Node: f.Node, RaftID: f.RaftID})
	}
	m.arrange(nil)
	return m
}

// arrange brings places in line with conf. named gives the nodes of members that are new, and the order of all members.
func (m *membership) arrange(named []msg.Placed) {
	known := slices.Concat(named, m.places)
	m.places, m.nodes = nil, nil
	for _, p := range known {
		if !m.has(p.RaftID) || slices.ContainsFunc(m.places, func(q msg.Placed) bool { return q.RaftID == p.RaftID }) {
			continue
		}
		p.Learner = !m.votes(p.RaftID)
		m.places = append(m.places, p)
		if !slices.Contains(m.nodes, p.Node) {
			m.nodes = append(m.nodes, p.Node)
		}
	}
}

// Places lists the group's members. The slice is never modified.
func (c *Core) Places() []msg.Placed { return c.members.places }

// has reports whether a raft id is a member.
func (m *membership) has(id uint64) bool {
	return m.votes(id) || slices.Contains(m.conf.Learners, id)
}

// votes reports whether a member's vote counts, in the incoming or the outgoing configuration.
func (m *membership) votes(id uint64) bool {
	return m.voters().Has(id)
}

func (m *membership) voters() leadership.Voters {
	return leadership.Voters{Incoming: m.conf.Voters, Outgoing: m.conf.VotersOutgoing}
}

// joint reports whether the configuration is joint: then the outgoing voters have to agree, too.
func (m *membership) joint() bool { return len(m.conf.VotersOutgoing) > 0 }

// isOnlyMember reports whether self is the only member.
func (m *membership) isOnlyMember(self uint64) bool {
	c := m.conf
	return len(c.Voters) == 1 && c.Voters[0] == self && len(c.VotersOutgoing)+len(c.Learners)+len(c.LearnersNext) == 0
}

// node returns the node of a member, or NoNode.
func (m *membership) node(id uint64) msg.NodeID {
	for _, p := range m.places {
		if p.RaftID == id {
			return p.Node
		}
	}
	return msg.NoNode
}

// voterIndex returns a voter's position among the voters, from 0 on, or -1 if it is none. It spreads over time what all
// voters would otherwise do at once.
func (m *membership) voterIndex(id uint64) int { return slices.Index(m.conf.Voters, id) }

// newMemberChange returns an entry that changes the members. Its context lists the future members as JSON, so that
// every replica that applies it knows their nodes.
func newMemberChange(to []msg.Placed, steps ...*raftpb.ConfChangeSingle) (*raftpb.ConfChangeV2, error) {
	context, err := json.Marshal(to)
	if err != nil {
		return nil, fmt.Errorf("encoding the members: %w", err)
	}
	return &raftpb.ConfChangeV2{Changes: steps, Context: context}, nil
}

// maxUnknownSenders is more than the number of replicas that send something to a replica that does not know them yet:
// its leader, and candidates.
const maxUnknownSenders = 8

// rememberSender remembers the node of a sender that is not known as a member. A replica that replays the log of a
// group that has moved has to answer members that it has not reached in the log yet.
func (c *Core) rememberSender(id uint64, node msg.NodeID) {
	if c.NodeOf(id) == node {
		return
	}
	if len(c.unknownSenders) == maxUnknownSenders {
		c.unknownSenders = slices.Delete(c.unknownSenders, 0, 1)
	}
	c.unknownSenders = append(c.unknownSenders, msg.Placed{Node: node, RaftID: id})
}

// applyMembers applies a committed membership change to the configuration.
func (c *Core) applyMembers(e *raftpb.Entry, now time.Time) error {
	change := &raftpb.ConfChangeV2{}
	if err := proto.Unmarshal(e.GetData(), change); err != nil {
		return fmt.Errorf("decoding a change of members: %w", err)
	}
	var named []msg.Placed
	if len(change.GetContext()) > 0 {
		if err := json.Unmarshal(change.GetContext(), &named); err != nil {
			return fmt.Errorf("decoding where members live: %w", err)
		}
	}
	voters, inSync := c.members.conf.Voters, c.countInSync(now)
	if change.GetTransition() == raftpb.ConfChangeTransitionJointExplicit && len(named) == 1 {
		c.applyUnsafeRecovery(named[0].RaftID)
	} else {
		c.members.conf = c.rn.ApplyConfChange(change)
	}
	c.members.arrange(named)
	c.move.changeIndex, c.move.majorityHasChange, c.move.syncDue = e.GetIndex(), time.Time{}, true
	c.handleMemberChange(now)
	c.markJoining(voters, inSync)
	c.maintenance.saveNow, c.maintenance.memberChange = true, e.GetIndex()
	return nil
}

// handleMemberChange updates what depends on the configuration after it has changed.
func (c *Core) handleMemberChange(now time.Time) {
	c.move.done = false
	c.leadership.BeginRound(now)
	if c.transfer.to != 0 && !c.members.votes(c.transfer.to) {
		c.endTransfer(now) // raft ends the transfer, too, but not while a vote of the outgoing configuration counts
	}
	wasOnlyMember := c.onlyMember
	c.onlyMember = c.members.isOnlyMember(c.Self)
	if c.peers != nil {
		c.leadership.SetMembers(c.members.places)
		c.updatePeers()
	}
	if wasOnlyMember && !c.onlyMember {
		c.leadership.NoteFirstFollowers(now)
	}
}

// ProposeMembers proposes a membership change. Its outcome shows in Members.
func (c *Core) ProposeMembers(change *raftpb.ConfChangeV2) error {
	if err := c.checkLeads(-1, "proposing members"); err != nil {
		return err
	}
	err := c.startRaftAgain()
	if err == nil {
		err = c.rn.ProposeConfChange(change)
	}
	if err != nil {
		return fmt.Errorf("proposing members of partition %s of %s: %w", c.ID, c.Topic, err)
	}
	c.last++
	c.move.proposedIndex = c.last
	return nil
}
