package queue

import "math"

// Trim takes note of the log's start. Unfinished records before it are lost, and free their keys. A locked record stays with its member,
// and a dying one still gets its dead letter.
func (q *Queue) Trim(logStart int64) {
	if logStart > q.logStart {
		q.logStart = logStart
		if unread := logStart - max(q.next, q.touched); unread > 0 {
			q.totals.Lost += unread
			q.journal.changed = true
		}
		q.advance(logStart)
		q.trimBacklogs()
	}
	for e := range q.between(0, q.logStart, waitingPhases) {
		q.discard(e)
	}
	q.tidy()
}

func (q *Queue) trimBacklogs() {
	all := &q.backlogs
	if all.origin < q.logStart {
		all.target = nil
	}
	for _, b := range inLogOrder(all.byKey) {
		if b.first >= q.logStart {
			break
		}
		b.first, b.trimmed, all.wanted[b.key] = q.logStart, true, b
		q.resize(b, b.records)
		if b.last < q.logStart {
			q.settleBacklog(b, 0)
		}
	}
}

// discard finishes a record that the log no longer has. One that compaction has replaced does not count as lost.
func (q *Queue) discard(e *entry) {
	if e.offset < q.logStart {
		q.totals.Lost++
	}
	q.set(e, finished, 0)
}

// CheckRetries asks about the records in backoff that hold up others, and finishes those that are gone. Only that finds out what
// compaction has removed. The next call continues where check has stopped.
func (q *Queue) CheckRetries(check func(offset int64) Verdict) {
	defer q.tidy()
	for e := range q.between(q.checked, math.MaxInt64, 1<<delayed) {
		if len(q.order.chains[e.key].waiting) == 0 && q.backlogs.byKey[e.key] == nil {
			continue
		}
		switch check(e.offset) {
		case Stop:
			q.checked = e.offset
			return
		case Gone:
			q.discard(e)
		}
	}
	q.checked = 0
}

// Purge finishes all records up to the end of the log, except for the dying ones, and returns how many offsets these were.
func (q *Queue) Purge(logEnd int64) int64 {
	purged := max(logEnd-q.next, 0) + int64(q.backlogs.records)
	for _, b := range inLogOrder(q.backlogs.byKey) {
		b.trimmed = false
		q.settleBacklog(b, 0)
	}
	for e := range q.all(waitingPhases | 1<<locked) {
		q.set(e, finished, 0)
		purged++
	}
	q.tidy()
	q.Skip(logEnd)
	return purged
}
