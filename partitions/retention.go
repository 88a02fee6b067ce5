package partitions

import (
	"slices"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica"
)

// The host has its partitions apply retention. A timer for each of them would take more memory than their views.

const (
	// maxRetainedTogether is how many partitions apply retention in one round, so that others don't wait for thousands of
	// them, and retentionPause the time until the next round if there are more idle ones.
	maxRetainedTogether = 500
	retentionPause      = time.Second
	// retentionRounds is the maximum number of rounds in which all open partitions apply retention.
	retentionRounds = 20
)

// startRetention begins the rounds of retention, unless they have begun. The caller holds occupancy.mu.
func (h *Host) startRetention() {
	if !h.occupancy.retaining {
		h.occupancy.retaining = true
		h.o.System.Clock().AfterFunc(h.o.RetentionInterval, h.retainIdle)
		h.o.System.Clock().AfterFunc(h.o.RetentionInterval, h.retainOpen)
	}
}

// retainOpen has all open partitions apply retention, in several rounds if there are many, and schedules the next time.
func (h *Host) retainOpen() {
	all := h.open()
	together := max(maxRetainedTogether, len(all)/(retentionRounds-1))
	var round func()
	round = func() {
		n := min(together, len(all))
		for _, p := range all[:n] {
			_ = p.postRunning(&msg.Retain{}) // a stopped partition does not need it
		}
		if all = all[n:]; len(all) > 0 {
			h.afterUnlessClosing(h.o.RetentionInterval/retentionRounds, round)
		}
	}
	round()
	h.afterUnlessClosing(h.o.RetentionInterval, h.retainOpen)
}

// retainIdle opens the idle partitions in which retention may have something to delete, or an upload is due.
func (h *Host) retainIdle() {
	var due []*hosted
	now, canUpload := h.trustedTime(h.o.System.Clock().Now()), h.canUpload()
	h.partitions.Range(func(_, found any) bool {
		if p := found.(*hosted); p.needsRetention(canUpload, now) {
			due = append(due, p)
		}
		return len(due) < maxRetainedTogether
	})
	slices.SortFunc(due, func(a, b *hosted) int { return a.spec.ID.Compare(b.spec.ID) }) // so that a simulation can be repeated
	for _, p := range due {
		_ = p.Post(retainIdle{}) // a stopped partition does not need it
	}
	pause := h.o.RetentionInterval
	if len(due) == maxRetainedTogether {
		pause = min(pause, retentionPause)
	}
	h.afterUnlessClosing(pause, h.retainIdle)
}

// canUpload reports whether idle partitions are opened for uploads, which would otherwise only wait.
func (h *Host) canUpload() bool { return h.uploader.Waiting() < maxRetainedTogether }

func (h *hosted) needsRetention(canUpload bool, now time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.phase != idle || h.log == nil {
		return false
	}
	t, oldest := h.view.Load().state.Tier, h.log.Oldest
	if t != nil && t.Remote.Exists() {
		oldest = t.Remote.OldestTime
	}
	if !replica.HoldsUpRetention(oldest, h.spec.TopicConfig, now) {
		h.setHoldup(FutureTimestamp, false)
	} else if !h.hasHoldup(FutureTimestamp) {
		return true // the warning needs the open log
	}
	if t != nil {
		return replica.TieringDue(h.log, &t.Remote, h.spec, canUpload, now)
	}
	return replica.RetentionDue(h.log, h.spec.TopicConfig, now)
}

func (h *Host) afterUnlessClosing(d time.Duration, f func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.closing {
		h.o.System.Clock().AfterFunc(d, f)
	}
}

// checkTimestamps warns once if the timestamp from which retention.ms counts for the oldest records is in the future.
func (r *replicaActor) checkTimestamps(now time.Time) {
	oldest, end := int64(-1), int64(-1)
	if r.core.Leads() {
		oldest, end = r.core.OldestTimestamp()
	}
	begins := r.setHoldup(FutureTimestamp, replica.HoldsUpRetention(oldest, r.spec.TopicConfig, r.host.trustedTime(now)))
	if !begins {
		return
	}
	line := r.host.o.Log.Warn().Str("topic", r.spec.Topic).Int32("partition", r.spec.ID.Partition).Int64("timestamp_ms", oldest)
	if end >= 0 {
		line.Int64("segment_end_offset", end)
	}
	line.Msg("a timestamp in the future holds up retention.ms for this and all later records; check the producer's timestamps " +
		"(milliseconds since 1970), and set retention.bytes or delete the records up to the end of the segment")
}

// hasHoldup reports whether the partition is listed for a cause.
func (h *hosted) hasHoldup(cause Holdup) bool {
	listed, _ := h.host.holdups.Load(holdupKey{h.view.Load().id, cause})
	return listed == h
}

// reportExpired logs and counts the records that retention has deleted.
func (r *replicaActor) reportExpired(e replica.Expiry) {
	r.host.counters.expiredRecords[e.Cause].Add(uint64(e.To - e.From))
	r.host.counters.expiredBytes.Add(uint64(e.Bytes))
	config, level, text := r.spec.TopicConfig, zerolog.InfoLevel, "retention has deleted records"
	if e.Cause == replica.ExpiredByOldTimestamps {
		level = zerolog.WarnLevel
		text += " that were written less than retention.ms ago, because their timestamps are older; check the producer's " +
			"timestamps (milliseconds since 1970), raise retention.ms, or set message.timestamp.type=LogAppendTime"
	}
	line := r.host.o.Log.WithLevel(level).Str("topic", r.spec.Topic).Int32("partition", r.spec.ID.Partition).
		Int64("first_offset", e.From).Int64("last_offset", e.To-1).Int64("bytes", e.Bytes)
	if e.Cause == replica.ExpiredBySize {
		line.Int64("retention.bytes", config.RetentionBytes)
	} else {
		line.Int64("retention.ms", config.RetentionTime.Milliseconds())
	}
	if e.Newest >= 0 {
		line.Time("newest_timestamp", time.UnixMilli(e.Newest).UTC())
	}
	line.Msg(text)
}
