package queue

import (
	"slices"
	"time"
)

// State is what survives a failover.
type State struct {
	// Start is the offset before which all records are finished. Finished is the number of finished offsets after it.
	Start, Finished int64
	// Ranges says which these are (format.go). If it is empty, nothing has happened to any record from Start on.
	Ranges []byte
	// Appends means that Ranges has only changes, which belong behind the Ranges that were saved so far.
	Appends bool
	Totals
}

// Totals count the records that were ever given up, with and without a dead letter, and the offsets that were deleted unfinished.
type Totals struct{ DeadLettered, Dropped, Lost int64 }

const (
	// updateWeight is what an update or a backlog costs to store, in records.
	updateWeight = 4
	// holderBytes limits the names in a state. The locks of further members end with a handover.
	holderBytes = 512 << 10
)

// journal is what a queue knows about its stored state.
type journal struct {
	// changed is set if a save is due.
	changed bool
	// appendable is set if the next save may be an update, unless the previous one is still unconfirmed and so may be missing.
	appendable, unconfirmed bool
	// end is that of the last save. offsets has the records before it that have changed since, in any order and perhaps repeatedly.
	end      int64
	offsets  []int64
	backlogs []*backlog
	// weight is that of the updates since the state was saved whole.
	weight int
}

// Changed reports whether the state differs from the one that was last taken.
func (q *Queue) Changed() bool { return q.journal.changed }

func (q *Queue) noteChange(e *entry) {
	j := &q.journal
	j.changed = true
	if j.appendable && e.offset < j.end {
		j.offsets = append(j.offsets, e.offset)
		j.appendable = len(j.offsets) < maxUnfinished
	}
}

// Save returns the whole state, without locks. No state may be taken while the queue is restoring.
func (q *Queue) Save() State { return q.saveWhole(nil) }

// HandOver is Save with the locks of the members for which keeps returns true. The queue must not be used afterwards, except to repeat it.
func (q *Queue) HandOver(keeps func(member string) bool, now time.Time) State {
	q.handedOver = now.UnixMilli()
	kept, room := map[uint32]bool{}, holderBytes
	for e := range q.all(1 << locked) {
		if member := q.holders.byNumber[e.holder].member; !kept[e.holder] && len(member) <= room && keeps(member) {
			kept[e.holder], room = true, room-len(member)
		}
	}
	return q.saveWhole(kept)
}

// SaveChanges returns what has changed since the last state was taken. It returns the whole state if that one is not Saved, or once the
// changes outweigh it. So saving costs about twice the changes, whatever the size of the state.
func (q *Queue) SaveChanges() State {
	j, end := &q.journal, q.end()
	j.weight += updateWeight*(1+len(j.backlogs)) + len(j.offsets) + q.countFrom(j.end) - q.countFrom(end)
	if !j.appendable || j.unconfirmed || j.weight > q.Size()-q.countFrom(end) {
		return q.Save()
	}
	var u update
	u.put(end)
	slices.Sort(j.offsets)
	for _, offset := range slices.Compact(j.offsets) {
		if e := q.find(offset); e != nil {
			u.add(e.unlocked().saved())
		} else {
			u.add(entry{offset: offset})
		}
	}
	for e := range q.between(j.end, end, unfinishedPhases) {
		u.add(e.unlocked().saved())
	}
	state := q.summary(end)
	state.Ranges, state.Appends = u.finish(j.backlogs), true
	q.noteSave(end)
	return state
}

func (q *Queue) saveWhole(keptHolders map[uint32]bool) State {
	end := q.end()
	q.noteSave(end)
	state := q.summary(end)
	q.journal.appendable, q.journal.weight = state.Start < end, 0
	if state.Start == end {
		return state
	}
	u := update{holders: &q.holders, handedOver: q.handedOver, numbers: map[uint32]int64{}}
	u.put(stateVersion, end)
	for e := range q.between(0, end, unfinishedPhases) {
		if e.phase == locked && keptHolders[e.holder] {
			u.add(e.saved())
		} else {
			u.add(e.unlocked().saved())
		}
	}
	state.Ranges = u.finish(inLogOrder(q.backlogs.byKey))
	return state
}

// end returns the offset from which on the state has nothing to say.
func (q *Queue) end() int64 { return q.firstBetween(q.touched, q.next) }

func (q *Queue) summary(end int64) State {
	start, unfinished := q.start(), q.unfinished-q.countFrom(end)+q.backlogs.records
	return State{Start: start, Finished: max(end-start-int64(unfinished), 0), Totals: q.totals}
}

func (q *Queue) noteSave(end int64) {
	j := &q.journal
	for _, b := range j.backlogs {
		b.changed = false
	}
	j.changed, j.unconfirmed, j.end, j.offsets, j.backlogs = false, true, end, nil, nil
	q.touched, q.order.saving = end, len(q.order.freed)
}

// unlocked returns a record as the loss of its lock leaves it.
func (e entry) unlocked() entry {
	if e.phase == locked {
		e.deliveries, e.phase, e.until = e.deliveries-1, ready, 0
	}
	return e
}

// saved returns what is stored of a record. One that holds its key even when the log no longer has it is stored with the key.
func (e entry) saved() entry {
	s := entry{offset: e.offset, deliveries: e.deliveries, phase: e.phase, until: e.until, postponed: e.postponed}
	switch {
	case e.phase == locked:
		s.key, s.holder = e.key, e.holder
	case e.phase >= rejected:
		s.key = e.key
	case e.until > 0:
		s.phase = delayed
	default:
		s.phase = ready
	}
	return s
}
