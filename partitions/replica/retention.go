package replica

import (
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal"
)

// maintenance is what the log needs besides appends.
type maintenance struct {
	roll         bool
	saveNow      bool
	dropBelow    int64 // 0: nothing
	checkLocal   bool  // local retention may have files to drop
	checkTail    bool  // the last file has records below the log start
	unsavedBytes int   // bytes applied since the state was last saved
	savedAt      time.Time
	lastFile     lastFile
	// savingIndex is the index of the state saved last, and savingLogStart is the log start in it. Files below that may
	// be deleted once that state is on disk, as it holds all that replaying them would give. deletableBelow is the log
	// start up to which files may be deleted.
	savingIndex    uint64
	savingLogStart int64
	deletableBelow int64
	// memberChange is the index of the membership change applied last, storedIndex that of the newest state on disk.
	memberChange, storedIndex uint64
	// proposedAt is when this replica last proposed records, in milliseconds.
	proposedAt int64
}

func (u *maintenance) due() bool {
	return u.roll || u.saveNow || u.checkLocal || u.checkTail || u.dropBelow > 0 || u.unsavedBytes >= saveBytes
}

// addMaintenance adds the maintenance that is due to a Ready.
func (c *Core) addMaintenance(out *Ready, now time.Time) error {
	u := &c.maintenance
	c.splitFrames(out)
	if u.checkTail && len(out.Frames) == 0 && c.mustSealDeleted(now) {
		u.roll, u.saveNow = true, true
	}
	u.checkTail = false
	out.Roll, u.roll = u.roll, false
	out.DropBelow, u.dropBelow = u.dropBelow, 0
	if u.checkLocal && c.damage == nil {
		out.DropBefore = c.findLocallyExpired(now)
		c.reviewTier()
	}
	u.checkLocal = false
	if u.saveNow || u.unsavedBytes >= saveBytes || u.unsavedBytes >= saveMinBytes && now.Sub(u.savedAt) >= saveInterval {
		return c.save(out, now)
	}
	return nil
}

// noteLogStart has the files below a new log start deleted. If that is all of the last file, it is sealed for that now, unless it is small
// and the disk has room: a reader that deletes what it has read would have a file created for every few records.
func (c *Core) noteLogStart() {
	u := &c.maintenance
	u.saveNow = true
	if c.logStart == c.next && (c.Log.Tail().Bytes >= frameTarget || c.LowOnSpace != nil && c.LowOnSpace()) {
		u.checkTail = true
	}
}

// mustSealDeleted reports whether the last file has to be sealed, so that its records below the log start can leave the disk. Only a
// leader's retention does that beforehand: followers, and all replicas after DeleteRecords, would keep them until segment.ms.
func (c *Core) mustSealDeleted(now time.Time) bool {
	if c.damage != nil || c.HasObjects() { // uploads seal the files
		return false
	}
	if tail := c.Log.Tail(); tail.NextOffset > c.logStart {
		return c.exceedsRetentionTime(tail.Created, now)
	}
	// The file is deleted at once, including its entries without records. Another member that lacks these needs a snapshot.
	return c.applied == c.last && c.maintenance.memberChange <= c.maintenance.storedIndex && (c.Snapshots != nil || c.onlyMember)
}

// keepsDeletedFile reports whether a file has records, all of which are below the log start.
func (c *Core) keepsDeletedFile() bool {
	return c.logStart > 0 && !c.HasObjects() &&
		slices.ContainsFunc(c.Log.Segments(), func(s wal.Segment) bool { return s.BaseOffset < s.NextOffset && s.NextOffset <= c.logStart })
}

// save adds the current state to a Ready.
func (c *Core) save(out *Ready, now time.Time) error {
	if c.applied == 0 || c.damage != nil {
		c.maintenance.saveNow = false
		return nil
	}
	p, err := c.savedState()
	if err != nil {
		return err
	}
	out.StateIndex, out.State = c.applied, p
	u := &c.maintenance
	u.saveNow, u.unsavedBytes, u.savedAt = false, 0, now
	u.savingIndex, u.savingLogStart = c.applied, c.logStart
	c.producers.unsaved = false
	return nil
}

// Saved reports that the state saved as of index is on disk. Files that were needed only until then are deleted.
func (c *Core) Saved(index uint64) {
	u := &c.maintenance
	u.storedIndex = max(u.storedIndex, index)
	c.storeManifests(index)
	if index != u.savingIndex || c.damage != nil {
		return // a newer state is being saved
	}
	u.deletableBelow = max(u.deletableBelow, u.savingLogStart)
	c.dropFiles()
}

// SaveFailed reports that a state could not be saved, as on a full disk. The files below the log start are deleted all the same, and
// saving is tried again later. It returns true if files stay until a state is on disk.
func (c *Core) SaveFailed() (keepsFiles bool) {
	if c.damage != nil {
		return false
	}
	u := &c.maintenance
	u.unsavedBytes = max(u.unsavedBytes, saveMinBytes)
	if !c.dispenseWithState() {
		return c.logStart > u.deletableBelow
	}
	c.dropFiles()
	return c.tier != nil && len(c.tier.unstored) > 0
}

// dispenseWithState lets the files below the log start go without a saved state, and reports whether it could. Recovery then takes the log
// start from the first file, and the producers from the remaining records. But only a saved state says who the members are.
func (c *Core) dispenseWithState() bool {
	u := &c.maintenance
	if u.memberChange > u.storedIndex {
		return false
	}
	u.deletableBelow = c.logStart
	return true
}

// dropFiles has whole files deleted that lie below deletableBelow.
func (c *Core) dropFiles() {
	if segments := c.Log.FirstSegments(2); len(segments) > 1 && segments[0].NextOffset <= c.maintenance.deletableBelow {
		c.maintenance.dropBelow = c.maintenance.deletableBelow
	}
}

func (c *Core) savedState() ([]byte, error) {
	term, err := c.store.Term(c.applied)
	if err != nil {
		return nil, err
	}
	s := savedState{index: c.applied, term: term, logStart: c.logStart, members: c.members, producers: c.producers.all()}
	if c.HasObjects() {
		s.remote, s.remoteIndex = c.tier.remote, c.tier.index
	}
	return s.encode()
}

// StateToSave returns the state to save when the replica is closed, or nil if recovery can do without it. Saving takes
// two syncs, and a node that stops may close ten thousand replicas with little in them. With idempotent producers, the
// state is needed: only it records how long each of them has been idle. A replay would renew them, also those that have expired.
func (c *Core) StateToSave() (index uint64, state []byte, err error) {
	u := &c.maintenance
	little := u.unsavedBytes == 0 || u.unsavedBytes < minReplayBytes && !c.producers.unsaved
	if little && !u.saveNow || c.applied == 0 {
		return 0, nil, nil
	}
	state, err = c.savedState()
	return c.applied, state, err
}

// HardState returns raft's hard state. Its commit index is the hint that the next recovery begins with.
func (c *Core) HardState() wal.HardState {
	return wal.HardState{Term: c.term, Vote: c.vote, Commit: c.commit}
}

// Retain is a regular round of retention: Expire, and what else needs a look now and then.
func (c *Core) Retain(now time.Time) {
	if c.damage != nil {
		return
	}
	c.producers.expire(now.UnixMilli())
	c.registrations.expire(now)
	if c.TopicConfig.Compact {
		c.announceShared(now)
	}
	c.Expire(now)
	c.dispenseWithState() // for the next round, since each state may be overtaken by a newer one
}

// Expire deletes files below the log start, and a leader advances the log start past what has expired.
func (c *Core) Expire(now time.Time) {
	segments := c.Log.Segments()
	if c.damage != nil || len(segments) == 0 {
		return
	}
	c.dropFiles()
	u := &c.maintenance
	u.saveNow = u.saveNow || u.unsavedBytes >= saveMinBytes || u.memberChange > u.storedIndex
	tail := segments[len(segments)-1]
	if c.TopicConfig.SegmentTime > 0 && tail.Bytes > 0 && now.Sub(tail.Created) >= c.TopicConfig.SegmentTime {
		u.roll = true
	}
	if untimed := tail.MaxTimestamp < 0 && tail.NextOffset > tail.BaseOffset; untimed && c.exceedsRetentionTime(tail.Created, now) {
		u.roll = true // for the records in it, retention.ms counts from now on
	}
	u.checkTail = tail.BaseOffset < c.logStart
	if c.tier != nil {
		c.retainTiered(tail, now)
	}
	if !c.Leads() || !c.TopicConfig.Delete || len(c.logStartProposals) > 0 {
		return
	}
	expired, all := c.findExpired(segments, now)
	if len(expired) == 0 {
		return
	}
	u.roll = u.roll || all
	if err := c.proposeLogStart(logStartProposal{start: expired[len(expired)-1].To, expired: expired}); err != nil {
		c.Logger.Debug().Err(err).Msg("retention waits for a leader")
	}
}

// ShortensRetention reports whether the config next lets records or their local files go earlier than old does.
func ShortensRetention(old, next *msg.TopicConfig) bool {
	before := retentionLimits(old)
	for i, limit := range retentionLimits(next) {
		if limit >= 0 && (before[i] < 0 || limit < before[i]) {
			return true
		}
	}
	return false
}

// retentionLimits returns the limits by which files are deleted. Those that are not in force are negative.
func retentionLimits(config *msg.TopicConfig) [4]int64 {
	limits := [4]int64{-1, -1, -1, -1}
	if config.Delete {
		limits[0], limits[1] = int64(config.RetentionTime), config.RetentionBytes
	}
	if t := &config.Tiering; t.Enabled {
		limits[2], limits[3] = int64(t.LocalRetention), t.LocalRetentionBytes
	}
	return limits
}

// Roll has the next Ready end the log's last file.
func (c *Core) Roll() { c.maintenance.roll = true }

// ExpiryCause is why retention deletes records.
type ExpiryCause uint8

const (
	// ExpiredByTime: the records are older than retention.ms.
	ExpiredByTime ExpiryCause = iota
	// ExpiredBySize: the log exceeds retention.bytes.
	ExpiredBySize
	// ExpiredByOldTimestamps: the records' timestamps are older than retention.ms, but they were written here more recently.
	ExpiredByOldTimestamps
	// ExpiryCauses is the number of causes.
	ExpiryCauses
)

// Expiry describes consecutive records that retention deletes for one cause.
type Expiry struct {
	Cause ExpiryCause
	// From is the offset of the first record, and To the one after the last.
	From, To int64
	Bytes    int64
	// Newest is the greatest timestamp in milliseconds, or -1.
	Newest int64
}

// AppendExpiry adds the next records to a list, as part of its last item if they have the same cause.
func AppendExpiry(list []Expiry, next Expiry) []Expiry {
	if n := len(list); n == 0 || list[n-1].Cause != next.Cause {
		list = append(list, Expiry{Cause: next.Cause, From: next.From, Newest: -1})
	}
	e := &list[len(list)-1]
	e.To, e.Bytes, e.Newest = next.To, e.Bytes+next.Bytes, max(e.Newest, next.Newest)
	return list
}

// findExpired returns the whole segments that exceed retention.ms or retention.bytes. As in Kafka, it
// goes from the oldest segment up to the first one that does not. all reports whether the tail is among them.
func (c *Core) findExpired(segments []wal.Segment, now time.Time) (expired []Expiry, all bool) {
	if c.HasObjects() { // these are older than all segments
		return c.expiredRemote(segments, now), false
	}
	var size int64
	for _, s := range segments {
		if s.NextOffset > c.logStart {
			size += s.Bytes
		}
	}
	for i, s := range segments {
		if s.NextOffset <= c.logStart {
			continue
		}
		large := c.TopicConfig.RetentionBytes >= 0 && size-s.Bytes >= c.TopicConfig.RetentionBytes
		old := c.segmentExpired(segments[i:], now)
		if s.NextOffset > c.highWater || !large && !old {
			break
		}
		cause := ExpiredBySize
		if old {
			cause = c.causeOfAge(s, now)
		}
		expired = AppendExpiry(expired,
			Expiry{Cause: cause, From: max(s.BaseOffset, c.logStart), To: s.NextOffset, Bytes: s.Bytes, Newest: s.MaxTimestamp})
		size, all = size-s.Bytes, i == len(segments)-1
	}
	return expired, all
}

// usualDelay is how much older than its arrival a record's timestamp may be without being remarkable.
const usualDelay = time.Minute

// causeOfAge returns why a segment exceeds retention.ms. Its records were written after it was created, and the log's last ones when
// they were proposed.
func (c *Core) causeOfAge(s wal.Segment, now time.Time) ExpiryCause {
	written := s.Created
	if s.NextOffset == c.next {
		if proposed := time.UnixMilli(c.maintenance.proposedAt); !written.After(proposed) {
			written = proposed
		}
	}
	if s.MaxTimestamp >= 0 && written.Sub(time.UnixMilli(s.MaxTimestamp)) > usualDelay && !c.exceedsRetentionTime(written, now) {
		return ExpiredByOldTimestamps
	}
	return ExpiredByTime
}

// segmentExpired reports whether the newest record of the first of these segments is older than retention.ms. Two rules
// are Kafka's: a timestamp in the future keeps the segment, and where no record has a timestamp from 1970 on, the time
// of the last write counts. The next segment was begun then, or later. Without a next segment the answer is no, as the
// tail may just have been written to.
func (c *Core) segmentExpired(segments []wal.Segment, now time.Time) bool {
	switch newest := segments[0].MaxTimestamp; {
	case newest >= 0:
		return c.exceedsRetentionTime(time.UnixMilli(newest), now)
	case len(segments) > 1:
		return c.exceedsRetentionTime(segments[1].Created, now)
	}
	return false
}

// OldestTimestamp returns the greatest timestamp of the object or segment that retention has to delete next, or -1. end is the offset
// after that segment, or -1 for an object.
func (c *Core) OldestTimestamp() (timestamp, end int64) {
	if c.HasObjects() {
		return c.tier.remote.OldestTime, -1
	}
	for _, s := range c.Log.Segments() {
		if s.NextOffset > c.logStart {
			return s.MaxTimestamp, s.NextOffset
		}
	}
	return -1, -1
}

// HoldsUpRetention reports whether that timestamp is so far in the future that it matters: by more than an hour, or than retention.ms if
// that is shorter. now is zero if the clock is not trusted.
func HoldsUpRetention(oldest int64, config *msg.TopicConfig, now time.Time) bool {
	tolerance := max(usualDelay, min(config.RetentionTime, time.Hour))
	return config.Delete && config.RetentionTime >= 0 && !now.IsZero() && oldest > now.Add(tolerance).UnixMilli()
}

// exceedsRetentionTime reports whether something written at the given time is older than retention.ms.
func (c *Core) exceedsRetentionTime(written, now time.Time) bool {
	return c.TopicConfig.RetentionTime >= 0 && now.Sub(written) > c.TopicConfig.RetentionTime && c.Health.TrustsClock()
}
