package replica

import (
	"encoding/binary"
	"hash/crc32"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/invariants"
	"github.com/troupe/troupe/wal/remote"
)

const (
	// ObjectBytes is the size at which records are uploaded, unless segment.bytes is less.
	ObjectBytes = 64 << 20
	// Fewer are uploaded after uploadInterval, or segment.ms. Each partition is early by its own part of uploadSpread.
	uploadInterval = 24 * time.Hour
	uploadSpread   = time.Hour
	// RangesPerUpload is how many objects share one manifest, and may be written at the same time.
	RangesPerUpload = 8

	firstUploadBackoff = 250 * time.Millisecond
	lastUploadBackoff  = 15 * time.Second
)

// Upload asks for a new manifest: Base with the records of Ranges, and without the objects that have expired. It never changes.
type Upload struct {
	// Key names what is written, with any Part.
	Key    remote.Key
	Base   msg.RemoteLog
	Ranges []UploadRange
	// Whole means that the result must have all of Ranges, however many they are. They replace the objects from Base.End on.
	Whole bool
	// Rebuild means that the manifest of Base is lost, so its objects have to be found in the store.
	Rebuild bool
	// Objects that end at or before LogStart are dropped, and then those that Retention allows.
	LogStart  int64
	Retention RemoteRetention
	Config    *msg.TopicConfig
}

// UploadRange is the offsets from From up to To, whose frames have at most Bytes. Consecutive ranges have no gaps.
type UploadRange struct{ From, To, Bytes int64 }

// Uploaded is the result of an Upload. Everything that Remote refers to has been read back.
type Uploaded struct {
	Remote  msg.RemoteLog
	Expired []Expiry
}

// uploading is a leader's part of tiering. It has one upload at a time.
type uploading struct {
	upload *Upload
	prefix string // of its keys
	base   string // the committed manifest when it began
	// result waits to be proposed. After that, proposed is the index of its entry.
	result   *Uploaded
	proposed uint64
	// planned is set if nothing was due while the sealed and stable records ended at plannedTo.
	planned   bool
	plannedTo int64
	// dueSince is when the first upload began since the last commit.
	dueSince time.Time
	// backoff is 0 unless the last upload failed. paused is set until RetryUpload.
	backoff time.Duration
	paused  bool
}

func uploads(config *msg.TopicConfig) bool {
	return config.Tiering.Enabled && !config.Tiering.CopyDisabled
}

// hasWaited reports whether a partition's records have waited long enough for more. A time far in the future is from a wrong clock,
// and must not delay them.
func hasWaited(s *Spec, since, now time.Time) bool {
	share := crc32.Update(uint32(s.ID.Partition), crc32.IEEETable, s.ID.Topic[:]) % 4096
	delay := uploadInterval - uploadSpread/4096*time.Duration(share)
	if s.TopicConfig.SegmentTime > 0 {
		delay = min(delay, s.TopicConfig.SegmentTime)
	}
	return now.Sub(since).Abs() >= delay
}

// isLate reports whether a segment is to be uploaded whatever its size. On a full disk, it can't grow. A full follower has room
// only for a short log.
func (c *Core) isLate(s wal.Segment, now time.Time) bool {
	return hasWaited(&c.Spec, s.Created, now) || c.diskFull() || s.Bytes > frameTarget && c.hasFullFollower()
}

func (c *Core) diskFull() bool { return c.Room != nil && c.Room(1) != nil }

// Tiered reports whether the replica needs AdvanceUpload.
func (c *Core) Tiered() bool { return c.tier != nil }

// AdvanceUpload proposes the result of the last upload, or returns the next one if it is due. Call it when there is no Ready, and
// publish the State before anything is written. An upload ends with UploadDone or UploadFailed.
func (c *Core) AdvanceUpload(now time.Time, random func() uint64) *Upload {
	t := c.tier
	if !c.Leads() || c.damage != nil || len(c.logStartProposals) > 0 { // a new log start may drop the manifest
		return nil
	}
	if t.result != nil && t.proposed == 0 {
		c.proposeManifest()
	}
	sealed := min(c.Log.Tail().BaseOffset, c.lastStable())
	if t.upload != nil || t.paused || t.planned && t.plannedTo == sealed {
		return nil
	}
	u := c.planUpload(now)
	if u == nil {
		t.uploading = uploading{planned: true, plannedTo: sealed}
		return nil
	}
	u.Key = remote.Key{Topic: c.ID.Topic, Partition: c.ID.Partition, Term: c.term, Sequence: c.applied, Random: random()}
	t.upload, t.prefix, t.base, t.planned = u, u.Key.Prefix(), t.remote.Manifest, false
	if t.dueSince.IsZero() {
		t.dueSince = now
	}
	return u
}

func (c *Core) planUpload(now time.Time) *Upload {
	t, segments := c.tier, c.Log.Segments()
	if c.mayRelease() {
		return &Upload{LogStart: c.logStart, Config: c.TopicConfig}
	}
	if c.needsWholeUpload() {
		return c.planWholeUpload(segments, c.logStart)
	}
	if repair := c.planRepair(segments); repair != nil {
		return repair
	}
	u := Upload{Base: t.remote, LogStart: c.startAfterUpload(segments), Retention: c.remoteRetention(segments, now), Config: c.TopicConfig}
	if uploads(c.TopicConfig) {
		u.Ranges = c.dueRanges(segments, now)
	}
	if len(u.Ranges) > 0 {
		invariants.AtMost(segments[0].BaseOffset, c.uploadedTo(), "objects and files have no gap between them")
	}
	if t.backoff > 0 { // what fails again leaves little garbage
		u.Ranges = u.Ranges[:min(len(u.Ranges), 1)]
	}
	if len(u.Ranges) > 0 || t.remote.Exists() && (t.index == 0 || manifestOutdated(&t.remote, c.logStart, u.Retention, c.TopicConfig)) {
		return &u
	}
	return nil
}

// startAfterUpload returns Upload.LogStart.
func (c *Core) startAfterUpload(segments []wal.Segment) int64 {
	if detaches(&c.tier.remote, c.TopicConfig) {
		return max(c.logStart, segments[0].BaseOffset)
	}
	return c.logStart
}

// dueRanges groups the sealed segments that are stable and not uploaded. A group ends by the rules for a segment, so retention is as
// precise for objects. Segments are often smaller, since restarts and forks seal them, too.
func (c *Core) dueRanges(segments []wal.Segment, now time.Time) (due []UploadRange) {
	target, from := int64(ObjectBytes), c.uploadedTo()
	if size := c.TopicConfig.SegmentBytes; size > 0 {
		target = min(target, size)
	}
	var first wal.Segment
	group := UploadRange{From: from, To: from}
	for i, s := range segments {
		ready := i < len(segments)-1 && s.NextOffset <= c.lastStable()
		if ready && s.NextOffset <= group.To {
			continue
		}
		if group.Bytes > 0 && (group.Bytes+s.Bytes > target || isNewer(first.MaxTimestamp, s.MaxTimestamp, c.TopicConfig.SegmentTime) ||
			!ready && c.isLate(first, now)) {
			due, group = append(due, group), UploadRange{From: group.To}
		}
		if !ready || len(due) == RangesPerUpload {
			break
		}
		if group.Bytes == 0 {
			first = s
		}
		group.To, group.Bytes = s.NextOffset, group.Bytes+s.Bytes
	}
	return due
}

// AwaitsUpload reports whether the result of an upload may still be committed. That ends with the leadership in which it began.
func (c *Core) AwaitsUpload(u *Upload) bool { return c.tier != nil && c.tier.upload == u }

// UploadDone has the next AdvanceUpload propose a result.
func (c *Core) UploadDone(u *Upload, result Uploaded) {
	if c.AwaitsUpload(u) {
		c.tier.result = &result
	}
}

// UploadFailed abandons an upload. It returns the delay until RetryUpload, or 0 if it was abandoned already.
func (c *Core) UploadFailed(u *Upload, err error) time.Duration {
	if !c.AwaitsUpload(u) {
		return 0
	}
	c.noteUploadError(err)
	t := c.tier
	t.uploading = uploading{dueSince: t.dueSince, paused: true, backoff: min(max(2*t.backoff, firstUploadBackoff), lastUploadBackoff)}
	return t.backoff
}

// RetryUpload ends the backoff.
func (c *Core) RetryUpload() {
	if c.tier != nil {
		c.tier.paused = false
	}
}

// proposeManifest proposes a result, unless its base or the configs that decided it have changed.
func (c *Core) proposeManifest() {
	t := c.tier
	u, r := t.upload, t.result.Remote
	if t.base != t.remote.Manifest || !sameRetention(u.Config, c.TopicConfig) {
		t.uploading = uploading{dueSince: t.dueSince}
		return
	}
	if c.Resume && c.syncs.durable == 0 && !c.owner.Cached {
		// Until a write is synced, the journal describes the log as it was closed. After a crash, the collector would be told of the
		// old manifest, and the next opening would commit the new one. So an entry that changes nothing goes first.
		_ = c.proposeLogStart(logStartProposal{start: c.logStart})
		return
	}
	start := max(c.logStart, u.LogStart)
	for _, e := range t.result.Expired {
		start = max(start, e.To)
	}
	r.Detached = !c.TopicConfig.Tiering.Enabled && (u.Base.Detached || c.TopicConfig.Tiering.DeleteOnDisable)
	if r.Detached && c.onlyMember && c.tierState().LocalStart <= start { // no replica needs the rest
		r = msg.RemoteLog{}
	}
	f := wal.Frame(appendRemote(binary.BigEndian.AppendUint64(wal.NewFrame(0), uint64(start)), &r))
	f.Seal(wal.KindRemote, c.term, c.next, 0, -1)
	if c.proposeFrame(f) == nil { // else leadership is being transferred, which may fail
		t.proposed = c.last
	}
}

func sameRetention(a, b *msg.TopicConfig) bool {
	return a.Tiering == b.Tiering && a.Delete == b.Delete && a.RetentionTime == b.RetentionTime && a.RetentionBytes == b.RetentionBytes
}

// completeUpload ends the upload whose entry was applied at index, if it is this replica's.
func (c *Core) completeUpload(index uint64) {
	if t := c.tier; t.proposed == index {
		for _, e := range t.result.Expired {
			c.Expired(e)
		}
		if t.lost.Count() > 0 && (t.upload.Rebuild || t.upload.Whole) {
			t.completeRepair()
		}
		t.uploading = uploading{}
	}
}

// abandonUpload is called when leadership ends. The next leader knows whether a proposed manifest is committed before it serves.
func (c *Core) abandonUpload() {
	if c.tier != nil {
		c.tier.uploading, c.tier.repairing = uploading{}, repairing{}
	}
}
