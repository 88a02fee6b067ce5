package upload

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/wal/objects"
)

const (
	defaultUploadMemory = 256 << 20
	// concurrentUploads is how many steps of uploads a node runs at a time.
	concurrentUploads = 16
	// A node pauses its uploads after uploadFailureRun failures in a row, and then tries one step at a time.
	uploadFailureRun = 4
	uploadPause      = time.Second
)

// Options configure an Uploader.
type Options struct {
	// Store is nil if the node has no object storage. Then every upload fails with ErrNoStore.
	Store objects.Store
	// Memory limits the bytes of all objects that are being uploaded; 0 means 256 MiB.
	Memory int64
	// Go runs a job that blocks in calls of Store.
	Go func(job func())
	// Now and After are the node's clock.
	Now   func() time.Time
	After func(time.Duration, func())
}

// Uploader runs the steps of all uploads of a node in their order, within Options.Memory. A step blocks only in the store and
// on the disk, never on another step. It is safe for concurrent use.
type Uploader struct {
	o              Options
	objects, bytes atomic.Uint64 // see Written

	mu       sync.Mutex
	waiting  []step
	running  int
	reserved int64 // bytes
	failures int   // since the last success
	paused   bool
}

// New returns an uploader without jobs.
func New(o Options) *Uploader { return &Uploader{o: o} }

// Written returns the number and the size of the objects with records that were written and verified.
func (q *Uploader) Written() (count, bytes uint64) { return q.objects.Load(), q.bytes.Load() }

// step is a part of an upload that holds about that many bytes. done gets the result of run, unless the upload was cancelled.
type step struct {
	of    interface{ cancelled() bool }
	bytes int64
	run   func() error
	done  func(error)
}

func (q *Uploader) memory() int64 { return cmp.Or(q.o.Memory, defaultUploadMemory) }

// objectLimit returns the size at which an object ends within a range. It allows for segments that exceed their size by one append, and
// lets two objects be written at a time.
func (q *Uploader) objectLimit() int64 { return min(replica.ObjectBytes*5/4, q.memory()/2) }

func (q *Uploader) add(s step) { q.update(func() { q.waiting = append(q.waiting, s) }) }

// addFirst is for a step that needs no memory and frees the disk, and so must not wait for a backlog of uploads.
func (q *Uploader) addFirst(s step) { q.update(func() { q.waiting = slices.Insert(q.waiting, 0, s) }) }

// update makes a change, and starts the steps that may run then.
func (q *Uploader) update(change func()) {
	q.mu.Lock()
	change()
	var start []step
	for len(q.waiting) > 0 && q.admits(q.waiting[0]) {
		s := q.waiting[0]
		q.waiting[0], q.waiting = step{}, q.waiting[1:]
		if !s.of.cancelled() {
			q.running, q.reserved, start = q.running+1, q.reserved+s.bytes, append(start, s)
		}
	}
	q.mu.Unlock()
	for _, s := range start {
		q.o.Go(func() { q.run(s) })
	}
}

func (q *Uploader) admits(s step) bool {
	if q.failures >= uploadFailureRun {
		return !q.paused && q.running == 0
	}
	return q.running < concurrentUploads && q.reserved+s.bytes <= q.memory()
}

func (q *Uploader) run(s step) {
	err := s.run()
	cancelled := s.of.cancelled()
	q.update(func() {
		q.running, q.reserved = q.running-1, q.reserved-s.bytes
		if err == nil {
			q.failures = 0
		} else if !cancelled && !Overtaken(err) {
			q.countFailure()
		}
	})
	if !cancelled {
		s.done(err)
	}
}

// countFailure is called with mu held.
func (q *Uploader) countFailure() {
	q.failures++
	if q.failures >= uploadFailureRun && !q.paused {
		q.paused = true
		q.o.After(uploadPause, func() { q.update(func() { q.paused = false }) })
	}
}

// Waiting returns the number of steps that wait for their turn.
func (q *Uploader) Waiting() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.waiting)
}
