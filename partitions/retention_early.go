package partitions

import (
	"slices"
	"sync"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica"
)

// A shorter retention is the remedy for a full disk, so its partitions don't wait for the next regular round. They get early rounds, at
// pauses that double until they reach the regular one. A single round would not do: a partition may be electing its leader or failing on
// the full disk just then, the clock may be unconfirmed, or the records a few seconds too young.
//
// A round skips the partitions whose disks have room. Tools change configs in several steps, between which a shorter retention may hold
// for seconds, and as in Kafka that must delete nothing before the regular round.

// firstEarlyPause gathers the partitions of one change. It also lets a node that catches up with the metadata get past a retention
// that has been raised again since.
const firstEarlyPause = 500 * time.Millisecond

// shortened lists the partitions that wait for their first early round.
type shortened struct {
	mu      sync.Mutex
	waiting []*hosted
}

// expiryDue is an early round for an open partition.
type expiryDue struct{}

func (expiryDue) Bytes() int { return 0 }

// setConfig is called by the actor, or under mu while there is none.
func (h *hosted) setConfig(config *msg.TopicConfig) {
	if replica.ShortensRetention(h.spec.TopicConfig, config) {
		h.host.retainEarly(h)
	}
	h.spec.TopicConfig = config
}

// retainEarly begins the early rounds of a partition.
func (h *Host) retainEarly(p *hosted) {
	s := &h.shortened
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.waiting = append(s.waiting, p); len(s.waiting) > 1 {
		return
	}
	h.o.System.Clock().AfterFunc(firstEarlyPause, func() {
		s.mu.Lock()
		all := s.waiting
		s.waiting = nil
		s.mu.Unlock()
		h.continueEarlyRound(all, 0, 2*firstEarlyPause)
	})
}

// continueEarlyRound has partitions apply retention, from the position next on, and schedules the rest of the round or the next one. An
// idle partition is opened only if it may have something to delete.
func (h *Host) continueEarlyRound(all []*hosted, next int, pause time.Duration) {
	now, canUpload := h.trustedTime(h.o.System.Clock().Now()), h.canUpload()
	for asked := 0; next < len(all) && asked < maxRetainedTogether; next++ {
		p := all[next]
		if !h.hasFullReplica(p) {
			continue
		}
		if p.postRunning(expiryDue{}) == nil || p.needsRetention(canUpload, now) && p.Post(retainIdle{}) == nil {
			asked++
		}
	}
	if next < len(all) {
		h.afterUnlessClosing(retentionPause, func() { h.continueEarlyRound(all, next, pause) })
	} else if pause < h.o.RetentionInterval {
		h.afterUnlessClosing(pause, func() { h.continueEarlyRound(all, 0, 2*pause) })
	}
}

// hasFullReplica reports whether a partition has a replica on a full disk. Followers count, as only the leader advances the log start.
// Other nodes don't say which of their disks is full.
func (h *Host) hasFullReplica(p *hosted) bool {
	v := p.view.Load()
	return h.store.OutOfSpaceFor(v.id.String()) || slices.ContainsFunc(v.state.Replicas, func(node msg.NodeID) bool {
		sick, _ := h.o.Health.Sickness(node)
		return node != h.o.Node && sick&msg.FullDisk != 0
	})
}
