package replica

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/invariants"
)

// Ready is what the owner of the log has to do next, in the order of the fields. Fields that are zero ask for nothing.
type Ready struct {
	// Messages go to other members at once. They depend on nothing that has yet to become durable.
	Messages []*raftpb.Message
	// First is the index of the first of Frames. If the log reaches that far, it has to be truncated after First-1
	// before they are appended. The slice is valid until Written.
	First  uint64
	Frames []wal.Frame
	// RollBefore lists those of Frames, by number, before which the last segment of the log has to be sealed.
	RollBefore []int
	// Sync says when the frames and HardState have to be durable.
	Sync Sync
	// Aborted are transactions that were found to be aborted. They have to be added to the log (wal.Log.AddAborted) before
	// a State is published or saved, or the log is offered to a member.
	Aborted []wal.AbortedTransaction
	// HardState has to be stored. It is nil if it has not changed.
	HardState *wal.HardState
	// Owner is the replica that the log now belongs to. It has to be durable together with HardState, and is nil if it
	// has not changed.
	Owner *wal.Owner
	// Roll asks to seal the last segment of the log.
	Roll bool
	// State has to be saved as the state at entry StateIndex.
	StateIndex uint64
	State      []byte
	// Registrations are questions for the coordinators of transactions. Each answer goes to Core.Registered.
	Registrations []*msg.AddToTransaction
	// DropBelow is the offset below which whole files are deleted.
	DropBelow int64
	// DropBefore is the entry before which whole files are deleted, since their records are in object storage.
	DropBefore uint64
	// Moved, if not nil, reports that the group has the members that it was last assigned. It holds the raft ids of the
	// voters.
	Moved []uint64
	// Move is the number of that Assign.
	Move uint64
	// Recovered, if not nil, reports that the group continues without members that an unsafe recovery has banned.
	Recovered *Recovered
	// Quarantined reports that the group has a leader, and has to replace this replica.
	Quarantined bool
}

// Recovered describes a group after an unsafe recovery: the raft ids of its voters, and those of the banned members.
type Recovered struct{ Voters, Banned []uint64 }

// Sync is the urgency of a sync.
type Sync uint8

const (
	// NoSync asks for no sync.
	NoSync Sync = iota
	// SyncNow asks for a sync that is reported by Durable. The n-th Ready that asks for one is reported as n.
	SyncNow
	// SyncLater asks for a sync within about a second, which is not reported.
	SyncLater
)

// syncs holds raft's answers to appends back until what they acknowledge is durable.
type syncs struct {
	requested, durable uint64 // numbers of SyncNow requests; durable <= requested
	memberChange       uint64 // the sync that makes durable that the membership change applied last is committed; <= requested
	waiting            []release
}

// release is a set of answers, or of vote requests, that may be sent when the sync with the number afterSync is
// durable.
type release struct {
	afterSync uint64
	messages  []*raftpb.Message
}

// HasReady reports whether there is something to do.
func (c *Core) HasReady() bool {
	loanEnded, _ := c.oldestLoanEnded()
	return c.rn != nil && c.rn.HasReady() || c.alone.hasReady(c.syncs.durable) || loanEnded ||
		len(c.outbox)+len(c.aborted)+len(c.registrations.questions) > 0 || c.move.reportDue || c.quarantine.reportDue || c.maintenance.due()
}

// Ready returns what has to be done now. When it is done, except for the syncs, call Written before any other event. An
// error means that the replica can't continue and has to be recovered.
func (c *Core) Ready(now time.Time) (Ready, error) {
	var out Ready
	if c.rn != nil && c.rn.HasReady() {
		c.store.applying = true // raft reads entries here to have them applied, and elsewhere to send them
		rd := c.rn.Ready()
		c.store.applying = false
		if err := c.translateReady(rd, &out, now); err != nil {
			return out, fmt.Errorf("partition %s of %s: %w", c.ID, c.Topic, err)
		}
	} else if c.alone.active {
		if err := c.readyAlone(&out, now); err != nil {
			return out, fmt.Errorf("partition %s of %s: %w", c.ID, c.Topic, err)
		}
	}
	c.endLoans()
	if c.transfer.to != 0 || len(out.Messages) == 0 { // the announcement of a transfer has to precede raft's MsgTimeoutNow
		out.Messages, c.outbox = c.outbox, out.Messages
	}
	out.Messages = c.addSpaceNews(append(out.Messages, c.outbox...))
	c.outbox = nil
	out.Aborted, c.aborted = c.aborted, nil
	out.Registrations, c.registrations.questions = c.registrations.questions, nil
	if c.move.reportDue {
		c.move.reportDue = false
		out.Moved, out.Move = slices.Clone(c.members.conf.Voters), c.move.number
	}
	c.reportRecovered(&out)
	out.Quarantined, c.quarantine.reportDue = c.quarantine.reportDue, false
	if err := c.addMaintenance(&out, now); err != nil {
		return out, err
	}
	c.assertReady(&out)
	return out, nil
}

// translateReady translates what raft wants done into a Ready.
func (c *Core) translateReady(rd raft.Ready, out *Ready, now time.Time) error {
	var apply *raftpb.Message
	var voteRequests []*raftpb.Message
	out.Messages = rd.Messages[:0] // raft has given up the slice
	for _, m := range rd.Messages {
		switch to := m.GetTo(); {
		case to == raft.LocalAppendThread:
			if err := c.startAppend(m, out, now); err != nil {
				return err
			}
		case to == raft.LocalApplyThread:
			apply = m
		case m.GetType() == raftpb.MsgVote:
			voteRequests = append(voteRequests, m)
		case c.leadership.CompleteMessage(m):
			out.Messages = append(out.Messages, m)
		}
	}
	c.loans.pending = nil
	for _, m := range out.Messages {
		c.loans.noteSent(m)
	}
	if len(voteRequests) > 0 {
		// A candidate asks for votes only when its vote for itself is durable, as the other members alone can elect it.
		// Otherwise one with a slow disk could lead, crash, and be elected once more in the same term, with another
		// log.
		c.syncs.waiting = append(c.syncs.waiting, release{c.syncs.requested, voteRequests})
	}
	// A tick may precede this Ready. Its heartbeats belong to the leadership that ends here, or to the one that begins: with the round
	// number of an earlier term, they would make a follower ignore all later ones as outdated.
	elected := rd.SoftState != nil && rd.SoftState.RaftState == raft.StateLeader
	if !elected {
		c.leadership.StampHeartbeats(out.Messages, now)
	}
	if !raft.IsEmptyHardState(rd.HardState) {
		if err := c.commitTo(rd.HardState.GetCommit(), now); err != nil {
			return err
		}
		c.enterTerm(rd.HardState.GetTerm())
	}
	if rd.SoftState != nil {
		c.followLeadership(rd.SoftState, now)
	}
	if elected {
		c.leadership.StampHeartbeats(out.Messages, now)
	}
	if apply != nil {
		if err := c.apply(apply, now); err != nil {
			return err
		}
	}
	c.beginTransfer(now)
	if c.transfer.to != 0 && c.role == msg.Follower && c.lead != raft.None && c.settled {
		c.endTransfer(now) // another member leads, and can serve
	}
	c.persistChange(out)
	return nil
}

// startAppend makes frames of the entries to append, and holds the answers back until the frames are durable.
func (c *Core) startAppend(m *raftpb.Message, out *Ready, now time.Time) error {
	entries := m.GetEntries()
	if len(entries) > 0 {
		last := entries[len(entries)-1]
		c.leadership.NoteAppend(last.GetType() == raftpb.EntryNormal && len(last.GetData()) > 0, now)
		if err := c.makeFrames(entries, out); err != nil {
			return err
		}
	}
	changes := changesMembers(entries)
	if changes {
		c.move.lastChangeInLog = c.last
	}
	if m.Term != nil && (m.GetTerm() != c.term || m.GetVote() != c.vote) {
		c.vote, c.ballot = m.GetVote(), ballot{}
		if c.vote != raft.None && c.leadership.Leaderless() {
			c.ballot.patience = electionTicks
		}
		out.HardState = &wal.HardState{Term: m.GetTerm(), Vote: m.GetVote(), Commit: m.GetCommit()}
	} else if changes {
		// A membership change is proposed only when the previous one is committed. A replica that acknowledges the new
		// change must remember that commit after a crash: with the configuration from before both changes, it could
		// help to elect a leader that is unknown to the configuration after both.
		out.HardState = &wal.HardState{Term: c.term, Vote: c.vote, Commit: max(c.commit, m.GetCommit())}
	}
	c.recordOwner(out, m.GetCommit())
	c.requestSync(out)
	// Answers that need no sync of their own still wait for earlier syncs: raft expects its answers in order.
	if len(m.GetResponses()) > 0 {
		c.syncs.waiting = append(c.syncs.waiting, release{c.syncs.requested, m.GetResponses()})
	}
	return nil
}

// requestSync asks for the sync that the frames and the hard state need.
func (c *Core) requestSync(out *Ready) {
	switch {
	case out.HardState != nil, len(out.Frames) > 0 && !c.TopicConfig.WriteCaching, commitsManifest(out.Frames):
		out.Sync = SyncNow
		c.syncs.requested++
	case len(out.Frames) > 0:
		out.Sync = SyncLater
	}
}

func changesMembers(entries []*raftpb.Entry) bool {
	return slices.ContainsFunc(entries, func(e *raftpb.Entry) bool { return e.GetType() != raftpb.EntryNormal })
}

func (c *Core) makeFrames(entries []*raftpb.Entry, out *Ready) error {
	out.First = entries[0].GetIndex()
	invariants.AtLeast(out.First, c.commit+1, "committed entries are never replaced")
	next, err := c.offsetAfter(out.First - 1)
	if err != nil {
		return err
	}
	out.Frames = slices.Grow(c.loneFrame[:0], len(entries))[:len(entries)]
	for i, e := range entries {
		c.shareFrame(e)
		out.Frames[i] = frameOf(e, next)
		next = out.Frames[i].NextOffset()
		c.store.ring.add(e, next)
	}
	c.last, c.next = entries[len(entries)-1].GetIndex(), next
	return nil
}

// shareFrame makes a proposed entry and its in-flight proposal share one frame. If raft has copied the frame, the memory
// of the original is released.
func (c *Core) shareFrame(e *raftpb.Entry) {
	if e.GetType() != raftpb.EntryNormal || c.loans.lendTo(e) {
		return
	}
	p := c.proposals.find(e.GetIndex())
	if p == nil || p.term != e.GetTerm() {
		return
	}
	c.Frames.Give(p.frame)
	p.frame = e.GetData()
}

// Written reports that a Ready's frames are in the log, durable or not.
func (c *Core) Written() {
	c.loneFrame[0] = nil
	if !c.countsAsClosed() {
		for i, a := range c.unwritten {
			c.unwritten[i] = nil
			c.succeed(a)
		}
		c.unwritten = c.unwritten[:0]
	}
	c.release()
}

// Durable reports that the first n syncs requested with SyncNow are complete.
func (c *Core) Durable(n uint64) {
	c.syncs.durable = max(c.syncs.durable, n)
	c.witness.synced(n)
	c.release()
}

// release delivers the answers that wait for no further sync.
func (c *Core) release() {
	n := 0
	for _, r := range c.syncs.waiting {
		if r.afterSync > c.syncs.durable {
			break
		}
		for _, m := range r.messages {
			c.deliver(m)
		}
		n++
	}
	left := copy(c.syncs.waiting, c.syncs.waiting[n:])
	clear(c.syncs.waiting[left:])
	c.syncs.waiting = c.syncs.waiting[:left]
}

func (c *Core) deliver(m *raftpb.Message) {
	if m.GetTo() != c.Self {
		c.outbox = append(c.outbox, m)
		return
	}
	c.assertBacked(m)
	if err := c.rn.Step(m); err != nil {
		c.Logger.Debug().Err(err).Stringer("type", m.GetType()).Msg("raft did not take its own response")
	}
}

// Step takes a message from another member, on the node from. It verifies the checksums of the entries. An error says
// what is wrong with the message, which then has changed nothing.
func (c *Core) Step(m *raftpb.Message, from msg.NodeID, now time.Time) error {
	if c.role == msg.Leader {
		c.leadership.Wake() // it may have resigned since the last Ready
	}
	if c.damage != nil {
		c.noteLeader(m, now)
		if m.GetTo() == c.Self {
			c.rememberSender(m.GetFrom(), from)
		}
		return c.damage
	}
	for _, e := range m.GetEntries() {
		if err := checkEntry(e); err != nil {
			return fmt.Errorf("partition %s of %s: entry %d from member %d: %w", c.ID, c.Topic, e.GetIndex(), m.GetFrom(), err)
		}
	}
	// Raft does not check whom a message is addressed to. A node that was wiped hosts another replica than the one that
	// is meant.
	if m.GetTo() != c.Self {
		return fmt.Errorf("partition %s of %s: %s from member %d is for member %d, and here is %d", c.ID, c.Topic, m.GetType(), m.GetFrom(),
			m.GetTo(), c.Self)
	}
	if c.members.banned(m.GetFrom()) {
		return fmt.Errorf("partition %s of %s: %s from member %d, which an unsafe recovery has left behind", c.ID, c.Topic, m.GetType(),
			m.GetFrom())
	}
	if c.lacksAcknowledged(m) {
		return fmt.Errorf("partition %s of %s: the log ends with entry %d, and member %d leads with %d of term %d committed here: %w", c.ID,
			c.Topic, c.last, m.GetFrom(), m.GetCommit(), m.GetLogTerm(), ErrForgotAcknowledged)
	}
	c.rememberSender(m.GetFrom(), from)
	asksForVote := m.GetType() == raftpb.MsgVote || m.GetType() == raftpb.MsgPreVote
	if asksForVote && c.leadership.MustWithholdVote(now) || c.leadership.Ignores(m, now) || c.yields(m, now) {
		return nil
	}
	if err := c.checkSpace(m, now); err != nil {
		return err
	}
	if err := c.stepRaft(m, from, now); err != nil {
		return fmt.Errorf("partition %s of %s: %s from member %d: %w", c.ID, c.Topic, m.GetType(), m.GetFrom(), err)
	}
	return nil
}

func (c *Core) stepRaft(m *raftpb.Message, from msg.NodeID, now time.Time) error {
	if m.GetType() == raftpb.MsgHeartbeat {
		c.shared = max(c.shared, m.GetIndex())
	}
	if err := c.startRaftAgain(); err != nil {
		return err
	}
	if err := c.leadership.Step(m, from, now); err != nil {
		return err
	}
	c.noteRefusal(m)
	c.noteAcknowledged(m)
	if c.holds() && m.GetType() == raftpb.MsgAppResp && m.GetTerm() == c.term {
		c.beginTransfer(now) // raft has no Ready if another follower's response has committed the entries
	}
	return nil
}

// checkEntry verifies that an entry from another member is an intact frame of its term.
func checkEntry(e *raftpb.Entry) error {
	if e.GetType() != raftpb.EntryNormal || len(e.GetData()) == 0 {
		return nil
	}
	f := wal.Frame(e.GetData())
	if err := f.Check(); err != nil {
		return err
	}
	if f.Term() != e.GetTerm() {
		return fmt.Errorf("its frame is of term %d, the entry of %d", f.Term(), e.GetTerm())
	}
	if k := f.Kind(); k != wal.KindRecords && k != wal.KindLogStart && k != wal.KindRemote {
		return fmt.Errorf("its frame is of kind %v, which is no data", k)
	}
	return nil
}

// enterTerm starts a new term. The leader of an earlier one steps down when followLeadership is called.
func (c *Core) enterTerm(term uint64) {
	if term > c.term {
		// A crash can have preserved entries of a term, and lost the record that the term had begun.
		c.term, c.settled = term, c.applied > 0 && c.appliedTerm == term
	}
}

// followLeadership follows changes of raft's role and leader.
func (c *Core) followLeadership(s *raft.SoftState, now time.Time) {
	if s.RaftState == raft.StateLeader && c.role == msg.Leader && c.ledTerm == c.term {
		return // raft has started again (alone.go)
	}
	c.leadership.NoteLeader(s.Lead)
	if c.lead = s.Lead; c.lead != raft.None {
		c.ledTerm, c.ballot = c.term, ballot{}
	}
	if s.RaftState == raft.StateLeader {
		c.role = msg.Leader
		c.move.proposedIndex = 0
		if c.ID.Topic == msg.MetadataTopicID {
			// Only the leader of this log is assigned its members, so an assignment from an earlier term may be long
			// out of date.
			c.move.wanted = nil
		}
		c.leadership.Lead(c.members.places, now)
		c.resetPeers()
		return
	}
	if c.role == msg.Leader {
		c.stepDown()
	}
}

// stepDown ends this replica's leadership. Another leader may still commit the in-flight proposals, or replace them.
func (c *Core) stepDown() {
	c.role, c.peers, c.inSyncNodes, c.loans = msg.Follower, nil, nil, loans{}
	c.leadership.StepDown()
	decided := len(c.answers)
	c.failRegistrations(msg.Errorf(kerr.NotLeaderForPartition,
		"appending to partition %s of %s: this replica stopped leading before it knew of the transaction; nothing was appended, look up "+
			"the leader and try again", c.ID, c.Topic))
	c.failProposals(msg.Errorf(kerr.NotLeaderForPartition,
		"appending to partition %s of %s: this replica stopped leading before the batch was committed, so whether it will be is unknown; "+
			"look up the leader and try again",
		c.ID, c.Topic))
	c.holdRefusals(decided)
}
