package partitions

import (
	"slices"

	"github.com/troupe/troupe/actors/msg"
)

// Holdup is why a replica keeps records that compaction or retention should have removed, or does not catch up.
type Holdup uint8

const (
	// CompactionLacksRoom: the disk had no room for a file of the last pass.
	CompactionLacksRoom Holdup = iota
	// CompactionHeldBack: the disk is nearly full, and the log has sealed segments that must not be compacted yet.
	CompactionHeldBack
	// FutureTimestamp: the oldest segment or object has a timestamp in the future, so retention.ms deletes neither it nor later ones. Only
	// the leader has this cause.
	FutureTimestamp
	// CopyLacksRoom: the replica is behind, and the disk has no room for the leader's files beside its own.
	CopyLacksRoom
)

// HeldUp is a partition with a Holdup.
type HeldUp struct {
	ID    msg.TopicPartition
	Topic string
}

type holdupKey struct {
	id    msg.TopicPartition
	cause Holdup
}

// Holdups lists the partitions that are held up here for a cause, in order. Its cost depends only on the number of those that are held up.
func (h *Host) Holdups(cause Holdup) (all []HeldUp) {
	for key, p := range h.holdups.Range {
		k := key.(holdupKey)
		if current, _ := h.partitions.Load(k.id); current != p {
			h.holdups.CompareAndDelete(k, p)
		} else if k.cause == cause {
			all = append(all, HeldUp{k.id, p.(*hosted).view.Load().topic})
		}
	}
	slices.SortFunc(all, func(a, b HeldUp) int { return a.ID.Compare(b.ID) })
	return all
}

// setHoldup notes whether a cause holds the partition up, and reports whether it has just begun to. Any goroutine may call it.
func (h *hosted) setHoldup(cause Holdup, holds bool) (begins bool) {
	key := holdupKey{h.view.Load().id, cause}
	if !holds {
		h.host.holdups.CompareAndDelete(key, h)
		return false
	}
	before, _ := h.host.holdups.Swap(key, h)
	return before != h
}
