package partitions

import (
	"maps"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/repair"
	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/partitions/transfer"
	"github.com/troupe/troupe/wal"
)

// offers are the snapshots that a replica has offered to other members as their leader. They stay valid when its
// leadership ends, as everything in them is committed.
type offers struct {
	// newest is offered to the next member that needs a snapshot, unless the log has gone far beyond it.
	newest *raftpb.Snapshot
	data   *snapshotData
	// from is the Core.OfferFrom of newest. A member must not get fewer files than it needs by now.
	from uint64
	// sent are the snapshots that members were sent and have not taken yet, by raft id.
	sent map[uint64]sentSnapshot
	// repairs are the requests of damaged members.
	repairs  repair.Requests
	watching bool // an offersDue is scheduled
}

type sentSnapshot struct {
	index uint64
	to    msg.NodeID
	at    time.Time
}

// offersDue reminds a replica to check its offers.
type offersDue struct{}

func (offersDue) Bytes() int { return 0 }

// offerStale is how many entries the log may go beyond an offer before another member gets a new one.
const offerStale = 10_000

// snapshots returns the function that makes raft's snapshots, or nil if the log has no files, or the node no links to
// send them over.
func (r *replicaActor) snapshots() func() (*raftpb.Snapshot, error) {
	if r.log.Files() == nil || r.host.files == nil {
		return nil
	}
	return func() (*raftpb.Snapshot, error) { return r.offer(0) }
}

// offer holds the log up to the last applied entry, and returns a raft snapshot that describes it. It reuses an offer
// that is already held if that is not much older, and reaches the entry at floor.
func (r *replicaActor) offer(floor uint64) (*raftpb.Snapshot, error) {
	if len(r.log.Damage()) > 0 { // the member waits for the repair, or for another leader
		return nil, raft.ErrSnapshotTemporarilyUnavailable
	}
	o, applied, from := &r.offers, r.core.Applied(), r.core.OfferFrom(r.host.o.System.Clock().Now())
	if s := o.newest; s != nil && o.from <= max(r.log.FirstIndex(), from) {
		index := s.GetMetadata().GetIndex()
		if index >= floor && index+offerStale >= applied && index+1 >= max(r.log.FirstIndex(), from) &&
			r.host.files.Holds(r.spec.ID, index) {
			return s, nil
		}
	}
	meta, state, err := r.core.SnapshotNow()
	var held *wal.Offer
	if err == nil {
		held, err = r.log.Files().OfferFrom(from, meta.GetIndex(), state)
	}
	if err != nil {
		r.core.Logger.Error().Err(err).Msg("the log could not be offered to a member that needs it")
		return nil, raft.ErrSnapshotTemporarilyUnavailable
	}
	r.host.files.Hold(r.spec.ID, meta.GetIndex(), held)
	o.data, o.from = &snapshotData{manifest: held.Manifest}, from
	o.newest = &raftpb.Snapshot{Metadata: meta, Data: o.data.encode()}
	return o.newest, nil
}

// recordSentSnapshot notes that a member was sent a snapshot.
func (r *replicaActor) recordSentSnapshot(c *actors.Context, m *raftpb.Message) {
	if r.offers.sent == nil {
		r.offers.sent = map[uint64]sentSnapshot{}
	}
	meta := m.GetSnapshot().GetMetadata()
	r.offers.sent[m.GetTo()] = sentSnapshot{meta.GetIndex(), r.core.NodeOf(m.GetTo()), c.Now()}
	c.Log().Info().Uint64("member", m.GetTo()).Int32("node", r.core.NodeOf(m.GetTo())).Uint64("index", meta.GetIndex()).
		Msg("a member is sent the log's files")
	if !r.offers.watching {
		r.offers.watching = true
		c.After(r.host.ticks(checkOffersTicks), offersDue{})
	}
}

// checkOffers gives up on members that no longer fetch anything, so that raft begins anew, and closes offers from
// which no member fetches.
func (r *replicaActor) checkOffers(c *actors.Context) {
	now := c.Now()
	for _, id := range slices.Sorted(maps.Keys(r.offers.sent)) {
		s := r.offers.sent[id]
		quiet := now.Sub(clock.Later(s.at, r.host.files.LastRequest(r.spec.ID, s.index, s.to))) > r.host.ticks(transfer.StuckTicks)
		switch {
		case quiet:
			r.core.SnapshotFailed(id)
			fallthrough
		case !r.core.AwaitsSnapshot(id) && !r.offers.repairs.Has(id):
			delete(r.offers.sent, id)
		}
	}
	r.offers.repairs.Expire(now.Add(-r.host.ticks(transfer.StuckTicks)))
	// Raft waits for a member that was sent a snapshot, even when the offer is closed. Only a reported failure ends
	// that.
	r.offers.watching = r.host.files.CloseIdleOffers(r.spec.ID, now) || len(r.offers.sent) > 0
	if r.offers.watching {
		c.After(r.host.ticks(checkOffersTicks), offersDue{})
	}
}

// closeOffers interrupts the transfers of the log's files. Their members get a new offer.
func (r *replicaActor) closeOffers() {
	r.host.files.CloseOffers(r.spec.ID)
	r.offers.newest, r.offers.data = nil, nil
}

// memberGaveUp handles a member's report that it has stopped fetching a snapshot.
func (r *replicaActor) memberGaveUp(id, index uint64) {
	if s, ok := r.offers.sent[id]; ok && s.index == index {
		r.core.SnapshotFailed(id)
		delete(r.offers.sent, id)
	}
}

// throttle returns replica.Config.Throttle. The cluster's metadata has none, as a new node can't start without it.
func (r *replicaActor) throttle() replica.Throttle {
	if r.snapshots() == nil || r.spec.ID.Topic == msg.MetadataTopicID {
		return nil
	}
	return r.host.files.Throttle()
}
