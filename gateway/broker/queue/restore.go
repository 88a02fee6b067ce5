package queue

import (
	"math"
	"time"
)

// longestPause is for how long a handover stops the time of locks. Their workers may be gone by then.
const longestPause = 5 * time.Minute

// New returns a queue with a saved state. The log ends at logEnd: what the state says about later offsets is ignored, since new records
// will get them. While the queue is Restoring, the caller must only Trim it and add records, from which it learns their keys again.
func New(settings Settings, state State, logEnd int64) (_ *Queue, err error) {
	q := &Queue{
		settings: settings, due: math.MaxInt64, totals: state.Totals, reasons: map[int64]string{}, depth: keyDepth,
		holders: holders{byMember: map[string]*holder{}, byNumber: map[uint32]*holder{}}, order: order{chains: map[Key]chain{}},
		backlogs: backlogs{byKey: map[Key]*backlog{}, wanted: map[Key]*backlog{}},
	}
	state.Start = max(state.Start, 0)
	if len(state.Ranges) > 0 && state.Ranges[0] == stateVersion {
		err = q.load(state.Ranges[1:], logEnd)
	} else {
		err = q.loadLegacy(state, logEnd)
	}
	if err != nil {
		return nil, err
	}
	// Stored locks are not kept up to date, so the first save removes them.
	q.journal.changed, q.touched = q.touched > logEnd || q.savedHolders != nil, min(q.touched, logEnd)
	q.advance(0)
	return q, nil
}

// ResumeLocks gives the locks of a new queue the time that they had left at the handover. Nobody could renew them since, and the clocks
// of two nodes differ.
func (q *Queue) ResumeLocks(now time.Time) {
	for i := range q.restoring {
		if e := &q.restoring[i]; e.phase == locked {
			e.until += min(now.UnixMilli()-q.handedOver, longestPause.Milliseconds())
		}
	}
}

// Restoring reports whether records of the saved state have yet to be added.
func (q *Queue) Restoring() bool { return len(q.restoring) > 0 }

// advance moves next to an offset, and on past those that the saved state has as finished.
func (q *Queue) advance(to int64) {
	for q.Restoring() && q.restoring[0].offset < to {
		q.restoreRemoved()
	}
	if q.Restoring() {
		q.next = q.restoring[0].offset
		return
	}
	if q.restoring != nil {
		for key := range q.order.chains {
			q.fillVacancy(key)
		}
	}
	q.next, q.restoring, q.savedHolders = max(q.next, to, q.touched), nil, nil
}

// restoreRemoved is restoreFirst for a record that the log no longer has.
func (q *Queue) restoreRemoved() {
	saved := q.restoring[0]
	if e := q.restoreFirst(saved.key); waitingPhases&(1<<e.phase) != 0 {
		q.discard(e)
	}
}

// restoreFirst adds the next saved record to the table.
func (q *Queue) restoreFirst(key Key) *entry {
	saved := q.restoring[0]
	saved.key, q.restoring = key, q.restoring[1:]
	e := q.admit(saved)
	if e.phase == locked {
		e.holder = q.holders.take(q.savedHolders[saved.holder])
	} else if e.phase >= rejected && !q.settings.DeadLetters {
		q.giveUp(e, e.phase)
	}
	return e
}
