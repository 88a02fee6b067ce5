package replica

import (
	"encoding/binary"
	"fmt"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/invariants"
	"github.com/troupe/troupe/wal/record"
)

// commitTo follows raft's commit index: it advances the high watermark, and completes the requests that waited for it.
func (c *Core) commitTo(index uint64, now time.Time) error {
	if index <= c.commit {
		return nil
	}
	next, err := c.offsetAfter(index)
	if err != nil {
		return fmt.Errorf("committing up to %d: %w", index, err)
	}
	if invariants.Enabled {
		c.assertMajority(index)
	}
	c.commit = index
	c.leadership.NoteCommit()
	c.highWater = max(c.highWater, next)
	c.completeProposals(c.countInSync(now) >= c.minInSync())
	return nil
}

// apply applies committed entries to the state, and reports that to raft at once.
func (c *Core) apply(m *raftpb.Message, now time.Time) error {
	for _, e := range m.GetEntries() {
		if invariants.Enabled {
			invariants.Equal(e.GetIndex(), c.applied+1, "entries are applied once, in order")
		}
		if err := c.applyEntry(e, now); err != nil {
			return fmt.Errorf("applying entry %d: %w", e.GetIndex(), err)
		}
		c.applied, c.appliedTerm = e.GetIndex(), e.GetTerm()
		c.maintenance.unsavedBytes += appliedSize(e)
		if e.GetTerm() == c.term && !c.settled {
			c.settled = true
			c.leadership.PublishMoves()
		}
	}
	// Raft subtracts the entries' sizes from what is being applied, so they must still be whole.
	for _, r := range m.GetResponses() {
		c.deliver(r)
	}
	c.trimRing()
	c.advanceMove(now)
	if c.Leads() {
		c.abortInherited(now)
	}
	return nil
}

// appliedSize returns the size of an entry in the log.
func appliedSize(e *raftpb.Entry) int {
	if e.GetType() != raftpb.EntryNormal || len(e.GetData()) == 0 {
		return len(e.GetData())
	}
	return wal.Frame(e.GetData()).Size()
}

// trimRing drops applied entries from memory that no member is about to need: at a follower all, at a leader those that
// every reachable member has. Of the others up to ringTarget bytes stay; older ones are read from the log.
func (c *Core) trimRing() {
	upTo := c.applied
	for i := range c.peers {
		if p := &c.peers[i]; !p.Down() {
			upTo = min(upTo, p.Match())
		}
	}
	c.store.ring.drop(upTo)
	c.store.ring.shrink(c.applied, ringTarget)
}

// Forgotten returns an index up to which the core holds no entries in memory, and takes none from messages. The memory in which
// these have arrived may be reused, unless they were sent on.
func (c *Core) Forgotten() uint64 { return min(c.applied, c.store.ring.first-1) }

func (c *Core) applyEntry(e *raftpb.Entry, now time.Time) error {
	if e.GetType() != raftpb.EntryNormal {
		return c.applyMembers(e, now)
	}
	if len(e.GetData()) == 0 {
		return nil
	}
	return c.applyFrame(e.GetData(), e.GetIndex(), now)
}

// applyFrame applies the frame at index, which holds records, a log start or a manifest.
func (c *Core) applyFrame(f wal.Frame, index uint64, now time.Time) error {
	c.appliedNext = f.NextOffset()
	switch f.Kind() {
	case wal.KindRecords:
		if c.tier != nil {
			c.tier.backlog += int64(f.Size())
		}
		return c.applyRecords(f, index, now.UnixMilli())
	case wal.KindLogStart:
		return c.applyLogStart(f, index)
	case wal.KindRemote:
		return c.applyRemote(f, index)
	}
	return fmt.Errorf("a frame of kind %d is not known here; the other members may be of a newer version", f.Kind())
}

// applyRecords adds the batches of producers, and the markers of their transactions, to the settled state.
func (c *Core) applyRecords(f wal.Frame, index uint64, now int64) error {
	return batchesOf(f, func(b record.Batch) error {
		switch {
		case b.ProducerID() < 0:
		case b.Control():
			return c.applyMarker(b, index, now)
		default:
			c.producers.settle(b, index, now)
		}
		return nil
	})
}

// applyIntact applies the records of a damaged log, as far as they can be read, so that readers don't see those of open
// and aborted transactions.
func (c *Core) applyIntact(now time.Time) {
	for i := c.applied + 1; i <= c.last; {
		frames, err := c.Log.Heads(i, c.last+1, maxRead)
		if err != nil {
			i++
			continue
		}
		for _, f := range frames {
			if f.Kind() == wal.KindRecords && c.applyRecords(f, i, now.UnixMilli()) != nil ||
				f.Kind() == wal.KindRemote && c.applyRemote(f, i) != nil {
				c.Logger.Warn().Uint64("index", i).Msg("an entry of the corrupt log can't be read")
			}
			i++
		}
	}
}

func (c *Core) applyLogStart(f wal.Frame, index uint64) error {
	if len(f.Payload()) != 8 {
		return fmt.Errorf("a log start takes 8 bytes, not %d", len(f.Payload()))
	}
	start := int64(binary.BigEndian.Uint64(f.Payload()))
	if start > c.highWater {
		return fmt.Errorf("log start %d lies behind the high watermark, %d", start, c.highWater)
	}
	if start > c.logStart {
		c.logStart = start
		c.noteLogStart()
	}
	c.forgetExpiredObjects()
	c.completeLogStarts(index)
	return nil
}

// batchesOf calls do for each batch of a frame of records, or for each batch header if the frame holds heads only.
func batchesOf(f wal.Frame, do func(record.Batch) error) error {
	for rest := f.Payload(); len(rest) > 0; {
		b, after, err := f.NextBatch(rest)
		if err != nil {
			return fmt.Errorf("a frame of records at offset %d holds something else: %w", f.BaseOffset(), err)
		}
		if err := do(b); err != nil {
			return err
		}
		rest = after
	}
	return nil
}
