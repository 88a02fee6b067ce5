package replica

import (
	"fmt"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal"
)

// A member is sent files in place of entries if the leader's log has more than this many segments, or bytes, after the
// file that the member has not finished yet.
const (
	filesFromSegments = 4
	filesFromBytes    = 64 << 20
)

// SnapshotNow describes the replica as of the last applied entry: the metadata of a raft snapshot, and the state to
// save.
func (c *Core) SnapshotNow() (*raftpb.SnapshotMetadata, []byte, error) {
	term, err := c.store.Term(c.applied)
	if err != nil {
		return nil, nil, fmt.Errorf("looking up the term of entry %d: %w", c.applied, err)
	}
	state, err := c.savedState()
	if err != nil {
		return nil, nil, err
	}
	return &raftpb.SnapshotMetadata{Index: new(c.applied), Term: new(term), ConfState: c.members.conf}, state, nil
}

// offerSnapshot returns Snapshots as raft may call it, or nil. While aborted transactions have yet to be added to the log,
// a snapshot would lack them, so raft has to ask again.
func (c *Core) offerSnapshot() func() (*raftpb.Snapshot, error) {
	if c.Snapshots == nil {
		return nil
	}
	return func() (*raftpb.Snapshot, error) {
		if len(c.aborted) > 0 {
			return nil, raft.ErrSnapshotTemporarilyUnavailable
		}
		return c.Snapshots()
	}
}

// NeedsSnapshot reports whether a snapshot up to an entry has something that this replica lacks. If the replica has
// that entry, its log is equal to the snapshot up to there.
func (c *Core) NeedsSnapshot(index, term uint64) bool {
	if index <= c.commit {
		return false
	}
	own, err := c.store.Term(index)
	return err != nil || own != term
}

// SnapshotMessage returns a message with a snapshot that raft has not asked for.
func (c *Core) SnapshotMessage(to uint64, s *raftpb.Snapshot) *raftpb.Message {
	m := &raftpb.Message{Type: raftpb.MsgSnap.Enum(), To: new(to), From: new(c.Self), Term: new(c.term), Snapshot: s}
	c.loans.noteSent(m)
	return m
}

// AwaitsSnapshot reports whether this replica leads, and raft waits for a member to take a snapshot. This includes a
// leader that is not settled yet: without that member it may have no majority to settle with.
func (c *Core) AwaitsSnapshot(id uint64) (waits bool) {
	if c.damage != nil || c.role != msg.Leader || c.onlyMember {
		return false
	}
	c.rn.WithProgress(func(member uint64, _ raft.ProgressType, p tracker.Progress) {
		waits = waits || member == id && p.State == tracker.StateSnapshot
	})
	return waits
}

// SnapshotFailed reports to raft that a member has stopped taking the snapshot that it was offered.
func (c *Core) SnapshotFailed(id uint64) {
	if c.AwaitsSnapshot(id) {
		c.rn.ReportSnapshot(id, raft.SnapshotFailure)
	}
}

// RepairIndex returns the index of the last entry that a damaged member may have acknowledged to this replica, or to an
// earlier leader. With a snapshot that reaches that far, the member forgets nothing. The member must have stopped
// acknowledging. ok is false if its term is above the one here, or if this replica does not lead or has no such member.
func (c *Core) RepairIndex(id, term uint64) (index uint64, ok bool) {
	if term > c.term && c.Leads() && c.startRaftAgain() == nil {
		// The member has seen another leader's election. This replica has to learn of that, and then leads no longer.
		_ = c.rn.Step(&raftpb.Message{Type: raftpb.MsgHeartbeatResp.Enum(), From: new(id), To: new(c.Self), Term: new(term)})
		return 0, false
	}
	return c.last, c.Leads() && c.members.has(id)
}

// Applied returns the index of the last applied entry.
func (c *Core) Applied() uint64 { return c.applied }

// farBehind reports whether a member that needs the entry at index, which is applied here, is better served with files,
// as it has not finished the first of many. Raft asks for an applied entry only to send it.
func (c *Core) farBehind(index uint64) bool {
	if c.Snapshots == nil || !c.Leads() || index > c.applied {
		return false
	}
	if c.HasObjects() && c.skipsUploaded(index, c.Log.Segments()) {
		return true
	}
	segments := c.Log.FirstSegments(filesFromSegments + 2)
	if len(segments) < 2 || index >= segments[1].FirstIndex {
		return false
	}
	return len(segments)-1 > filesFromSegments || totalBytes(segments[1:]) > filesFromBytes
}

func totalBytes(segments []wal.Segment) (n int64) {
	for _, s := range segments {
		n += s.Bytes
	}
	return n
}
