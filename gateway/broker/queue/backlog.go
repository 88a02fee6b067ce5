package queue

import (
	"cmp"
	"maps"
	"slices"
)

const (
	// keyDepth is how many blocked records of a key the table has, and maxBlocked how many of all keys. Further ones go into backlogs.
	keyDepth   = 256
	maxBlocked = 32_768
	// leastDepth is what a key may still take from its backlog while others have used up maxBlocked.
	leastDepth = 16
	// maxBacklogs limits the keys that have a backlog.
	maxBacklogs = 32_768
)

// backlog stands for all records with a key from first on that have been read. None of them was delivered, and none is in the table.
// They are read again when their turn comes.
type backlog struct {
	key         Key
	first, last int64
	records     int
	// trimmed is set if the log's start has passed some of the records, so that the rest has to be counted.
	trimmed bool

	// left is how many records the pass with the number pass has seen and left in the backlog.
	pass, left int
	changed    bool
}

// backlogs are read again in passes. A pass is made for one backlog, and serves all others that begin within it.
type backlogs struct {
	byKey   map[Key]*backlog
	records int
	// wanted has at least those that need a pass. round has those that get the next ones, in the order of the log.
	wanted map[Key]*backlog
	round  []*backlog
	// The current pass has read from origin to before cursor for target, which is nil between passes.
	pass           int
	target         *backlog
	origin, cursor int64
}

// hasEnoughBlocked reports whether reading on would only make backlogs for keys that advance anyway, and have their records read twice.
// So few retries hold up at most half of the blocked records.
func (q *Queue) hasEnoughBlocked() bool {
	return q.counts[blocked] > maxBlocked-leastRoom && q.counts[delayed]+q.Counts().Dying < maxBlocked/keyDepth/2
}

// addToBacklog reports whether a new record has become part of a backlog.
func (q *Queue) addToBacklog(offset int64, key Key) bool {
	if key == 0 {
		return false
	}
	all := &q.backlogs
	b := all.byKey[key]
	if b == nil {
		if len(q.order.chains[key].waiting) < q.depth && q.counts[blocked] < maxBlocked || q.isDry(key) || len(all.byKey) >= maxBacklogs {
			return false
		}
		b = &backlog{key: key, first: offset}
		all.byKey[key] = b
	}
	b.last, q.touched = offset, offset+1
	q.resize(b, b.records+1)
	return true
}

func (q *Queue) resize(b *backlog, records int) {
	q.backlogs.records += records - b.records
	b.records = records
	if !b.changed {
		b.changed, q.journal.backlogs = true, append(q.journal.backlogs, b)
	}
}

// settleBacklog sets how many records the log still has of a backlog, and removes one without any.
func (q *Queue) settleBacklog(b *backlog, records int) {
	if b.trimmed {
		q.totals.Lost += int64(max(b.records-records, 0))
	}
	q.journal.changed = q.journal.changed || b.trimmed || b.records != records
	b.trimmed = false
	q.resize(b, records)
	if records == 0 {
		b.first = b.last + 1
		delete(q.backlogs.byKey, b.key)
		delete(q.backlogs.wanted, b.key)
		q.fillVacancy(b.key)
	}
	if q.backlogs.target == b {
		q.backlogs.target = nil
	}
}

func (q *Queue) needsPass(b *backlog) bool { return b.first <= b.last && (b.trimmed || q.isDry(b.key)) }

// NextAgain returns the offset from which the caller has to read the log again, with AddAgain and SkipAgain.
func (q *Queue) NextAgain() (offset int64, needed bool) {
	all := &q.backlogs
	if b := all.target; b != nil && b.left > 0 && !b.trimmed {
		all.target = nil
	}
	if len(all.byKey) == 0 || !q.settings.Ordered && (q.counts[ready] >= leastRoom/2 || q.Full()) {
		return 0, false
	}
	for all.target == nil && len(all.wanted) > 0 {
		if len(all.round) == 0 {
			all.round = inLogOrder(all.wanted)
		}
		b := all.round[0]
		all.round = all.round[1:]
		if q.needsPass(b) {
			all.pass++
			all.target, all.origin, all.cursor, b.pass, b.left = b, b.first, b.first, all.pass, 0
		} else if all.wanted[b.key] == b {
			delete(all.wanted, b.key)
		}
	}
	return all.cursor, all.target != nil
}

func inLogOrder(all map[Key]*backlog) []*backlog {
	return slices.SortedFunc(maps.Values(all), func(a, b *backlog) int {
		return cmp.Or(cmp.Compare(a.first, b.first), cmp.Compare(a.key, b.key))
	})
}

// AddAgain takes note of a record that is read again. An offset before NextAgain is ignored. With frugal, a key gets only its next record.
func (q *Queue) AddAgain(offset int64, key Key, frugal bool) {
	all := &q.backlogs
	if offset < all.cursor || offset >= q.next {
		return
	}
	all.cursor = offset + 1
	b := all.byKey[key]
	if b == nil || b.first < all.origin || offset < b.first || offset > b.last {
		return
	}
	if b.pass != all.pass {
		b.pass, b.left = all.pass, 0
	}
	switch {
	case b.left > 0:
		b.left++
	case q.hasRoomFor(key, frugal):
		q.noteChange(q.admit(entry{offset: offset, key: key, phase: ready}))
		b.first = offset + 1
		q.resize(b, max(b.records-1, 0))
		q.fillVacancy(key)
	default:
		b.first, b.left = offset, 1
		q.resize(b, b.records)
	}
	if offset == b.last {
		q.settleBacklog(b, b.left)
	}
}

func (q *Queue) hasRoomFor(key Key, frugal bool) bool {
	switch waiting := q.countBeforeBacklog(key); {
	case !q.settings.Ordered:
		return q.counts[ready] < leastRoom && q.unfinished < maxUnfinished
	case q.isDry(key):
		return true
	case frugal || q.unfinished >= maxUnfinished:
		return false
	case q.counts[blocked] < maxBlocked:
		return waiting < q.depth
	default:
		return waiting < min(q.depth, leastDepth) && q.counts[blocked] < 3*maxBlocked/2
	}
}

// SkipAgain takes note that the log has no further record between NextAgain and an offset.
func (q *Queue) SkipAgain(to int64) {
	all := &q.backlogs
	all.cursor = max(all.cursor, to)
	if b := all.target; b != nil && all.cursor > b.last {
		q.settleBacklog(b, b.left)
	}
}
