package partitions

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/upload"
	"github.com/troupe/troupe/wal/objects"
)

// ObjectStore is a node's object storage, such as *objects.Bound.
type ObjectStore interface {
	objects.Store
	// Verified reports whether the node has found the cluster's marker in it. Until then, no local file is dropped.
	Verified() bool
}

func newUploader(o *HostOptions) *upload.Uploader {
	return upload.New(upload.Options{
		Store: o.Objects, Memory: o.UploadMemory, Go: o.Go,
		Now:   func() time.Time { return o.System.Clock().Now() },
		After: func(d time.Duration, f func()) { o.System.Clock().AfterFunc(d, f) },
	})
}

func (h *Host) storeVerified() bool { return h.o.Objects != nil && h.o.Objects.Verified() }

// TierStats describes the tiered partitions of a node.
type TierStats struct {
	// LocalBytes covers all replicas here. RemoteBytes and BacklogBytes cover the leaders, so they add up over the nodes.
	LocalBytes, RemoteBytes, BacklogBytes int64
	// Overdue is the longest time for which a leader has tried to commit an upload.
	Overdue time.Duration
	// Uploads counts the objects with records that were written and verified, and UploadedBytes is their size.
	Uploads, UploadedBytes, UploadFailures uint64
	// Lost is the sum of Losses, and Restored counts the lost objects that were written again.
	Lost     int
	Restored uint64
}

// TierStats reads neither the bucket nor a log.
func (h *Host) TierStats() TierStats {
	now := h.o.System.Clock().Now()
	stats := TierStats{UploadFailures: h.counters.uploadFailures.Load(), Restored: h.losses.restored.Load()}
	for _, l := range h.Losses() {
		stats.Lost += l.Objects
	}
	stats.Uploads, stats.UploadedBytes = h.uploader.Written()
	h.partitions.Range(func(_, p any) bool {
		s := p.(*hosted).View().State()
		if s.Tier == nil {
			return true
		}
		stats.LocalBytes += s.Size
		if s.Role == msg.Leader {
			stats.RemoteBytes += s.Tier.Remote.Bytes
			stats.BacklogBytes += s.Tier.Backlog
		}
		if !s.Tier.DueSince.IsZero() {
			stats.Overdue = max(stats.Overdue, now.Sub(s.Tier.DueSince))
		}
		return true
	})
	return stats
}
