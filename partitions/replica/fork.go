package replica

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/record"
)

// A partition may begin with the records of another one, or with those of a backup. Its founders then have the same
// committed log before they first vote, as if they had taken a snapshot of a group without members. The first leader
// begins a term above all terms in that log, and aborts the transactions that are open in it. Those that the fork commits
// have their markers in that log already (ForkCommits).

// ForkPoint returns the state of the partition at the offset end, or at the high watermark if end is -1. Open transactions
// are listed for the high watermark only. It returns nil if committed entries have yet to be applied.
func (c *Core) ForkPoint(end int64, now time.Time) (*msg.ForkPoint, error) {
	if err := c.checkServes(-1, "forking", now); err != nil {
		return nil, err
	}
	if c.applied < c.commit {
		return nil, nil
	}
	if end == -1 {
		end = c.highWater
	}
	if end < c.logStart || end > c.highWater {
		return nil, msg.Errorf(kerr.OffsetOutOfRange, "forking partition %s of %s at offset %d: its records have the offsets %d to %d",
			c.ID,
			c.Topic, end, c.logStart, c.highWater)
	}
	p := &msg.ForkPoint{End: end, LogStart: c.logStart, Remote: c.forkedRemote(end)}
	for q := c.producers.open.oldest; q != nil && end == c.highWater; q = q.newer {
		p.Open = append(p.Open, msg.OpenTransaction{ProducerID: q.id, Epoch: q.epoch, CoordinatorEpoch: q.coordinatorEpoch,
			FirstOffset: q.firstOffset})
	}
	if len(p.Open) > 0 {
		p.Revoked = new(p.Open[0].FirstOffset)
	}
	return p, nil
}

// ForkState returns the state to save with a new partition's log, whose last entry has this index and term. It names no
// members, so the partition's founders are its first ones. Producers begin anew, except for those with open transactions.
func ForkState(p *msg.ForkPoint, last, term uint64) ([]byte, error) {
	s := savedState{index: last, term: term, logStart: p.LogStart, members: membership{conf: &raftpb.ConfState{}}, remote: inheritRemote(p)}
	for _, t := range p.Open {
		if t.Commit != nil {
			continue
		}
		s.producers = append(s.producers, &producer{id: t.ProducerID, epoch: t.Epoch, transaction: openTransaction,
			coordinatorEpoch: t.CoordinatorEpoch, firstOffset: t.FirstOffset})
	}
	return s.encode()
}

// ForkCommits returns the frame that follows the records of a new partition, with the markers of the open transactions that it
// commits, or nil if there are none.
func ForkCommits(p *msg.ForkPoint, term uint64) wal.Frame {
	frame, next, latest := wal.NewFrame(0), p.End, int64(record.NoTimestamp)
	for _, t := range p.Open {
		if t.Commit == nil {
			continue
		}
		b := record.BuildMarker(record.Marker{ProducerID: t.ProducerID, ProducerEpoch: t.Commit.Epoch, Commit: true,
			CoordinatorEpoch: t.CoordinatorEpoch, SharedTime: t.Commit.SharedTime}, time.UnixMilli(t.Commit.Time))
		b.Stamp(next, int32(term))
		frame, next, latest = append(frame, b...), next+1, max(latest, t.Commit.Time)
	}
	if next == p.End {
		return nil
	}
	frame.Seal(wal.KindRecords, term, p.End, uint32(next-p.End), latest)
	return frame
}

// neverVoted reports whether the replica is a founder that has only the log that the partition began with.
func (c *Core) neverVoted() bool {
	return c.Beginning.Last > 0 && c.last == c.Beginning.Last && c.Owner.Replica == 0
}

// lacksBeginning reports whether the replica is a founder without the log that the partition began with.
func (c *Core) lacksBeginning() bool {
	return c.last < c.Beginning.Last && slices.ContainsFunc(c.Voters, func(v Voter) bool { return v.RaftID == c.Self })
}

// abortInherited aborts the transactions that were open when the partition began. Their coordinators know nothing of this
// partition. It does nothing if their markers are proposed already.
func (c *Core) abortInherited(now time.Time) {
	var open []msg.Marker
	for p := c.producers.open.oldest; p != nil && p.firstOffset < c.Beginning.End; p = p.newer {
		if over := c.producers.pending[p.id]; over == nil || over.transaction == openTransaction {
			open = append(open, msg.Marker{ProducerID: p.id, Epoch: p.epoch, CoordinatorEpoch: p.coordinatorEpoch})
		}
	}
	if len(open) == 0 {
		return
	}
	d := c.newDraft(len(open)*markerSize, now)
	for i := range open {
		d.addMarker(&open[i], now)
	}
	d.propose()
}

// CutFrame returns the part of a frame before the offset end, which lies in it. m may be nil.
func CutFrame(f wal.Frame, end int64, m record.Memory) (wal.Frame, error) {
	cut, latest := wal.NewFrame(len(f)), int64(-1)
	err := batchesOf(f, func(b record.Batch) error {
		if b.BaseOffset() >= end {
			return nil
		}
		if b.LastOffset() >= end {
			var err error
			if b, err = b.Before(end, m); err != nil {
				return err
			}
		}
		cut, latest = append(cut, b...), max(latest, b.MaxTimestamp())
		return nil
	})
	cut.Seal(wal.KindRecords, f.Term(), f.BaseOffset(), uint32(end-f.BaseOffset()), latest)
	return cut, err
}

// EachBatch calls do for each batch of a frame of records.
func EachBatch(f wal.Frame, do func(record.Batch) error) error { return batchesOf(f, do) }
