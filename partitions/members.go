package partitions

import (
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

// listing is the group as it was last listed for its views. Only the progress of its members is modified, under mu.
type listing struct {
	mu      sync.Mutex
	places  []msg.Placed
	members []msg.Member // at a leader, which alone knows their progress
	self    uint64       // this replica's raft id
	// tickless: the leader has no ticks, so a member that lacks nothing is caught up without saying so.
	tickless bool
}

// listingTicks is the number of ticks between two listings.
const listingTicks = 5

// refreshListing keeps the listing of a leader's group up to date. It is called with each tick.
func (r *replicaActor) refreshListing(now time.Time) {
	if r.ticks++; r.published.Role == msg.Leader && r.ticks%listingTicks == 0 {
		r.updateListing(now)
	}
}

// updateListing replaces the listing by a current one.
func (r *replicaActor) updateListing(now time.Time) {
	l := &listing{places: r.core.Places(), self: r.spec.Self, tickless: !r.core.Ticking()}
	if r.core.Elected() {
		l.members = r.core.MemberList(now)
		r.markBehind(l.members)
	}
	r.listing.Store(l)
}

// listChangedMembers updates the listing after a change that the state does not show, as when a replica replaces another on its node.
func (r *replicaActor) listChangedMembers(now time.Time) {
	if l := r.listing.Load(); l != nil && !slices.Equal(l.places, r.core.Places()) {
		r.updateListing(now)
	}
}

// updateProgress keeps the listing of a leader without ticks up to date.
func (r *replicaActor) updateProgress() {
	l := r.listing.Load()
	members := append(make([]msg.Member, 0, 5), l.members...)
	r.core.UpdateProgress(members) // without the lock, as it may read the log
	r.markBehind(members)
	l.mu.Lock()
	defer l.mu.Unlock()
	copy(l.members, members)
}

// markBehind sets Behind in the members of the next listing. A leader knows nothing of a member that has been away since the election,
// and forgets when a member was caught up once it stops ticking.
func (r *replicaActor) markBehind(members []msg.Member) {
	for i := range members {
		m := &members[i]
		m.Behind = nil
		if m.LastCaughtUp.IsZero() || m.LogEnd < 0 {
			m.Behind = r.findBehind(m.RaftID)
		}
	}
}

// findBehind returns what the last listing has for a member, or else the present.
func (r *replicaActor) findBehind(raftID uint64) *msg.Behind {
	if l := r.listing.Load(); l != nil {
		for _, m := range l.members {
			if m.RaftID == raftID && m.Behind != nil {
				return m.Behind
			}
		}
	}
	return &msg.Behind{Since: r.host.o.System.Clock().Now(), LogEnd: r.published.LogEnd}
}

// members returns the group as last listed, with this replica's current state. It may be called from any goroutine.
func (r *replicaActor) members() []msg.Member {
	l, s, now := r.listing.Load(), r.View().State(), r.host.o.System.Clock().Now()
	l.mu.Lock()
	out := slices.Clone(l.members)
	l.mu.Unlock()
	for _, at := range l.places[len(out):] { // a leader has listed them all
		out = append(out, msg.Member{Placed: at, LogEnd: -1})
	}
	for i := range out {
		m := &out[i]
		self := m.RaftID == l.self
		if self {
			m.LogEnd = s.LogEnd
		}
		if r.host.files != nil && (self || m.Doing == "snapshot") {
			m.Doing += r.host.files.Progress(r.spec.ID, m.Node, self)
		}
		if !m.LastCaughtUp.IsZero() && (l.tickless && m.LogEnd >= s.HighWatermark || self) {
			m.LastFetch, m.LastCaughtUp = now, now
		}
	}
	return out
}

// describe answers with the state of all replicas, which only their leader knows.
func (r *replicaActor) describe(q *msg.DescribePartition) {
	s := r.View().State()
	if s.Role != msg.Leader {
		q.Refuse(msg.Errorf(kerr.NotLeaderForPartition, "describing partition %s of %s: node %d leads it; ask there", r.spec.ID,
			r.spec.Topic, s.Leader))
		return
	}
	q.Epoch, q.LogStart, q.HighWatermark, q.LogEnd, q.Members = s.Epoch, s.LogStart, s.HighWatermark, s.LogEnd, r.members()
	q.Answer(nil)
}
