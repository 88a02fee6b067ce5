package partitions

import (
	"maps"
	"slices"

	"github.com/troupe/troupe/actors/msg"
)

// addIdle makes a new partition idle if nobody else can have led it since it was closed, or if it was never written. It
// reports whether it did. The caller holds mu.
func (h *Host) addIdle(p *hosted) bool {
	if !h.canIdle(p.spec) || h.store.Files() == nil {
		return false
	}
	log, exists := h.store.Files().ClosedLog(p.spec.ID.String(), p.spec.Self)
	alone := len(p.spec.Voters) == 1 && p.spec.Voters[0].RaftID == p.spec.Self
	if log == nil && (exists || !alone || p.spec.Beginning.Last > 0 || p.spec.FirstTerm > 0) {
		return false
	}
	p.log = log
	p.setView(p.idleView())
	p.enter(idle)
	return true
}

// reportIdle reports a partition that this node leads without an election. Its log may have waited for the cleaner when
// the node stopped.
func (h *Host) reportIdle(p *hosted) {
	p.mu.Lock()
	if p.phase == idle { // else its actor has reported the log
		p.reportClosedLog()
	}
	p.mu.Unlock()
	s := &p.view.Load().state
	h.counters.countChange(&msg.State{}, s)
	h.countClosing() // a start with many partitions leaves garbage, too
	if h.o.LeadershipChanged != nil {
		h.o.LeadershipChanged(p.spec.ID, s)
	}
}

func (h *hosted) isIdle() bool { return h.view.Load().idle != nil }

// Open lists the partitions that are not idle, ordered by topic id and number.
func (h *Host) Open() []msg.TopicPartition {
	open := h.open()
	ids := make([]msg.TopicPartition, len(open))
	for i, p := range open {
		ids[i] = p.spec.ID
	}
	return ids
}

// InTransaction lists those of Open whose state has a TransactionWrittenAt. The other partitions cost no allocation.
func (h *Host) InTransaction() (ids []msg.TopicPartition) {
	for _, p := range h.open() {
		if p.View().State().TransactionWrittenAt != 0 {
			ids = append(ids, p.spec.ID)
		}
	}
	return ids
}

// InUse lists the partitions to which clients have written lately, ordered by topic id and number. Those that were opened for
// another reason, or have other replicas, are in Open and may not be in use.
func (h *Host) InUse() []msg.TopicPartition {
	o := &h.occupancy
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.SortedFunc(maps.Keys(o.inUse), msg.TopicPartition.Compare)
}

// Idle returns the number of idle partitions, all of which this node leads, and the total size of their logs' files.
func (h *Host) Idle() (partitions int, bytes int64) {
	o := &h.occupancy
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.idle, o.idleBytes
}

// open returns the partitions that are not idle, in the order of Open. Callers share the list, and must not change it. Each change of
// a link needs it, so it is kept until a partition opens or closes.
func (h *Host) open() []*hosted {
	o := &h.occupancy
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.sorted == nil {
		ids := slices.AppendSeq(make([]msg.TopicPartition, 0, len(o.open)), maps.Keys(o.open))
		slices.SortFunc(ids, msg.TopicPartition.Compare)
		o.sorted = make([]*hosted, len(ids))
		for i, id := range ids {
			o.sorted[i] = o.open[id]
		}
	}
	return o.sorted
}
