package replica

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/invariants"
)

// A tiered partition keeps its older records in object storage:
//
//	log start         local start        remote end       high watermark
//	    |------------ objects ---------------|
//	                       |------------- segments ---------------|
//
// The leader uploads sealed segments (upload.go), and commits the new manifest with one entry, which every replica applies
// unconditionally. Each replica then drops files on its own (local_retention.go), so local starts differ. No replica deletes an object.
// remote_check.go and remote_repair.go deal with objects that the store has lost, and remote_release.go with the end of tiering.

// tiering is the state of a replica whose topic is or was tiered.
type tiering struct {
	remote msg.RemoteLog
	// index is that of the entry which set remote. It is 0 in a fork, until its first leader has committed one.
	index uint64
	// attachedAt is msg.TierState.AttachedAt.
	attachedAt uint64
	// stored is the newest manifest that a saved state includes, and unstored are the later ones.
	stored   remoteMark
	unstored []remoteMark
	// localStart and backlog are valid while measured is set. shown is what State returned last.
	measured            bool
	localStart, backlog int64
	shown               *msg.TierState

	uploading
	checking
}

// remoteMark is an entry with a manifest, and the end of its records.
type remoteMark struct {
	index uint64
	end   int64
}

// ensureTier allocates the state of tiering, which other topics do without.
func (c *Core) ensureTier() *tiering {
	if c.tier == nil {
		c.tier = &tiering{}
	}
	return c.tier
}

// HasObjects reports whether any records are in object storage.
func (c *Core) HasObjects() bool { return c.tier != nil && c.tier.remote.Exists() }

// NeedsObjects reports whether any records are only there, and not in this replica's files.
func (c *Core) NeedsObjects() bool { return c.HasObjects() && c.tierState().LocalStart > c.logStart }

// reviewTier has the log measured and the next upload planned again.
func (c *Core) reviewTier() {
	if c.tier != nil || c.TopicConfig.Tiering.Enabled {
		t := c.ensureTier()
		t.measured, t.planned = false, false
	}
}

func (c *Core) applyRemote(f wal.Frame, index uint64) error {
	logStart, remote, err := decodeRemoteEntry(f.Payload())
	if err != nil {
		return err
	}
	if max(logStart, remote.End) > f.BaseOffset() {
		return fmt.Errorf("invalid manifest at offset %d: got log start %d and remote end %d", f.BaseOffset(), logStart, remote.End)
	}
	t := c.ensureTier()
	if index < t.index { // findManifest is ahead of the replay
		return nil
	}
	if t.remote.Detached || !t.remote.Exists() {
		t.attachedAt = index
	}
	t.remote, t.index, t.unstored = remote, index, append(t.unstored, remoteMark{index, remote.End})
	c.logStart, c.maintenance.saveNow = max(c.logStart, logStart), true
	t.suspicious = t.suspicious || t.lost.Manifest != nil && t.gap == nil // this may be the rebuilt one
	c.completeUpload(index)
	c.forgetExpiredObjects()
	return nil
}

// forgetExpiredObjects drops a manifest that the log start has passed. That needs no bucket, and uploads continue at the log start.
func (c *Core) forgetExpiredObjects() {
	if c.HasObjects() && c.logStart >= c.tier.remote.End {
		c.tier.remote, c.maintenance.saveNow = msg.RemoteLog{}, true
	}
	if c.tier != nil && !c.HasObjects() {
		c.tier.checking = checking{}
	}
	c.reviewTier()
}

// commitsManifest reports whether one of the frames has a manifest. These are synced even with write.caching, and with them all
// earlier records: otherwise a power failure could undo what files were dropped for.
func commitsManifest(frames []wal.Frame) bool {
	return slices.ContainsFunc(frames, func(f wal.Frame) bool { return f.Kind() == wal.KindRemote })
}

// recoverLogStart restores the log start and the manifest. Retention may have dropped files without saving the state, so the log starts
// with the first file, unless objects reach that far.
func (c *Core) recoverLogStart(saved *savedState) {
	defer c.forgetExpiredObjects()
	c.logStart = saved.logStart
	if saved.remote.Exists() {
		c.tier = &tiering{remote: saved.remote, index: saved.remoteIndex, attachedAt: saved.remoteIndex,
			stored: remoteMark{saved.remoteIndex, saved.remote.End}}
	}
	segments, first := c.Log.Segments(), c.Log.FirstIndex()
	if len(segments) == 0 || first <= 1 {
		return
	}
	base, outdated := segments[0].BaseOffset, saved.index+1 < first
	if saved.remote.End > base || saved.remote.End == base && !outdated {
		return
	}
	if outdated && (c.TopicConfig.Tiering.Enabled || c.HasObjects() || saved.index == 0) && c.findManifest(base) {
		return
	}
	c.logStart = max(c.logStart, base)
}

// findManifest looks in the log for the manifest of a state that is lost, and reports whether it has the records before the offset
// base. The entry that allowed dropping these is never dropped with them, and it is committed.
func (c *Core) findManifest(base int64) bool {
	for i := c.Log.FirstIndex(); i <= c.last; {
		frames, err := c.Log.Heads(i, c.last+1, maxRead)
		if err != nil { // the log has recorded the damage
			i++
		}
		for _, f := range frames {
			if f.Kind() == wal.KindRemote {
				if logStart, remote, err := decodeRemoteEntry(f.Payload()); err == nil && logStart < base && base <= remote.End {
					c.logStart, c.tier = max(c.logStart, logStart), &tiering{remote: remote, index: i, attachedAt: i}
					return true
				}
			}
			i++
		}
	}
	return false
}

// tierState returns State.Tier. It is the same pointer as long as nothing has changed.
func (c *Core) tierState() *msg.TierState {
	t := c.tier
	if t == nil || !c.TopicConfig.Tiering.Enabled && !t.remote.Exists() && t.upload == nil {
		return nil
	}
	if !t.measured {
		c.measureTier()
	}
	var prefix string
	if c.damage != nil { // a later manifest may be unreadable, so nothing is known to be garbage
		prefix = fmt.Sprintf("%x/%d/", c.ID.Topic[:], c.ID.Partition)
	} else if t.upload != nil {
		prefix = t.prefix
	}
	start := max(t.localStart, c.logStart)
	if s := t.shown; s == nil || s.LocalStart != start || s.Backlog != t.backlog || s.Upload != prefix || s.DueSince != t.dueSince ||
		s.Remote.Manifest != t.remote.Manifest || s.AttachedAt != t.attachedAt {
		t.shown = &msg.TierState{Remote: t.remote, AttachedAt: t.attachedAt, LocalStart: start, Backlog: t.backlog, Upload: prefix,
			DueSince: t.dueSince}
	}
	return t.shown
}

func (c *Core) measureTier() {
	t, segments := c.tier, c.Log.Segments()
	t.measured, t.backlog = true, 0
	if len(segments) > 0 {
		t.localStart = segments[0].BaseOffset
	}
	for _, s := range segments {
		if n := min(s.NextOffset, c.highWater) - max(s.BaseOffset, c.uploadedTo()); n > 0 {
			t.backlog += int64(float64(s.Bytes) * float64(n) / float64(s.NextOffset-s.BaseOffset))
		}
	}
}

// uploadedTo returns the offset at which the next upload begins.
func (c *Core) uploadedTo() int64 { return max(c.tier.remote.End, c.logStart) }

// assertUploaded checks the files that tiering drops.
func (c *Core) assertUploaded(before uint64) {
	invariants.AtMost(before, c.maintenance.storedIndex, "uploaded files are dropped only after the state was saved")
	for _, s := range c.Log.Segments() {
		if s.FirstIndex < before {
			invariants.AtMost(s.NextOffset, c.uploadedTo(), "only uploaded files are dropped")
		}
	}
}

// retainTiered is the part of Retain for tiering.
func (c *Core) retainTiered(tail wal.Segment, now time.Time) {
	c.reviewTier()
	c.maintenance.saveNow = c.maintenance.saveNow || len(c.tier.unstored) > 0 // the last attempt may have failed
	c.maintenance.checkLocal = true
	c.retainChecks()
	if c.Snapshots == nil {
		c.announceShared(now)
	}
	if uploads(c.TopicConfig) && tail.NextOffset > tail.BaseOffset && c.isLate(tail, now) {
		c.maintenance.roll = true
	}
}
