package partitions

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/leadership"
)

// SessionTransport is a Transport over which leaders can fortify their followers.
type SessionTransport interface {
	Transport
	// Session returns the session of the direct link to a node, or nil.
	Session(node msg.NodeID) leadership.Session
	// SendNotices sends a frame to the sweeper of another node. It does not block, and the frame may be lost.
	SendNotices(to msg.NodeID, frame []byte)
}

// promiseNews asks the actor to call Core.CheckPromises, and membersDue to call Core.CheckMembers.
type (
	promiseNews struct{}
	membersDue  struct{}
)

func (promiseNews) Bytes() int { return 0 }
func (membersDue) Bytes() int  { return 0 }

// EnableFortification lets leaders ask for promises. Call it once no member can be of a release below metadata.ServingLevel.
func (h *Host) EnableFortification() {
	if h.sweeper.links != nil && !h.fortifies.Swap(true) {
		h.notifyAll(promiseNews{})
	}
}

// ensureWatch returns the partition's watch. Partitions that were never opened have none, to save memory.
func (h *hosted) ensureWatch() *watch {
	if h.watch.Load() == nil {
		h.watch.CompareAndSwap(nil, &watch{partition: h})
	}
	return h.watch.Load()
}

// activeTicks is for how long a write makes a fortified group count as awake. That outlasts the time to notice a silent node.
const activeTicks = 3 * msg.ElectionTicks

// active reports whether the replica ticks, or has traffic without ticks.
func (h *hosted) active() bool {
	return h.ticking.Load() || h.writtenWithin(activeTicks*h.host.o.TickInterval)
}

// writtenWithin reports whether groups are fortified, and records were appended to this one lately.
func (h *hosted) writtenWithin(d time.Duration) bool {
	w := h.watch.Load()
	if w == nil {
		return false
	}
	at := w.writtenAt.Load()
	return at != 0 && h.host.sweeper.stamp(h.host.o.System.Clock().Now())-at < int64(d)
}

// beginStep has the sweeper watch a step of a leader whose followers would not notice if it were stuck.
func (r *replicaActor) beginStep() {
	if r.core.Leadership().Fortifying() {
		w := r.watch.Load()
		w.steps++
		w.step.Store(w.steps)
		r.host.sweeper.add(w)
	}
}

func (r *replicaActor) endStep() { r.watch.Load().step.Store(0) }

// awaitDescriptor waits until the log's tail can be opened. With more active partitions than descriptors that is a queue for a disk that
// works, so neither the step nor the disk counts as stuck. The wait is bounded, and the syncs that it waits for are watched.
func (r *replicaActor) awaitDescriptor() {
	l := r.log.Files()
	if l == nil || !l.LacksDescriptor() {
		return
	}
	wasWatched := r.ensureWatch().step.Swap(0) != 0
	l.AwaitDescriptor()
	if wasWatched {
		r.beginStep()
	}
}

// updateWatch leaves to the sweeper what ticks would do.
func (r *replicaActor) updateWatch(now time.Time) {
	if r.core.OnlyMember() || !r.host.fortifies.Load() {
		return
	}
	w, s := r.watch.Load(), &r.host.sweeper
	waitsSince, probeAt := r.core.Leadership().Outstanding()
	w.waitsSince.Store(s.stamp(waitsSince))
	w.probeAt.Store(s.stamp(probeAt))
	w.writtenAt.Store(s.stamp(r.core.Leadership().WrittenAt()))
	if r.core.Leadership().Tickless() {
		s.add(w)
		r.commits.DropUnread()
		r.core.Leadership().AnnounceCommits(now)
		r.updateProgress()
	}
}

// setTicking records whether the replica needs ticks, and reports whether it did before.
func (h *hosted) setTicking(ticking bool) (before bool) {
	before = h.ticking.Swap(ticking)
	switch {
	case ticking && !before:
		h.host.tickers.Add(1)
	case before && !ticking:
		h.host.tickers.Add(-1)
	}
	return before
}

// Ticks returns how many ticks the node's replicas have handled. Healthy groups have none.
func (h *Host) Ticks() uint64 { return h.ticked.Load() }

// Ticking reports whether this node has a replica of the partition that needs ticks.
func (h *Host) Ticking(id msg.TopicPartition) bool {
	p, here := h.partitions.Load(id)
	return here && p.(*hosted).ticking.Load()
}
