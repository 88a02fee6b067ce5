package partitions

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/leadership"
	"github.com/troupe/troupe/partitions/replica"
)

// Health is the part of nodehealth.Monitor that partitions use.
type Health interface {
	leadership.Health
	Begin() (generation uint32)
	End(generation uint32)
}

type unmonitored struct{ leadership.Unmonitored }

func (unmonitored) Begin() uint32 { return 0 }
func (unmonitored) End(uint32)    {}

// idleHandovers is how many idle partitions are asked in one round, since each one causes an election.
const idleHandovers = 256

// sickLeader tells a leader that its node is sick. Without stepsAside only the network is at fault.
type sickLeader struct{ stepsAside bool }

func (sickLeader) Bytes() int { return 0 }

// handovers is what one round of LeaveSickNodes leaves for the next.
type handovers struct {
	// next is the position of the next idle partition, so that those which can't move don't keep the others waiting.
	next int
	// deposed are the views that showed a leader here while another node led. An actor that is not stuck soon replaces its own.
	deposed map[*view]bool
}

// LeaveSickNodes is one round of moving leaderships off sick nodes. Leaders here step aside if one of the causes concerns them, and
// give way if they need the nodes that are cut off (nodehealth.Handover). Calls must not overlap.
//
// It reports whether it has found a leader here that is stuck: it was replaced, and answers none of its requests.
func (h *Host) LeaveSickNodes(causes msg.Sickness, cutOff []msg.NodeID) (stuck bool) {
	fit, deposed := h.o.Health.Fit(h.o.Node), map[*view]bool{}
	newsFor := func(s *msg.State) sickLeader {
		return sickLeader{causes.For(s.Tier != nil) != 0}
	}
	var idle []*hosted
	for _, p := range h.open() {
		v := p.view.Load()
		news := newsFor(&v.state)
		concerned := v.state.Lease != nil && (news.stepsAside || countAmong(v.state.Replicas, cutOff) > 1)
		if v.state.Lease != nil && !fit && h.isDeposed(v) {
			deposed[v] = true
			stuck = h.handovers.deposed[v] && p.withdraw(v) || stuck
		} else if concerned && h.isBusy(p) {
			_ = p.postRunning(news) // a stopped partition does not lead
		} else if concerned {
			idle = append(idle, p)
		}
	}
	h.handovers.deposed = deposed
	for range min(len(idle), idleHandovers) {
		h.handovers.next = (h.handovers.next + 1) % len(idle)
		p := idle[h.handovers.next]
		_ = p.postRunning(newsFor(&p.view.Load().state))
	}
	return stuck
}

func countAmong(nodes, among []msg.NodeID) (n int) {
	for _, node := range nodes {
		if slices.Contains(among, node) {
			n++
		}
	}
	return n
}

func (h *Host) isDeposed(v *view) bool {
	l, known := h.Leadership(v.id)
	return known && l.Epoch > v.state.Epoch
}

// withdraw replaces the view of a stuck leader, unless its actor has done so, and reports whether it did. Gateways and coordinators
// would go on taking its requests. The actor publishes the next view when it learns of the new leader.
func (h *hosted) withdraw(v *view) bool {
	closed := closedView(replica.Spec{ID: v.id, Topic: v.topic}, msg.Errorf(kerr.NotLeaderForPartition,
		"partition %s of %s waits for this node's disk; look up the leader and try again", v.id, v.topic))
	if !h.view.CompareAndSwap(v, closed) {
		return false
	}
	h.waiters.wakeAll()
	if changed := h.host.o.LeadershipChanged; changed != nil {
		changed(v.id, &closed.state)
	}
	return true
}

func (r *replicaActor) leaveSickLeader(m sickLeader, now time.Time) {
	// The core asks again what is wrong, as the message may have waited for the disk.
	if m.stepsAside {
		r.core.StepAside(now)
	}
	r.core.GiveWay()
}

// room returns the check that refuses producers when the disk is full. The cluster's metadata and the state of
// transactions are exempt, as the reserve on the disk is kept for them: without the one no topic could be deleted, and
// without the other no transaction could end.
func (r *replicaActor) room() func(int) error {
	if r.spec.ID.Topic == msg.MetadataTopicID || r.spec.Topic == msg.TransactionsTopic {
		return nil
	}
	if l := r.log.Files(); l != nil { // of the disk that the log is on
		return l.Room
	}
	return r.host.store.Room
}

// trustedTime returns now, or the zero time, at which nothing is old, if the node's clock is not trusted.
func (h *Host) trustedTime(now time.Time) time.Time {
	if h.o.Health.TrustsClock() {
		return now
	}
	return time.Time{}
}
