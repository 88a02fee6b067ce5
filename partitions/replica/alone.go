package replica

import (
	"errors"
	"fmt"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/invariants"
)

// A leader without other members needs no raft to commit: an entry is committed once it is durable here. For each entry,
// raft would send messages to itself twice, which is a quarter of what a small append costs. So raft is stopped before such
// a leader proposes a frame, and not started when an idle partition is opened again (idle.go). It starts again, in the same
// term, when members are to be added or a message comes from another replica.

// alone is what a leader without raft has in flight.
type alone struct {
	// active: raft is stopped, and rn is nil.
	active bool
	// entries are the frames that are proposed and not committed, the oldest first. The first written ones of them were
	// returned by Ready.
	entries []aloneEntry
	written int
}

// aloneEntry is a frame, and the number of the sync after which it is committed.
type aloneEntry struct {
	frame     wal.Frame
	afterSync uint64
}

// hasReady reports whether there is a frame to write, or one to commit.
func (a *alone) hasReady(durable uint64) bool {
	return a.written < len(a.entries) || a.written > 0 && a.entries[0].afterSync <= durable
}

// proposeFrame proposes a frame as the next entry.
func (c *Core) proposeFrame(f wal.Frame) error {
	invariants.Check(c.Leads(), "only a leader proposes")
	if !c.alone.active && c.canStopRaft() {
		c.alone.active, c.rn = true, nil
	}
	if c.alone.active {
		c.alone.entries = append(c.alone.entries, aloneEntry{frame: f})
	} else if err := c.proposeToRaft(f); err != nil {
		return err
	}
	c.last++
	return nil
}

// canStopRaft reports whether this replica leads alone, is not to get other members, and raft has nothing left to do.
func (c *Core) canStopRaft() bool {
	return c.onlyMember && c.Leads() && c.applied == c.last && (c.move.wanted == nil || c.move.done) && len(c.syncs.waiting) == 0 &&
		!c.rn.HasReady()
}

// readyAlone commits the frames that are durable, and returns those that are to be written.
func (c *Core) readyAlone(out *Ready, now time.Time) error {
	if err := c.commitAlone(now); err != nil {
		return err
	}
	a := &c.alone
	if a.written == len(a.entries) {
		return nil
	}
	out.First = c.applied + uint64(a.written) + 1
	out.Frames = make([]wal.Frame, 0, len(a.entries)-a.written)
	for _, e := range a.entries[a.written:] {
		out.Frames = append(out.Frames, e.frame)
	}
	c.recordOwner(out, c.commit)
	c.requestSync(out)
	for ; a.written < len(a.entries); a.written++ {
		a.entries[a.written].afterSync = c.syncs.requested
	}
	return nil
}

// commitAlone commits and applies the frames that are durable.
func (c *Core) commitAlone(now time.Time) error {
	a := &c.alone
	n := 0
	for n < a.written && a.entries[n].afterSync <= c.syncs.durable {
		c.highWater = max(c.highWater, a.entries[n].frame.NextOffset())
		n++
	}
	if n == 0 {
		return nil
	}
	c.commit += uint64(n)
	c.assertDurable(c.commit)
	c.completeProposals(c.countInSync(now) >= c.minInSync())
	for _, e := range a.entries[:n] {
		if err := c.applyFrame(e.frame, c.applied+1, now); err != nil {
			return fmt.Errorf("applying entry %d: %w", c.applied+1, err)
		}
		c.applied, c.appliedTerm = c.applied+1, c.term
		c.maintenance.unsavedBytes += len(e.frame)
		c.Frames.Give(e.frame)
	}
	left := copy(a.entries, a.entries[n:])
	clear(a.entries[left:])
	a.entries, a.written = a.entries[:left], a.written-n
	if left == 0 && cap(a.entries) > maxIdleRing {
		a.entries = nil
	}
	return nil
}

var errProposing = errors.New("raft can't start again before the proposed frames are written")

// startRaftAgain starts raft if it is stopped. Raft then leads in the same term, in which nobody else can have led, and
// begins with an empty entry. The frames that are written and not committed yet are committed with that one.
func (c *Core) startRaftAgain() error {
	a := &c.alone
	if !a.active {
		return nil
	}
	if a.written < len(a.entries) {
		return errProposing
	}
	// This replica's vote for itself in this term is durable. So raft may start before that vote, and win the election
	// without a sync.
	c.store.hard = &raftpb.HardState{Term: new(c.term - 1), Vote: new(uint64(0)), Commit: new(c.commit)}
	c.store.members, c.store.ring = c.members.conf, ring{first: c.last + 1}
	if err := c.startRaft(); err != nil {
		return err
	}
	if err := c.rn.Campaign(); err != nil {
		return err
	}
	for c.rn.BasicStatus().RaftState != raft.StateLeader {
		for _, m := range c.rn.Ready().Messages {
			for _, answer := range m.GetResponses() {
				c.deliver(answer)
			}
		}
	}
	c.alone = alone{}
	c.last++ // the empty entry
	return nil
}
