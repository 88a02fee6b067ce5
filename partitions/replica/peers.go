package replica

import (
	"cmp"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/leadership"
)

// peer is what a leader knows of another member, until the leader's term ends.
type peer struct {
	*leadership.Follower
	// end is the offset after entry endAt, the last one that was looked up.
	endAt uint64
	end   int64
	// joining: the other members may not know yet that this one votes (joining.go).
	joining bool
	// localStart is zero unless tiering was turned off (remote_release.go).
	localStart localStartReport
	// departure is zero unless a move removes the member (remote_move.go).
	departure departure
}

// peers are the other members of the group. Only a leader keeps them.
type peers []peer

func (p peers) find(id uint64) *peer {
	for i := range p {
		if p[i].ID() == id {
			return &p[i]
		}
	}
	return nil
}

// updatePeers keeps what is known of members that stay, and adds the new ones.
func (c *Core) updatePeers() {
	old := c.peers
	c.peers = make(peers, len(c.leadership.Followers()))
	for i, f := range c.leadership.Followers() {
		if known := old.find(f.ID()); known != nil {
			c.peers[i] = *known
		}
		c.peers[i].Follower = f
	}
}

// resetPeers starts to track the other members, when a leader's term begins.
func (c *Core) resetPeers() {
	c.peers = nil
	c.updatePeers()
	for i := range c.peers {
		c.peers[i].joining = c.members.joint() && c.members.votes(c.peers[i].ID())
	}
}

// noteAcknowledged frees the entries that no member needs any more, if a message acknowledges some.
func (c *Core) noteAcknowledged(m *raftpb.Message) {
	p := c.peers.find(m.GetFrom())
	if p == nil || m.GetType() != raftpb.MsgAppResp || m.GetReject() || m.GetTerm() != c.term {
		return
	}
	if e, here := c.store.ring.at(p.Match()); here {
		p.end, p.endAt = e.next, p.Match()
	}
	c.trimRing()
}

// MemberOffline tells a leader that the replica on a node acknowledges nothing, though the node is linked.
func (c *Core) MemberOffline(node msg.NodeID, now time.Time) {
	c.leadership.DropFromISR(func(p *leadership.Follower) bool { return p.Node() == node }, now)
}

// minInSync returns how many replicas must be in sync for acks=all. As in Kafka, min.insync.replicas is capped at the replication
// factor. That is the assigned one, since a group that has lost replicas may continue with fewer voters until they are replaced. An only
// replica that was idle has no assignment.
func (c *Core) minInSync() int {
	return min(c.TopicConfig.MinInsyncReplicas, cmp.Or(c.move.factor, len(c.members.conf.Voters)))
}

func (c *Core) countInSync(now time.Time) int {
	if c.onlyMember {
		return 1
	}
	n := 0
	for _, id := range c.members.conf.Voters {
		if c.leadership.InSync(id, now) {
			n++
		}
	}
	return n
}

func (c *Core) listsInISR(at msg.Placed, now time.Time) bool {
	return !at.Learner && c.leadership.InSync(at.RaftID, now) && !c.isJoining(at.RaftID)
}

// updateInSyncNodes returns the nodes of the voters in sync. The slice is shared, and replaced only when it changes.
func (c *Core) updateInSyncNodes(now time.Time) []msg.NodeID {
	n, same := 0, true
	for _, at := range c.members.places {
		if !c.listsInISR(at, now) {
			continue
		}
		same = same && n < len(c.inSyncNodes) && c.inSyncNodes[n] == at.Node
		n++
	}
	if same && n == len(c.inSyncNodes) {
		return c.inSyncNodes
	}
	c.inSyncNodes = nil
	for _, at := range c.members.places {
		if c.listsInISR(at, now) {
			c.inSyncNodes = append(c.inSyncNodes, at.Node)
		}
	}
	return c.inSyncNodes
}

// MemberList lists the group's members, with their progress where this replica leads.
func (c *Core) MemberList(now time.Time) []msg.Member {
	out := make([]msg.Member, 0, len(c.members.places))
	for _, at := range c.members.places {
		m := msg.Member{Placed: at, LogEnd: -1}
		if at.RaftID == c.Self {
			m.LogEnd = c.next
			if c.role == msg.Leader {
				m.LastFetch, m.LastCaughtUp = now, now
			}
		}
		out = append(out, m)
	}
	c.leadership.RefreshFollowers(now)
	c.UpdateProgress(out)
	if c.rn != nil && c.role == msg.Leader {
		c.rn.WithProgress(func(id uint64, _ raft.ProgressType, pr tracker.Progress) {
			if i := slices.IndexFunc(out, func(m msg.Member) bool { return m.RaftID == id }); i >= 0 && id != c.Self {
				out[i].Doing = replicationState(pr, c.isJoining(id))
			}
		})
	}
	return out
}

// UpdateProgress updates the offsets and times of the other members in a leader's MemberList.
func (c *Core) UpdateProgress(members []msg.Member) {
	for i := range members {
		m := &members[i]
		if p := c.peers.find(m.RaftID); p != nil {
			m.LogEnd, m.LastFetch, m.LastCaughtUp = c.endOffsetOf(p), p.Heard(), p.CaughtUp()
		}
	}
}

// replicationState describes in a word what holds up a member, or "".
func replicationState(pr tracker.Progress, joining bool) string {
	if joining {
		return msg.Joining
	}
	switch pr.State {
	case tracker.StateProbe:
		return "probing"
	case tracker.StateSnapshot:
		return "snapshot"
	}
	if pr.MsgAppFlowPaused {
		return "paused"
	}
	return ""
}

// endOffsetOf returns the offset after the last entry that a member has. For a member far behind, that is looked up in
// the log once.
func (c *Core) endOffsetOf(p *peer) int64 {
	if p.Match() == 0 {
		return -1
	}
	if p.Match() == p.endAt {
		return p.end
	}
	if end, err := c.offsetAfter(p.Match()); err == nil {
		p.end, p.endAt = end, p.Match()
	}
	return p.end
}
