package partitions

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/partitions/transfer"
	"github.com/troupe/troupe/wal"
)

// incomingSnapshot is what a replica knows of the snapshots that it receives.
type incomingSnapshot struct {
	order       *fetchOrder // in progress; nil if there is none
	pausedUntil time.Time   // no snapshot is taken before that
	// cleaned: the files of earlier file transfers are deleted. Until then, openedAt is the last entry that the log was
	// opened with.
	cleaned  bool
	openedAt uint64
}

// fetchOrder is a snapshot whose files are being fetched.
type fetchOrder struct {
	data    *snapshotData
	from    msg.NodeID
	message *raftpb.Message // with the snapshot
}

// fetched notifies the partition that the files that it ordered are here and sealed, or why they are not.
type fetched struct {
	order *fetchOrder
	err   error
}

func (*fetched) Bytes() int { return 0 }

// step passes a message to raft. If it is a snapshot with entries that the replica lacks, the files have to be fetched
// first.
func (r *replicaActor) step(c *actors.Context, m *Step) {
	if m.Message.GetType() == raftpb.MsgPreVote {
		r.runRepair(c, r.repair.MemberCampaigns(c.Now()))
	}
	r.replaceCandidate(c, m.Message)
	if m.Message.GetType() == raftpb.MsgSnap && r.host.files != nil && r.takeSnapshot(c, m) {
		return
	}
	err := r.core.Step(m.Message, m.From, c.Now())
	if errors.Is(err, replica.ErrForgotAcknowledged) {
		c.Log().Error().Err(err).Msg("this replica has forgotten what it acknowledged: its disk is an older copy")
		r.runRepair(c, r.repair.Forgot())
		// The replica is now quarantined. It has to know that there is a leader, which may send nothing more.
		_ = r.core.Step(m.Message, m.From, c.Now())
	} else if err != nil {
		c.Log().Debug().Err(err).Msg("a raft message was not taken")
	} else {
		r.payloads.hold(m)
		r.commits.Note(m.Message)
	}
}

// takeSnapshot has the files of a snapshot fetched. It returns false if raft should get the snapshot at once, as it
// brings nothing new.
func (r *replicaActor) takeSnapshot(c *actors.Context, m *Step) bool {
	data, err := decodeSnapshot(m.Message.GetSnapshot().GetData())
	if err == nil && data.manifest.Last != m.Message.GetSnapshot().GetMetadata().GetIndex() {
		err = fmt.Errorf("its files end with entry %d, and it is of %d", data.manifest.Last,
			m.Message.GetSnapshot().GetMetadata().GetIndex())
	}
	if err != nil {
		c.Log().Error().Err(err).Uint64("member", m.Message.GetFrom()).Msg("a snapshot was not taken")
		return true
	}
	if !r.needsSnapshot(m.Message, data) {
		return r.core.Damage() != nil
	}
	t := &r.incoming
	if c.Now().Before(t.pausedUntil) {
		return true
	}
	if t.order != nil && t.order.from == m.From && t.order.data.manifest.Last == data.manifest.Last {
		return true
	}
	order, self := &fetchOrder{data: data, from: m.From, message: m.Message}, c.Self()
	done := func(err error) { _ = self.Post(&fetched{order, err}) } // a partition that has stopped orders the files anew
	if r.host.files.Fetch(r.spec.ID, &transfer.Order{From: m.From, Manifest: &data.manifest, Received: &r.fetchedBytes, Done: done}) {
		t.order, t.cleaned = order, false
		c.Log().Info().Int32("from", m.From).Uint64("index", data.manifest.Last).Int64("bytes", data.manifest.Bytes()).
			Msg("fetching the log's files")
	}
	return true
}

// needsSnapshot reports whether the replica is to be rebuilt from a snapshot.
func (r *replicaActor) needsSnapshot(m *raftpb.Message, data *snapshotData) bool {
	if m.GetTerm() < r.log.HardState().Term {
		return false
	}
	if r.core.Damage() != nil {
		return r.repair.Accepts(data.request)
	}
	return r.core.NeedsSnapshot(data.manifest.Last, m.GetSnapshot().GetMetadata().GetTerm())
}

// finishFetch continues with the files that are here, or reports why they are not.
func (r *replicaActor) finishFetch(c *actors.Context, m *fetched) {
	t := &r.incoming
	if m.order != t.order {
		return
	}
	t.order = nil
	if m.err != nil {
		c.Log().Warn().Err(m.err).Msg("the log's files did not come; it is tried again")
		if !transfer.Interrupted(m.err) {
			t.pausedUntil = c.Now().Add(r.host.ticks(pauseTicks))
		}
		r.host.files.Send(m.order.from, r.spec.ID, transfer.FetchAbandoned{Snapshot: m.order.data.manifest.Last, Member: r.spec.Self})
		var short *wal.NoSpaceError
		if errors.As(m.err, &short) {
			if r.core.Damage() == nil {
				r.core.FilesDidNotFit()
				r.setHoldup(CopyLacksRoom, true)
			}
			r.runRepair(c, r.repair.NoSpace(r.condition(c), short.Missing))
		}
		return
	}
	r.setHoldup(CopyLacksRoom, false)
	if r.needsSnapshot(m.order.message, m.order.data) {
		r.install(c, m.order)
	}
	if r.core.Damage() == nil {
		r.step(c, &Step{Message: m.order.message, From: m.order.from})
	}
}

// install replaces the log with the fetched files, and opens the partition from them.
func (r *replicaActor) install(c *actors.Context, o *fetchOrder) {
	hs, index := hardStateAfter(r.log.HardState(), o.message), o.data.manifest.Last
	r.closeForReopen(msg.Errorf(kerr.NotLeaderForPartition, "partition %s of %s takes over its leader's files; try again", r.spec.ID,
		r.spec.Topic))
	err := r.host.store.Files().Install(r.spec.ID.String(), o.data.manifest, hs)
	if err == nil {
		err = r.open(c)
	}
	if err != nil {
		r.fail(c, fmt.Errorf("installing the log's files up to entry %d: %w", index, err))
	}
	r.incoming.cleaned = true
	r.publish(c.Now())
	r.fetchedBytes.Store(0)
	c.Log().Info().Uint64("index", index).Int32("from", o.from).Msg("the log's files were fetched and are in place")
}

// hardStateAfter returns the hard state of a replica that a snapshot brings to its sender's term. It keeps the vote
// unless the term is new, and everything in the snapshot is committed.
func hardStateAfter(hs wal.HardState, m *raftpb.Message) wal.HardState {
	if m.GetTerm() > hs.Term {
		hs.Term, hs.Vote = m.GetTerm(), 0
	}
	hs.Commit = m.GetSnapshot().GetMetadata().GetIndex()
	return hs
}

// closeForReopen closes the log, so that another one can be opened in its place.
func (r *replicaActor) closeForReopen(why error) {
	r.close(why)
	r.published = msg.State{Leader: msg.NoNode, Err: why}
}

// discardFetched deletes the files of an earlier file transfer once the replica gets entries again, and does not need
// them any more.
func (r *replicaActor) discardFetched(c *actors.Context) {
	t := &r.incoming
	if t.cleaned || t.order != nil || r.host.files == nil || r.core.Damage() != nil || r.log.LastIndex() == t.openedAt {
		return
	}
	r.fetchedBytes.Store(0)
	if store := r.host.store.Files(); store != nil {
		if err := store.Discard(r.spec.ID.String()); err != nil {
			c.Log().Warn().Err(err).Msg("the files of an ended transfer could not be deleted")
		}
	}
	t.cleaned = true
}

// FetchedBytes returns the size of the files that were fetched to replace the log.
func (h *hosted) FetchedBytes() int64 { return h.fetchedBytes.Load() }
