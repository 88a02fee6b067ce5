package replica

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
)

// Raft is not safe with a member that forgets what it has acknowledged. This happens when a machine goes down while its
// replica acknowledges from the page cache (write.caching), and when a disk is restored to an earlier state. Together
// with another member that lacks the same entries, such a replica could elect a leader without them. It is therefore
// quarantined: it neither votes nor acknowledges. The other members decide what happens next:
//
//	they have a leader         It has everything that was acknowledged. The quarantined replica hears it, and is
//	                           replaced by one with another raft id, which starts empty and has never acknowledged
//	                           anything.
//	it was one of two voters   Both have everything that is committed, so the other continues alone (pair.go).
//	they have no leader        The partition is down. An operator can choose a replica to continue with, this one or
//	                           another (unsafe.go).
//
// A replica that is alone in its group has acknowledged to no other member, and continues with what it has. But if its data
// directory is gone, it has nothing. It stays quarantined until the directory returns, or an operator lets it continue.

// quarantine is what a quarantined replica knows of its group.
type quarantine struct {
	active bool
	// leaderHeard is when a leader was last heard. lastReport is when this replica last asked to be replaced; reportDue
	// is true when it is due to ask again.
	leaderHeard, lastReport time.Time
	reportDue               bool
}

// quarantineReportInterval is the interval at which a quarantined replica asks to be replaced.
const quarantineReportInterval = time.Second

// checkQuarantine quarantines the replica if its log may lack entries that it has acknowledged, or belongs to a later
// replica. It reports whether it did.
func (c *Core) checkQuarantine() bool {
	later, missing := c.Owner.Replica > c.Self, c.lacksBeginning()
	if !later && !missing && !c.Owner.Forgot {
		return false
	}
	if c.onlyMember && !later && !missing && !c.Owner.Missing {
		c.Logger.Warn().Uint64("entries", c.last).Int64("next_offset", c.next).
			Msg("acknowledged records may be missing, as the log was repaired, or the machine went down while they were only in its " +
				"page cache (write.caching); this replica is alone and continues with what it has")
		return false
	}
	why := "this replica may lack what it has acknowledged, as its machine went down while it did so from the page cache " +
		"(write.caching), as its disk is an older copy, or as its log is corrupt"
	if c.Owner.Missing {
		why = "the data directory of this replica is gone, with all that it had: its disk was replaced, or is not mounted"
	}
	if later {
		why = fmt.Sprintf("the log here is that of a later replica, %d", c.Owner.Replica)
	} else if missing {
		why = fmt.Sprintf("the log with which the partition began is missing here: it has %d of %d entries", c.last, c.Beginning.Last)
	}
	c.damage = msg.Errorf(kerr.KafkaStorageError,
		"partition %s of %s: %s: it gives up its vote, and comes back as a new replica when the others have a leader; "+
			"if too few others are left for that, `troupe partition recover` continues with the one that you choose", c.ID, c.Topic, why)
	c.quarantine.active = true
	c.showCommitted()
	return true
}

// ErrForgotAcknowledged means that a leader counts on entries that this replica has acknowledged to it and does not
// have.
var ErrForgotAcknowledged = errors.New("the leader has acknowledgements of entries that this replica does not have")

// lacksAcknowledged reports whether the log ends before the entry that the leader considers committed here, or has a
// different entry at that index. A leader considers an entry committed here only if this replica has acknowledged it,
// which it does after the entry is durable: so this replica has forgotten it. Raft would panic, or treat the different
// entry as committed.
func (c *Core) lacksAcknowledged(m *raftpb.Message) bool {
	if m.GetType() != raftpb.MsgHeartbeat || m.GetTerm() < c.term || m.GetCommit() <= c.commit {
		return false
	}
	if m.GetCommit() > c.last {
		return true
	}
	here := c.termAt(m.GetCommit())
	return here != 0 && m.GetLogTerm() != 0 && here != m.GetLogTerm()
}

// termAt returns the term of an entry, or 0 if the log does not have it any more. Heartbeats carry the term of the
// entry at their commit index. Raft itself leaves that field empty, as it trusts what was acknowledged.
func (c *Core) termAt(index uint64) uint64 {
	term, err := c.store.Term(index)
	if err != nil {
		return 0
	}
	return term
}

// Quarantined reports whether the replica is quarantined and has to be replaced.
func (c *Core) Quarantined() bool { return c.quarantine.active }

// noteLeader notes that the group of a quarantined replica has a leader.
func (c *Core) noteLeader(m *raftpb.Message, now time.Time) {
	if !c.quarantine.active || m.GetTo() != c.Self || m.GetTerm() < c.term {
		return
	}
	switch m.GetType() {
	case raftpb.MsgHeartbeat, raftpb.MsgApp, raftpb.MsgSnap:
		c.HeardLeader(now)
	}
}

// HeardLeader has a quarantined replica ask to be replaced, as its group has a leader.
func (c *Core) HeardLeader(now time.Time) {
	c.quarantine.leaderHeard = now
	c.tickQuarantined(now)
}

// tickQuarantined asks for a replacement, repeatedly from the first time that a leader was heard. It does not wait to
// hear the leader again: that may have no ticks.
func (c *Core) tickQuarantined(now time.Time) {
	if !c.quarantine.leaderHeard.IsZero() && now.Sub(c.quarantine.lastReport) >= quarantineReportInterval {
		c.quarantine.lastReport, c.quarantine.reportDue = now, true
	}
}

// hasLeader reports whether a leader was heard recently while the replica was quarantined.
func (q *quarantine) hasLeader(now time.Time, tick time.Duration) bool {
	return !q.leaderHeard.IsZero() && now.Sub(q.leaderHeard) <= 2*electionTicks*tick
}
