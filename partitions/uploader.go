package partitions

import (
	"cmp"
	"sync"
	"time"

	"github.com/troupe/troupe/partitions/replica"
)

const (
	defaultUploadMemory = 256 << 20
	// concurrentUploads is how many steps of uploads a node runs at a time.
	concurrentUploads = 16
	// A node pauses its uploads after uploadFailureRun failures in a row, and then tries one step at a time.
	uploadFailureRun = 4
	uploadPause      = time.Second
	// uploadWarningInterval is the time between two warnings of a node.
	uploadWarningInterval = time.Minute
)

// uploader runs the steps of all uploads of a node in their order, within HostOptions.UploadMemory. A step blocks only in the store and
// on the disk, never on another step.
type uploader struct {
	o *HostOptions

	mu       sync.Mutex
	waiting  []uploadStep
	running  int
	reserved int64 // bytes
	failures int   // since the last success
	paused   bool
	warnedAt time.Time
}

// uploadStep is a part of an upload that holds about that many bytes. done gets the result of run, unless the upload was cancelled.
type uploadStep struct {
	of    *upload
	bytes int64
	run   func() error
	done  func(error)
}

func (q *uploader) memory() int64 { return cmp.Or(q.o.UploadMemory, defaultUploadMemory) }

// objectLimit returns the size at which an object ends within a range. It allows for segments that exceed their size by one append, and
// lets two objects be written at a time.
func (q *uploader) objectLimit() int64 { return min(replica.ObjectBytes*5/4, q.memory()/2) }

func (q *uploader) add(s uploadStep) { q.update(func() { q.waiting = append(q.waiting, s) }) }

// update makes a change, and starts the steps that may run then.
func (q *uploader) update(change func()) {
	q.mu.Lock()
	change()
	var start []uploadStep
	for len(q.waiting) > 0 && q.admits(q.waiting[0]) {
		s := q.waiting[0]
		q.waiting[0], q.waiting = uploadStep{}, q.waiting[1:]
		if s.of.ctx.Err() == nil {
			q.running, q.reserved, start = q.running+1, q.reserved+s.bytes, append(start, s)
		}
	}
	q.mu.Unlock()
	for _, s := range start {
		q.o.Go(func() { q.run(s) })
	}
}

func (q *uploader) admits(s uploadStep) bool {
	if q.failures >= uploadFailureRun {
		return !q.paused && q.running == 0
	}
	return q.running < concurrentUploads && q.reserved+s.bytes <= q.memory()
}

func (q *uploader) run(s uploadStep) {
	err := s.run()
	cancelled := s.of.ctx.Err() != nil
	q.update(func() {
		q.running, q.reserved = q.running-1, q.reserved-s.bytes
		if err == nil {
			q.failures = 0
		} else if !cancelled && !overtaken(err) {
			q.countFailure()
		}
	})
	if !cancelled {
		s.done(err)
	}
}

// countFailure is called with mu held.
func (q *uploader) countFailure() {
	q.failures++
	if q.failures >= uploadFailureRun && !q.paused {
		q.paused = true
		q.o.System.Clock().AfterFunc(uploadPause, func() { q.update(func() { q.paused = false }) })
	}
}

// busy reports whether idle partitions should stay closed, as their uploads would only wait.
func (q *uploader) busy() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.waiting) >= maxRetainedTogether
}

func (q *uploader) mayWarn(now time.Time) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if now.Sub(q.warnedAt) < uploadWarningInterval {
		return false
	}
	q.warnedAt = now
	return true
}
