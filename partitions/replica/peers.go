package replica

import (
	"cmp"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/troupe/troupe/actors/msg"
)

// peer is what a leader knows of another member, until the leader's term ends.
type peer struct {
	id   uint64
	node msg.NodeID
	// match is the last entry that the member is known to have. end is the offset after entry endAt, the last one that
	// was looked up.
	match, endAt uint64
	end          int64
	// heard is when the member last answered, caughtUp when it last had everything that was committed.
	heard    time.Time
	caughtUp time.Time
	// lostAt is when the link to its node broke while the group was quiesced. Until then, pings stood in for its answers.
	lostAt time.Time
	// mark was the commit index at markAt. Once match has reached it, the member counts as caught up at markAt, as in
	// Kafka: under load, a member never has everything that is committed at that moment.
	mark   uint64
	markAt time.Time
	// acked is when the latest message that the member has answered in this term was sent. The lease is computed from
	// it.
	acked time.Time
	// down: the link to the member's node is broken, and the member has not answered since. returning: it was, and the
	// member has not had everything since that was committed when it answered again.
	down, returning bool
	// joining: the other members may not know yet that this one votes (joining.go).
	joining bool
	// full: the member's disk has no room for records (space.go).
	full bool
	// quiesced: the member has quiesced as the leader last asked. Its node's links had broken that often by then.
	quiesced bool
	breaks   uint64
	// session is the one in which the member has promised, or nil. The following fields count only with it.
	session Session
	// waitsSince is since when the member has acknowledged nothing of what it lacks, or zero if it lacks nothing.
	waitsSince time.Time
	// notifiedCommit and notifiedShared are those of its last Notice.
	notifiedCommit, notifiedShared uint64
	// localStart is zero unless tiering was turned off (remote_release.go).
	localStart localStartReport
}

// peers are the other members of the group. Only a leader keeps them.
type peers []peer

func (p peers) find(id uint64) *peer {
	for i := range p {
		if p[i].id == id {
			return &p[i]
		}
	}
	return nil
}

// updateMembers keeps what is known of members that stay, and adds the new ones.
func (p *peers) updateMembers(m *membership, self uint64) {
	if *p == nil {
		return
	}
	old := *p
	*p = make(peers, 0, len(m.places))
	for _, at := range m.places {
		if at.RaftID == self {
			continue
		}
		if known := old.find(at.RaftID); known != nil {
			*p = append(*p, *known)
		} else {
			*p = append(*p, peer{id: at.RaftID, node: at.Node})
		}
	}
}

// reset starts to track the other members, when a leader's term begins. It was not the leader when the links to some of
// their nodes broke. echo may be nil.
func (p *peers) reset(m *membership, self uint64, echo func(msg.NodeID) time.Time) {
	*p = peers{}
	p.updateMembers(m, self)
	for i := range *p {
		(*p)[i].down = echo != nil && echo((*p)[i].node).IsZero()
		(*p)[i].joining = m.joint() && m.votes((*p)[i].id)
	}
}

// noteAnswer notes that a member answered at now.
func (p *peer) noteAnswer(commit uint64, now time.Time) {
	if p.down {
		p.returning, p.mark, p.markAt = true, commit, now
	}
	p.heard, p.down = now, false
}

// recordMatch notes that a member answered at now, and has all entries up to match.
func (p *peer) recordMatch(match, commit uint64, now time.Time) {
	p.noteAnswer(commit, now)
	p.match = max(p.match, match)
	switch {
	case p.match >= commit:
		p.caughtUp = now
	case p.match >= p.mark:
		p.caughtUp = p.markAt
	default:
		return
	}
	p.mark, p.markAt, p.returning = commit, now, false
}

// recordAnswer updates what the leader knows of a member from the member's answer.
func (c *Core) recordAnswer(m *raftpb.Message, now time.Time) {
	if c.role != msg.Leader || m.GetTerm() != c.term {
		return
	}
	p := c.peers.find(m.GetFrom())
	if p == nil {
		return
	}
	switch m.GetType() {
	case raftpb.MsgAppResp:
		// It answers a message that was sent in this term, at a time that is not known.
		c.recordAck(p, c.lease.base, now)
		if m.GetReject() {
			p.noteAnswer(c.commit, now)
			return
		}
		advanced := m.GetIndex() > p.match
		p.recordMatch(m.GetIndex(), c.commit, now)
		if advanced {
			p.noteProgress(c.last, now)
			c.noticesDue = true
		}
		if e, here := c.store.ring.at(p.match); here {
			p.end, p.endAt = e.next, p.match
		}
		c.trimRing()
	case raftpb.MsgHeartbeatResp:
		p.full = m.GetRejectHint() != 0
		p.recordMatch(0, c.commit, now)
		what, since, stamped := decodeHeartbeat(m)
		if what == heartbeatPromised {
			c.acceptPromise(p, m, now)
		}
		if stamped {
			c.recordAck(p, c.lease.base.Add(since), now)
		}
	}
}

// inSync reports whether a member counts as caught up. The leader does. Others do if they were caught up within
// inSyncLag; if the link to their node is broken, only while they lack nothing. A member that returns has to catch up first,
// however short its absence was: operators and orchestrators stop the next node once it counts.
func (c *Core) inSync(id uint64, now time.Time) bool {
	if c.role != msg.Leader {
		return false
	}
	if id == c.Self {
		return true
	}
	p := c.peers.find(id)
	if p == nil || p.caughtUp.IsZero() || (p.down || p.returning) && p.match < c.last {
		return false
	}
	return c.quiesced || p.complete() || now.Sub(p.caughtUp) <= inSyncLag
}

// MemberOffline tells a leader that the replica on a node acknowledges nothing, though the node is linked.
func (c *Core) MemberOffline(node msg.NodeID, now time.Time) {
	c.dropFromISR(func(p *peer) bool { return p.node == node }, now)
}

// dropFromISR takes members out of a leader's ISR, even if they lack no entry. It sends them heartbeats, so if the news was outdated,
// they return with their next response.
func (c *Core) dropFromISR(which func(*peer) bool, now time.Time) {
	if c.role != msg.Leader {
		return
	}
	for i := range c.peers {
		if p := &c.peers[i]; which(p) && !p.caughtUp.IsZero() {
			c.resumeTicks(now)
			p.unfortify(c.commit, now)
			p.down, p.caughtUp = true, time.Time{}
		}
	}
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
		if c.inSync(id, now) {
			n++
		}
	}
	return n
}

func (c *Core) listsInISR(at msg.Placed, now time.Time) bool {
	return !at.Learner && c.inSync(at.RaftID, now) && !c.isJoining(at.RaftID)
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
		if p := c.peers.find(at.RaftID); p != nil {
			p.noteComplete(c.commit, now)
		} else if at.RaftID == c.Self {
			m.LogEnd = c.next
			if c.role == msg.Leader {
				m.LastFetch, m.LastCaughtUp = now, now
			}
		}
		out = append(out, m)
	}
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
			m.LogEnd, m.LastFetch, m.LastCaughtUp = c.endOffsetOf(p), p.heard, p.caughtUp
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
	if p.match == 0 {
		return -1
	}
	if p.match == p.endAt {
		return p.end
	}
	if end, err := c.offsetAfter(p.match); err == nil {
		p.end, p.endAt = end, p.match
	}
	return p.end
}
