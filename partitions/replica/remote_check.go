package replica

import (
	"cmp"
	"math"
	"slices"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal"
)

// A store can lose objects, for example to a lifecycle rule. So every replica reads the footers of the objects before it drops their
// files, and the whole of each object that a reader, the collector or another replica suspects. If its files have a lost object's records,
// it writes the same bytes under the same key again. That needs no leader, and also serves the forks that share the object.
//
// What remains lost keeps the replica's files, is checked again from time to time, and is the leader's to repair (remote_repair.go).
// Losses are known only in memory.

// Losses are checked again after one round of retention for each lost object, within these bounds.
const minRecheckRounds, maxRecheckRounds = 2, 20

// ObjectCheck asks whether the store still has objects of Remote. It never changes.
type ObjectCheck struct {
	ID       msg.TopicPartition
	Remote   msg.RemoteLog
	LogStart int64
	// Drop has the offsets whose files are to be dropped.
	Drop msg.OffsetRange
	// Thorough means that all pages of the manifest are read, and the objects of Suspects completely. These include all known losses.
	Thorough bool
	Suspects []msg.OffsetRange
	// IntactFrom is the offset from which on the replica's files have every frame as it was committed.
	IntactFrom int64
	// toLeave means that Drop has all uploaded files, since the replica leaves its group.
	toLeave bool
}

// Losses are what the store lacks, or has corrupted.
type Losses struct {
	// Manifest is why the manifest or one of its pages can't be read, or nil.
	Manifest error
	// Objects are ordered by offset.
	Objects []LostObject
}

// LostObject is an object's offsets, and the error of reading it, which has its key.
type LostObject struct {
	msg.OffsetRange
	Err error
}

// Count returns the number of lost objects, including the manifest.
func (l Losses) Count() int {
	if l.Manifest != nil {
		return len(l.Objects) + 1
	}
	return len(l.Objects)
}

// Ranges returns the offsets of the lost objects, for a msg.CheckObjects.
func (l Losses) Ranges() (ranges []msg.OffsetRange) {
	for _, o := range l.Objects {
		ranges = msg.AppendRange(ranges, o.OffsetRange)
	}
	return ranges
}

// checking is every replica's part in finding losses. It has one check at a time.
type checking struct {
	check *ObjectCheck
	// dropTo is the offset up to which files await a check, and checkedTo that of a check which has just ended. Both are 0 otherwise.
	dropTo, checkedTo int64
	// suspicious is set if a thorough check is due.
	suspicious bool
	suspects   []msg.OffsetRange
	// unavailable is set from a failed check until the next round of retention.
	unavailable bool
	// checkedToLeave and lastReport belong to a replica that leaves (remote_move.go).
	checkedToLeave bool
	lastReport     departure

	lost Losses
	// The losses are checked again after recheckIn rounds of retention, or if the log start is no longer lostAtStart.
	recheckIn   int
	lostAtStart int64

	repairing
}

// Suspect has the manifest checked, and the objects with these offsets. Known losses wait for their turn, since readers keep retrying.
func (c *Core) Suspect(ranges []msg.OffsetRange) {
	if !c.HasObjects() || c.tier.lost.Manifest != nil {
		return
	}
	t := c.tier
	t.suspicious = t.suspicious || t.lost.Count() == 0
	known := slices.Concat(t.lost.Ranges(), t.suspects)
	for _, r := range ranges {
		if !slices.ContainsFunc(known, func(k msg.OffsetRange) bool { return k.From <= r.From && r.To <= k.To }) {
			t.suspicious, t.suspects = true, msg.AppendRange(t.suspects, r)
		}
	}
}

// NextCheck returns the check that is due, or nil. Call it when there is no Ready. A check ends with CheckDone or CheckFailed.
func (c *Core) NextCheck() *ObjectCheck {
	t := c.tier
	if !c.HasObjects() || c.damage != nil || t.check != nil || t.unavailable {
		return nil
	}
	toLeave := c.mustCheckToLeave()
	if toLeave {
		t.dropTo = t.remote.End
	}
	if t.dropTo == 0 && !t.suspicious {
		return nil
	}
	base := c.Log.FirstSegments(1)[0].BaseOffset
	t.check = &ObjectCheck{ID: c.ID, Remote: t.remote, LogStart: c.logStart, IntactFrom: max(base, c.CompactedTo()),
		Drop: msg.OffsetRange{From: max(base, c.logStart), To: t.dropTo}, Thorough: t.suspicious, toLeave: toLeave}
	if t.suspicious {
		t.check.Suspects = slices.Concat(t.lost.Ranges(), t.suspects)
	}
	t.dropTo, t.suspicious, t.suspects = 0, false, nil
	return t.check
}

// AwaitsCheck reports whether the result of a check is still of use.
func (c *Core) AwaitsCheck(k *ObjectCheck) bool { return c.tier != nil && c.tier.check == k }

// CheckDone takes what the awaited check has found lost, and could not write again. It reports whether to tell the other members,
// which may have the files, or lead. Doing that after each check could make two of them prompt each other without end.
func (c *Core) CheckDone(found Losses) (tell bool) {
	t := c.tier
	k, persists := t.check, t.check.Thorough && t.recheckIn == 0 && t.lost.Count() > 0
	t.check, t.checkedTo, c.maintenance.checkLocal = nil, k.Drop.To, true
	t.checkedToLeave = t.checkedToLeave || k.toLeave && found.Manifest == nil
	if !k.Thorough && found.Count() == 0 {
		return false
	}
	if !k.Thorough {
		found = Losses{cmp.Or(found.Manifest, t.lost.Manifest), slices.Concat(found.Objects, t.lost.Objects)}
		slices.SortFunc(found.Objects, func(a, b LostObject) int { return cmp.Compare(a.From, b.From) })
	}
	tell = found.Count() > t.lost.Count() || persists && found.Count() > 0
	t.lost, t.lostAtStart, t.recheckIn = found, k.LogStart, min(max(found.Count(), minRecheckRounds), maxRecheckRounds)
	c.scheduleRepair(persists)
	return tell
}

// CheckFailed ends the awaited check, for which the store was unavailable. The next round of retention repeats it.
func (c *Core) CheckFailed() {
	t := c.tier
	k := t.check
	t.check, t.unavailable = nil, true
	if k.Thorough {
		c.Suspect(k.Suspects)
		t.suspicious = true
	}
}

// retainChecks is the part of Retain for checks.
func (c *Core) retainChecks() {
	t := c.tier
	t.unavailable, t.recheckIn = false, max(t.recheckIn-1, 0)
	if t.lost.Count() > 0 && t.check == nil && (t.recheckIn == 0 || t.lostAtStart != c.logStart) {
		t.suspicious = true
	}
}

// firstLost returns the offset from which on these files may be the last copy of their records.
func (t *checking) firstLost(segments []wal.Segment) int64 {
	if t.lost.Manifest != nil {
		return 0
	}
	for _, o := range t.lost.Objects {
		if len(segments) > 0 && o.To > segments[0].BaseOffset {
			return o.From
		}
	}
	return math.MaxInt64
}

// needsActor reports whether closing the replica would end a check, or forget a loss.
func (t *checking) needsActor() bool { return t.check != nil || t.suspicious || t.lost.Count() > 0 }
