package logqueue

import (
	"time"

	"github.com/troupe/troupe/actors/clock"
)

// noticeDelay is the time from a loss to its notice, and between the attempts to write that.
const noticeDelay = 3 * time.Second

// Lost counts the lines that were not written, or only in part.
type Lost struct{ Audit, Other uint64 }

// losses is the state of the notices of lost lines.
type losses struct {
	format func(Lost, error) []byte
	// reported is the sum of the notices that were written. cause is that of the latest loss, and nil when all are reported.
	reported Lost
	cause    error
	// queued is set while a notice is queued or being written.
	queued bool
}

// SetNotice sets what makes the line that reports the losses since the last such line. format must not write to q.
func (q *Queue) SetNotice(format func(lost Lost, cause error) []byte) {
	q.mu.Lock()
	q.losses.format = format
	q.mu.Unlock()
	q.queueNotice()
}

// Lost returns all losses so far.
func (q *Queue) Lost() Lost {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.lost()
}

func (q *Queue) lost() Lost { return Lost{q.audit.lost, q.other.lost} }

// lose counts a line. The caller holds mu.
func (q *Queue) lose(of *lane, cause error) {
	if q.losses.cause == nil {
		clock.System().AfterFunc(noticeDelay, q.queueNotice)
	}
	of.lost++
	q.losses.cause = cause
}

// queueNotice queues a notice if one is due. It needs no room, since at most one is queued.
func (q *Queue) queueNotice() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if l, all := &q.losses, q.lost(); l.cause != nil && l.format != nil && !l.queued {
		l.queued = true
		q.push(&q.audit, line{text: l.format(Lost{all.Audit - l.reported.Audit, all.Other - l.reported.Other}, l.cause), reports: &all})
	}
}

// finishNotice takes the result of writing a notice. The caller holds mu.
func (q *Queue) finishNotice(reported Lost, err error) {
	q.losses.queued = false
	if err == nil {
		q.losses.reported = reported
	}
	if q.losses.reported == q.lost() {
		q.losses.cause = nil
	} else {
		clock.System().AfterFunc(noticeDelay, q.queueNotice)
	}
}
