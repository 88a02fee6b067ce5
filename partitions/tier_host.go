package partitions

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/objects"
)

// ObjectStore is a node's object storage, such as *objects.Bound.
type ObjectStore interface {
	objects.Store
	// Verified reports whether the node has found the cluster's marker in it. Until then, no local file is dropped.
	Verified() bool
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
}

// TierStats reads neither the bucket nor a log.
func (h *Host) TierStats() TierStats {
	c, now := &h.counters, h.o.System.Clock().Now()
	stats := TierStats{Uploads: c.uploads.Load(), UploadedBytes: c.uploadedBytes.Load(), UploadFailures: c.uploadFailures.Load()}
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
