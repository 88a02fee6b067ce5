package replica

import (
	"time"

	"github.com/rs/zerolog"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/invariants"
	"github.com/troupe/troupe/wal/record"
)

// The core's results are asserted where they leave it: in Ready and in State. A damaged or quarantined replica is exempt,
// as its numbers come from a log that is known to be wrong.

// witness is what assertions remember. It is derived from what the core has returned, and no decision reads it. So it is
// independent of the bookkeeping that it checks.
type witness struct {
	// written is the log after all Readys so far, and durable the log as of the last completed sync. syncing has the log
	// as of each sync in flight, oldest first.
	written, durable logMark
	syncing          []logMark
	// These are from the last State.
	epoch                           int32
	logStart, lastStable, highWater int64
}

// logMark is the end of the log and its hard state at the time of a sync.
type logMark struct{ sync, index, term, vote uint64 }

// open begins with a log that was just opened. All of it is durable.
func (w *witness) open(last uint64, hs wal.HardState) {
	w.written = logMark{index: last, term: hs.Term, vote: hs.Vote}
	w.durable = w.written
}

// write notes what a Ready writes. sync is the number of the last requested sync.
func (w *witness) write(out *Ready, sync uint64) {
	if n := len(out.Frames); n > 0 {
		w.written.index = out.First + uint64(n) - 1
	}
	if hs := out.HardState; hs != nil {
		w.written.term, w.written.vote = hs.Term, hs.Vote
	}
	if out.Sync == SyncNow {
		w.written.sync = sync
		w.syncing = append(w.syncing, w.written)
	}
}

// synced notes that the first n syncs are complete.
func (w *witness) synced(n uint64) {
	done := 0
	for ; done < len(w.syncing) && w.syncing[done].sync <= n; done++ {
		w.durable = w.syncing[done]
	}
	w.syncing = w.syncing[:copy(w.syncing, w.syncing[done:])]
	if len(w.syncing) == 0 && cap(w.syncing) > maxIdleRing {
		w.syncing = nil
	}
}

// assertReady checks a Ready, and the state that it leaves behind.
func (c *Core) assertReady(out *Ready) {
	if c.damage != nil {
		return
	}
	for _, m := range out.Messages {
		c.assertBacked(m)
	}
	invariants.AtMost(c.applied, c.commit, "only committed entries are applied")
	invariants.AtMost(c.commit, c.last, "committed entries are in the log")
	invariants.AtMost(out.DropBelow, c.logStart, "files are deleted only below the log start")
	if out.DropBefore > 0 {
		c.assertUploaded(out.DropBefore)
	}
	if c.role == msg.Leader {
		invariants.Equal(c.vote, c.Self, "a leader has voted for itself in its term")
	} else {
		invariants.Equal(len(c.proposals.list), 0, "only a leader has proposals in flight")
		invariants.Equal(len(c.producers.pending), 0, "only a leader has uncommitted producer state")
		invariants.Equal(len(c.registrations.list), 0, "only a leader holds registrations of transactions")
	}
	if invariants.Enabled {
		c.assertWrites(out)
		c.assertProposals()
		c.producers.assertListed()
	}
	c.witness.write(out, c.syncs.requested)
}

// assertBacked checks that what a raft message promises is durable.
func (c *Core) assertBacked(m *raftpb.Message) {
	switch t := m.GetType(); {
	case m.GetReject():
	case t == raftpb.MsgAppResp && m.GetTerm() == c.term: // a later leader may have replaced what an earlier one sent
		c.assertDurable(m.GetIndex())
	case t == raftpb.MsgVoteResp:
		c.assertVoted(m.GetTerm(), m.GetTo())
	case t == raftpb.MsgVote:
		c.assertVoted(m.GetTerm(), c.Self)
	}
}

// assertDurable checks an entry that this replica acknowledges, or commits alone.
func (c *Core) assertDurable(index uint64) {
	if !c.cached {
		invariants.AtMost(index, c.witness.durable.index, "entries are durable before they are acknowledged")
	}
}

func (c *Core) assertVoted(term, candidate uint64) {
	d := &c.witness.durable
	invariants.Check(d.term > term || d.term == term && d.vote == candidate, "a vote is durable before a message depends on it")
}

// assertWrites checks that a Ready continues what was written before.
func (c *Core) assertWrites(out *Ready) {
	before := &c.witness.written
	if hs := out.HardState; hs != nil {
		invariants.AtLeast(hs.Term, before.term, "the stored term never goes back")
		if hs.Term == before.term && before.vote != raft.None {
			invariants.Equal(hs.Vote, before.vote, "a replica votes once in a term")
		}
	}
	if len(out.Frames) > 0 {
		invariants.AtMost(out.First, before.index+1, "the log's indexes have no gaps")
		invariants.Equal(c.owner.Replica, c.Self, "a log records its raft id with the first write")
	}
}

// assertProposals checks that the in-flight proposals follow the committed log.
func (c *Core) assertProposals() {
	index, next, bytes := c.commit, int64(0), 0
	for i, p := range c.proposals.all() {
		invariants.Equal(p.term, c.term, "proposals in flight are of the current term")
		invariants.AtLeast(p.index, index+1, "proposals follow the committed log, in order")
		if i > 0 {
			invariants.Equal(p.frame.BaseOffset(), next, "proposed offsets have no gaps")
		}
		index, next, bytes = p.index, p.frame.NextOffset(), bytes+len(p.frame)
	}
	invariants.Equal(c.proposals.bytes, bytes, "the bytes in flight are those of the proposals")
}

// assertMajority checks an entry that raft has committed at this leader, against the answers that the core has seen.
func (c *Core) assertMajority(index uint64) {
	if s := c.rn.BasicStatus(); !c.Leads() || s.RaftState != raft.StateLeader || s.GetTerm() != c.term {
		return // it may have learnt of the commit from another leader
	}
	enough := true
	c.members.voters().Quorums(func(voters []uint64) {
		have := 0
		for _, id := range voters {
			if p := c.peers.find(id); p != nil && p.Match() >= index || id == c.Self && (c.cached || c.witness.durable.index >= index) {
				have++
			}
		}
		enough = enough && have > len(voters)/2
	})
	invariants.Check(enough, "a majority has synced a committed entry")
}

// assertState checks what readers are about to see.
func (c *Core) assertState(s *msg.State, now time.Time) {
	if c.damage != nil {
		return
	}
	w := &c.witness
	invariants.AtLeast(s.Epoch, w.epoch, "the leader epoch never goes back")
	invariants.AtLeast(s.LogStart, w.logStart, "the log start never goes back")
	invariants.AtLeast(s.LastStable, w.lastStable, "the last stable offset never goes back")
	invariants.AtLeast(s.HighWatermark, w.highWater, "the high watermark never goes back")
	w.epoch, w.logStart, w.lastStable, w.highWater = s.Epoch, s.LogStart, s.LastStable, s.HighWatermark
	invariants.AtMost(s.LastStable, max(s.HighWatermark, s.LogStart), "the last stable offset never passes the high watermark")
	if all := c.proposals.all(); len(all) > 0 {
		invariants.AtMost(s.HighWatermark, all[0].frame.BaseOffset(), "consumers see only committed records")
	}
	if p := c.producers.open.oldest; p != nil {
		invariants.AtMost(s.LastStable, max(p.firstOffset, s.LogStart), "the last stable offset stays before open transactions")
	}
	if s.Role == msg.Leader {
		invariants.Equal(c.appliedTerm, c.term, "a leader serves only after it has applied an entry of its term")
	}
	if invariants.Enabled {
		invariants.Equal(len(c.aborted), 0, "the log lists an aborted transaction before readers pass it")
		c.leadership.AssertLease(now)
	}
}

// maxListedProducers bounds the time that assertListed takes.
const maxListedProducers = 64

// assertListed checks that each settled producer is in the list for its state, and in order.
func (t *producers) assertListed() {
	if len(t.settled) > maxListedProducers {
		return
	}
	listed := 0
	for p := t.open.oldest; p != nil; p = p.newer {
		invariants.Check(p.transaction == openTransaction && (p.older == nil || p.older.openedBefore(p)),
			"open transactions are listed by their first offset")
		listed++
	}
	for p := t.idle.oldest; p != nil; p = p.newer {
		invariants.Check(p.transaction != openTransaction, "a producer with an open transaction can't expire")
		listed++
	}
	invariants.Equal(listed, len(t.settled), "each producer is in one list")
}

// assertContinues checks a batch that a leader appends for a producer, which is nil if it is unknown.
func (p *producer) assertContinues(b record.Batch) {
	if p == nil {
		return
	}
	invariants.AtLeast(b.ProducerEpoch(), p.epoch, "a producer's epoch never goes back")
	if b.ProducerEpoch() == p.epoch && p.epoch >= 0 && b.BaseSequence() >= 0 {
		invariants.Equal(b.BaseSequence(), p.nextSequence(), "a producer's sequence numbers have no gaps")
	}
}

// LogState adds the core's state to a log line: counts and positions, no records.
func (c *Core) LogState(e *zerolog.Event) {
	e.Uint64("term", c.term).Uint64("vote", c.vote).Uint64("leader", c.lead).Bool("elected", c.Elected()).Bool("settled", c.settled).
		Uints64("voters", c.members.conf.GetVoters()).Bool("joint", c.members.joint()).Bool("alone", c.alone.active).
		Stringer("leadership", c.leadership.State()).Bool("write_caching", c.cached).
		Uint64("last_index", c.last).Uint64("durable_index", c.witness.durable.index).Uint64("commit_index", c.commit).
		Uint64("applied_index", c.applied).Uint64("applied_term", c.appliedTerm).
		Int64("log_start", c.logStart).Int64("last_stable", c.stable).Int64("high_watermark", c.highWater).Int64("next_offset", c.next).
		Uint64("syncs_requested", c.syncs.requested).Uint64("syncs_durable", c.syncs.durable).
		Int("queued", len(c.queue.waiting())).Int("proposals", len(c.proposals.list)).Int("registrations", len(c.registrations.list)).
		Int("producers", len(c.producers.settled)).Int("pending_producers", len(c.producers.pending))
}

// Halt is Abort after a failed assertion, which may have interrupted any step. It also fails the
// requests that were decided and not answered yet, as those decisions can't be trusted.
func (c *Core) Halt(err error) {
	c.Abort(err)
	decided := c.answers
	c.answers = nil
	seen := map[answer]bool{} // an interrupted step leaves requests in two places
	for _, a := range decided {
		if a.logStart, a.err = -1, nil; seen[a] {
			continue
		}
		seen[a] = true
		if a.err = err; a.append != nil {
			c.refuse(a.append, err)
		} else {
			c.answers = append(c.answers, a)
		}
	}
}
