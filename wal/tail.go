package wal

import (
	"math"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	twal "github.com/tidwall/wal"
)

// tailWriter appends entries to the last segment file of a log. It is opened for the first write. It can be closed
// between any two writes, and is opened again for the next one.
type tailWriter struct {
	store *Store
	dir   string
	used  atomic.Int64 // time of the last write, counted in writes of the whole store

	mu   sync.Mutex // needed because the store may close the tail to save descriptors
	log  *twal.Log  // nil if closed
	file *handle    // of the same file, for the syncer
	// opened is the segment that was opened last. Only the log's owner uses it.
	opened *segment
	writeBehind
}

// handle is a reference-counted descriptor, which is closed with the last release. A tail's handle is opened before the
// first write and kept until the data is synced, so that no write-back error is missed.
type handle struct {
	*os.File
	refs        atomic.Int32
	counted     *atomic.Int64 // number of open tail handles; nil for other files
	noReadAhead atomic.Bool   // see allowReadAhead
	// written counts up to the end of a tail. What is beyond writtenBack may be dirty; the syncer's mutex guards that.
	written     atomic.Int64
	writtenBack int64
}

func newHandle(f *os.File) *handle {
	h := &handle{File: f}
	h.refs.Store(1)
	return h
}

func (h *handle) acquire() *handle {
	h.refs.Add(1)
	return h
}

func (h *handle) release() {
	if h.refs.Add(-1) == 0 {
		h.Close()
		if h.counted != nil {
			h.counted.Add(-1)
		}
	}
}

// tidwallOptions make tidwall/wal never sync on writes, never start a new file and never read.
var tidwallOptions = twal.Options{
	NoSync:           true,
	AllowEmpty:       true,
	SegmentSize:      math.MaxInt,
	SegmentCacheSize: 1,
	NoCopy:           true,
	DirPerms:         0o750,
	FilePerms:        0o640,
}

// readsToOpen reports whether opening a tail of size bytes reads all of it. The first time it does, which also finds damage that recovery
// has skipped.
func (t *tailWriter) readsToOpen(seg *segment, size int64) bool {
	return size > 0 && seg != t.opened
}

// open opens the tail for writing. size is the length of the file, and next tidwall/wal's index of the next entry. The caller must hold
// t.mu.
func (t *tailWriter) open(seg *segment, size int64, next uint64) error {
	if t.log != nil {
		return nil
	}
	t.mu.Unlock() // limitOpen may wait for the syncer, which flushes tails. Only the owner opens this one.
	t.store.tails.limitOpen(t.store)
	t.mu.Lock()
	log, err := t.openFile(seg, size, next)
	if err != nil {
		return err
	}
	t.log, t.file, t.opened = log, t.store.tails.handle(fileOf(log), size), seg
	s := lastSegment(log)
	s.ebuf, s.epos = nil, nil
	t.store.tails.addOpen(t)
	return nil
}

// openFile returns tidwall/wal's log for the tail.
func (t *tailWriter) openFile(seg *segment, size int64, next uint64) (*twal.Log, error) {
	if !t.readsToOpen(seg, size) {
		if log := resumeLog(seg, size, next); log != nil {
			return log, nil
		}
	}
	if _, err := os.Stat(seg.path()); err != nil { // tidwall/wal would create a file that is missing
		return nil, err
	}
	return twal.Open(t.dir, new(tidwallOptions))
}

// maxJoinedBytes is the maximum total size of frames that are combined into one write. For larger ones, copying costs
// more than separate writes.
const maxJoinedBytes = 128 << 10

// countJoined returns the number of leading frames that go into one write, which is at least one.
func countJoined(frames []Frame) int {
	n, size := 1, len(frames[0])
	for n < len(frames) && size+len(frames[n]) <= maxJoinedBytes {
		size += len(frames[n])
		n++
	}
	return n
}

// write appends frames, and returns the file's handle for the syncer. After an error, some of the frames may have been
// written. tidwall/wal takes the file's name for the index of its first entry, and gets indexes that agree with that.
func (t *tailWriter) write(seg *segment, size int64, first uint64, frames []Frame) (*handle, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := t.flushLocked(); err != nil {
		return nil, err
	}
	first += seg.number - seg.first
	if err := t.open(seg, size, first); err != nil {
		return nil, err
	}
	loans := t.store.loans.forWrite(frames)
	b := loans.get()
	defer loans.put(b)
	for rest := frames; len(rest) > 0; {
		n := countJoined(rest)
		b.fill(first, rest[:n])
		if err := t.writeBatch(b, framesSize(rest[:n])); err != nil {
			return nil, err
		}
		first, rest = first+uint64(n), rest[n:]
	}
	t.used.Store(t.store.tails.clock.Add(1))
	return t.file.acquire(), nil
}

// writeBatch writes the batch of a loan, which has size bytes in the file.
func (t *tailWriter) writeBatch(b *loan, size int64) error {
	b.lend(t.log)
	err := t.log.WriteBatch(&b.batch)
	b.reclaim(t.log)
	if err != nil {
		return err
	}
	t.store.stats.writes.Add(1)
	t.file.written.Add(size)
	return nil
}

func (t *tailWriter) isOpen() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.log != nil
}

// close flushes and closes the tail, if it is open.
func (t *tailWriter) close() { t.detach()() }

// detach is close, but leaves the release of the descriptor, which may be slow, to the function that it returns.
func (t *tailWriter) detach() (release func()) {
	t.mu.Lock()
	err := t.flushLocked()
	t.endReservation()
	release = t.detachLocked()
	t.mu.Unlock()
	if err != nil {
		t.store.syncer.fail(err)
	}
	return release
}

func (t *tailWriter) detachLocked() (release func()) {
	if t.log == nil {
		return func() {}
	}
	release = t.file.release
	t.log, t.file = nil, nil
	t.store.tails.removeOpen(t)
	return release
}

func framesSize(frames []Frame) (n int64) {
	for _, f := range frames {
		n += int64(uvarintSize(uint64(len(f))) + len(f))
	}
	return n
}

func segmentPath(dir string, number uint64) string { return filepath.Join(dir, segmentName(number)) }
