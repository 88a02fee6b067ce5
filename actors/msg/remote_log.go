package msg

import (
	"sort"
	"time"
)

// RemoteLog describes the records of a partition that are in object storage. Replicas agree on it through their log. It is zero
// if there are none, and its slices never change.
type RemoteLog struct {
	// Manifest is the key of the object that lists the others, and ManifestSize its length.
	Manifest     string `json:"manifest"`
	ManifestSize int64  `json:"manifestSize"`
	// Start is the first offset of the oldest object, which may lie below the log start. End is the offset after the last record, at
	// the end of a frame. A fork begins with the manifest of its source, so whatever a manifest lists from End on must be ignored.
	Start int64 `json:"start"`
	End   int64 `json:"end"`
	// Bytes is the size of all objects, and OldestBytes that of the oldest one, which ends before the offset OldestEnd.
	Bytes       int64 `json:"bytes"`
	OldestBytes int64 `json:"oldestBytes"`
	OldestEnd   int64 `json:"oldestEnd"`
	// OldestTime and NewestTime are the times from which retention.ms counts for the oldest object and for all, in milliseconds.
	OldestTime int64 `json:"oldestTime"`
	NewestTime int64 `json:"newestTime"`
	// IDsEnd is the offset after the last frame that may have message ids, or 0.
	IDsEnd int64 `json:"idsEnd"`
	// Detached is set once tiering was disabled, and the records that only objects had were deleted.
	Detached bool `json:"detached,omitempty"`
	// Epochs are the leader epochs of the records, in order.
	Epochs []EpochStart `json:"epochs"`
	// Aborted are the transactions that a fork has aborted, ordered by FirstOffset. The objects of its source don't list them, or
	// with another LastOffset.
	Aborted []AbortedTransaction `json:"aborted,omitempty"`
}

// EpochStart is the offset of the first record of a leader epoch.
type EpochStart struct {
	Epoch  int32 `json:"epoch"`
	Offset int64 `json:"offset"`
}

// Exists reports whether there are any objects.
func (r *RemoteLog) Exists() bool { return r.Manifest != "" }

// EpochAt returns the leader epoch of the record at offset, or -1 if that is not in object storage.
func (r *RemoteLog) EpochAt(offset int64) int32 {
	i := sort.Search(len(r.Epochs), func(i int) bool { return r.Epochs[i].Offset > offset })
	if i == 0 || offset >= r.End {
		return -1
	}
	return r.Epochs[i-1].Epoch
}

// TierState is where the records of a tiered partition are, as one replica sees it.
type TierState struct {
	Remote RemoteLog
	// AttachedAt is the index of the entry since which this replica has seen all manifests, and none that followed a detached one. What
	// was cached before may be from objects that were replaced by compacted ones.
	AttachedAt uint64
	// LocalStart is the first offset in this replica's files, or the log start if that is greater. Records before it are in Remote.
	LocalStart int64
	// Backlog estimates the bytes of the records that are not uploaded yet. A new replica copies about as many.
	Backlog int64
	// Upload is the common prefix of the keys that this leader is writing and may still commit, or empty. It is published before
	// the first of them is written, and until Remote has them or they are abandoned for good.
	Upload string
	// DueSince is since when this leader has tried to commit an upload, or zero.
	DueSince time.Time
}

// OffsetRange is the offsets from From up to To.
type OffsetRange struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
}

// maxRanges bounds the results of AppendRange.
const maxRanges = 64

// AppendRange adds a range to a list. It widens the last one instead if they are adjacent, or if the list is long.
func AppendRange(list []OffsetRange, r OffsetRange) []OffsetRange {
	n := len(list)
	if n == 0 || n < maxRanges && list[n-1].To != r.From {
		return append(list, r)
	}
	list[n-1] = OffsetRange{From: min(list[n-1].From, r.From), To: max(list[n-1].To, r.To)}
	return list
}

// CheckObjects tells a replica that its manifest may be lost, or the objects with some offsets. It is a hint: the replica responds at
// once, and then reads them itself.
type CheckObjects struct {
	Completion
	Ranges []OffsetRange `json:"ranges"`
}

// ReportLocalStart tells the leader of Term where a member's files begin, after tiering was turned off. The member has saved the
// detached manifest of the entry at Index, so it drops no more files. With Index 0, it leaves, and needs no file before LocalStart.
type ReportLocalStart struct {
	Completion
	Member     uint64 `json:"member"`
	Term       uint64 `json:"term"`
	Index      uint64 `json:"index"`
	LocalStart int64  `json:"localStart"`
}
