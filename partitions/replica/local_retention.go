package replica

import (
	"math"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal"
)

// storeManifests notes that the state at index is on disk.
func (c *Core) storeManifests(index uint64) {
	for t := c.tier; t != nil && len(t.unstored) > 0 && t.unstored[0].index <= index; {
		t.stored, t.unstored = t.unstored[0], t.unstored[1:]
		c.maintenance.checkLocal = true
	}
}

// covers reports whether a manifest has all records of the first of these segments, and its own entry is in a later one.
func (m remoteMark) covers(segments []wal.Segment) bool {
	return len(segments) > 1 && segments[0].NextOffset <= m.end && segments[1].FirstIndex <= m.index
}

// countDispensable returns how many of the first segments a replica with this manifest can do without. They must come from
// joinCompacted.
func (c *Core) countDispensable(segments []wal.Segment, m remoteMark, now time.Time) (n int) {
	if !c.HasObjects() || !c.TopicConfig.Tiering.Enabled || c.tier.remote.Detached || c.StoreVerified == nil || !c.StoreVerified() {
		return 0
	}
	m.end = min(m.end, c.tier.remote.End, c.tier.firstLost(segments))
	for m.covers(segments[n:]) && !c.holdsMessageIDs(segments[n:], now) {
		n++
	}
	return n
}

// holdsMessageIDs reports whether a new leader needs the first of these segments for deduplication, which never reads objects.
func (c *Core) holdsMessageIDs(segments []wal.Segment, now time.Time) bool {
	s, config, end := segments[0], c.TopicConfig, c.tier.remote.IDsEnd
	return s.BaseOffset < end && min(s.NextOffset, end) > c.highWater-config.MessageIDCount &&
		now.Sub(segments[1].Created).Abs() < config.MessageIDTime
}

// evictedShare divides the dispensable files of which a replica drops the oldest at one time, while its disk is low on space.
const evictedShare = 8

// FreeSpace has uploaded files dropped if the disk is low on space.
func (c *Core) FreeSpace() { c.maintenance.checkLocal = c.maintenance.checkLocal || c.HasObjects() }

// findLocallyExpired returns the first entry of the files that stay, or 0 if all do. Files go only right after a check of their objects,
// which it requests for the others that are due.
func (c *Core) findLocallyExpired(now time.Time) (keepFrom uint64) {
	t, segments, needed := c.tier, c.joinCompacted(c.Log.Segments()), c.firstNeededEntry(now)
	size, dispensable, checkedTo := totalBytes(segments), c.countDispensable(segments, t.stored, now), max(t.checkedTo, c.logStart)
	t.dropTo, t.checkedTo = 0, 0
	lowOnSpace := dispensable > 0 && c.LowOnSpace != nil && c.LowOnSpace()
	for i, s := range segments[:dispensable] {
		size -= s.Bytes
		evicted := lowOnSpace && i <= dispensable/evictedShare
		if segments[i+1].FirstIndex > needed || !evicted && !exceedsLocalRetention(c.TopicConfig, localTime(segments[i:]), size, now) {
			break
		}
		if s.NextOffset > max(checkedTo, segments[0].BaseOffset) {
			t.dropTo = s.NextOffset
		} else {
			keepFrom = segments[i+1].FirstIndex
		}
	}
	return keepFrom
}

// localTime returns the time from which local.retention.ms counts for the first of these segments, in milliseconds. A timestamp in
// the future does not keep it.
func localTime(segments []wal.Segment) int64 {
	sealed := segments[1].Created.UnixMilli()
	if newest := segments[0].MaxTimestamp; newest >= 0 {
		return min(newest, sealed)
	}
	return sealed
}

// exceedsLocalRetention takes the localTime of the oldest segment, and the bytes of the others.
func exceedsLocalRetention(config *msg.TopicConfig, written, remaining int64, now time.Time) bool {
	t := &config.Tiering
	return t.LocalRetention >= 0 && now.Sub(time.UnixMilli(written)) > t.LocalRetention ||
		t.LocalRetentionBytes >= 0 && remaining >= t.LocalRetentionBytes
}

// firstNeededEntry returns the first entry that a member which is catching up needs from this replica. Unlike compaction, tiering does
// not wait for an absent member: that would fill the disk, and the files that it gets instead are few.
func (c *Core) firstNeededEntry(now time.Time) uint64 {
	if c.Snapshots == nil && !c.onlyMember {
		return c.shared + 1
	}
	needed := uint64(math.MaxUint64)
	for i := range c.peers {
		if p := &c.peers[i]; !p.Down() && !p.Full() && now.Sub(p.Heard()) < msg.InSyncLag && !c.diskFull() {
			needed = min(needed, p.Match()+1)
		}
	}
	return needed
}

// OfferFrom returns the first entry of the files that a new replica needs, or 0 if it needs all. It reads earlier records from objects.
func (c *Core) OfferFrom(now time.Time) uint64 {
	if !c.HasObjects() {
		return 0
	}
	segments := c.joinCompacted(c.Log.Segments())
	if n := c.countDispensable(segments, remoteMark{c.tier.index, c.tier.remote.End}, now); n > 0 {
		return segments[n].FirstIndex
	}
	return 0
}

// skipsUploaded reports whether a member that needs the entry at index copies less than half as much if it gets files instead.
func (c *Core) skipsUploaded(index uint64, segments []wal.Segment) bool {
	if len(segments) == 0 {
		return false
	}
	segments = c.joinCompacted(segments)
	// Raft gives no time here. An earlier one only makes fewer segments dispensable.
	n := c.countDispensable(segments, remoteMark{c.tier.index, c.tier.remote.End}, segments[len(segments)-1].Created)
	var skipped int64
	for _, s := range segments[:n] {
		if s.FirstIndex >= index {
			skipped += s.Bytes
		}
	}
	return skipped > max(filesFromBytes, totalBytes(segments[n:]))
}
