package partitions

import (
	"slices"

	"github.com/troupe/troupe/actors/msg"
)

// On a disk that is low on space, the cleaner does not wait for its pause, and lowers min.cleanable.dirty.ratio. Active segments are rolled
// only once the disk is full, or one that stays nearly full would collect small files. Each partition leaves a note of what it could free,
// so that no other one is asked, or opened if it is idle.

// worthRolling is the size from which on a full disk ends the last file of a compacted log.
const worthRolling = 1 << 20

// lowSpaceDirtyRatio limits min.cleanable.dirty.ratio on a disk that is low on space. With 0, one that stays so would have a whole table
// rewritten for each new segment.
const lowSpaceDirtyRatio = 0.1

// earlyRounds is how many early rounds check a log after it has changed. A file that was just sealed has to wait for a sync, a saved
// state and the other replicas.
const earlyRounds = 6

// earlyRoundDue begins a round with only those logs that have changed lately or wait for their turn.
type earlyRoundDue struct{}

func (earlyRoundDue) Bytes() int { return 0 }

// CompactForSpace has the cleaner check those logs now that may free a disk which is low on space, or full.
func (h *Host) CompactForSpace(isLow, isFull func(log string) bool) {
	var due []msg.TopicPartition
	for _, found := range h.partitions.Range {
		p := found.(*hosted)
		v, rollAt := p.view.Load(), p.rollAtSize.Load()
		if p.hasSpareFiles.Load() && isLow(v.id.String()) || rollAt > 0 && v.state.Size >= rollAt && isFull(v.id.String()) {
			p.hasSpareFiles.Store(false)
			due = append(due, v.id)
		}
		if len(due) == maxRetainedTogether {
			break
		}
	}
	slices.SortFunc(due, msg.TopicPartition.Compare) // so that a simulation can be repeated
	cleaner := h.o.System.Lookup(cleanerName)
	for _, id := range due {
		_ = cleaner.Post(logChanged{id}) // the cleaner stops with the node
	}
	_ = cleaner.Post(earlyRoundDue{})
}

// noteSealedSize updates rollAtSize.
func (r *replicaActor) noteSealedSize() {
	var size int64
	if r.log.Files() != nil && r.spec.TopicConfig.Compact && r.core != nil && r.core.Damage() == nil {
		size = r.log.Size() - r.log.Tail().Bytes + worthRolling
	}
	r.rollAtSize.Store(size)
}
