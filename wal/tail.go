package wal

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	twal "github.com/tidwall/wal"
)

// tailWriter appends entries to the last segment file of a log. It is opened for the first write. It can be closed
// between any two writes, and is opened again for the next one.
type tailWriter struct {
	store *Store
	dir   string
	used  atomic.Int64 // time of the last write, counted in writes of the whole store

	mu   sync.Mutex   // needed because the store may close the tail to save descriptors and memory
	log  *twal.Log    // nil if closed
	file *handle      // of the same file, for the syncer
	held atomic.Int64 // bytes that tidwall/wal holds in memory if lending is off
	// opened is the segment that was opened last. Only the log's owner uses it.
	opened *segment
	writeBehind
}

// handle is a reference-counted descriptor, which is closed with the last release. A tail's handle is opened before the
// first write and kept until the data is synced, so that no write-back error is missed.
type handle struct {
	*os.File
	refs    atomic.Int32
	counted *atomic.Int64 // number of open tail handles; nil for other files
	// noReadAhead is set while the kernel reads only what is requested (read_ahead.go).
	noReadAhead atomic.Bool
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
	return size > 0 && seg != t.opened || !canResume()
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
	f, err := os.OpenFile(seg.path(), os.O_RDWR, 0)
	if err != nil {
		return err
	}
	var log *twal.Log
	if !t.readsToOpen(seg, size) {
		log = resumeLog(seg, size, next)
	}
	if log == nil {
		if log, err = twal.Open(t.dir, new(tidwallOptions)); err != nil {
			f.Close()
			return err
		}
	}
	t.log, t.file, t.opened = log, t.store.tails.handle(f), seg
	if lending {
		s := lastSegment(log)
		s.ebuf, s.epos = nil, nil
	} else {
		t.held.Store(size)
	}
	t.store.tails.addOpen(t)
	return nil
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
	b := t.store.loans.get()
	defer t.store.loans.put(b)
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := t.flushLocked(); err != nil {
		return nil, err
	}
	first += seg.number - seg.first
	if err := t.open(seg, size, first); err != nil {
		return nil, err
	}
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
	if !lending {
		t.held.Add(size)
	}
	return nil
}

func (t *tailWriter) isOpen() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.log != nil
}

// detach flushes and closes the tail, and returns a function that closes its files. It returns nil if the tail wasn't open.
func (t *tailWriter) detach() func() error {
	t.mu.Lock()
	err := t.flushLocked()
	t.endReservation()
	closing := t.detachLocked()
	t.mu.Unlock()
	if err != nil {
		t.store.syncer.fail(err)
	}
	return closing
}

func (t *tailWriter) detachLocked() func() error {
	if t.log == nil {
		return nil
	}
	log, file := t.log, t.file
	t.log, t.file = nil, nil
	t.held.Store(0)
	t.store.tails.removeOpen(t)
	return func() error {
		defer file.release()
		return closeLog(log)
	}
}

// tailWriters holds the open tails of a node. It limits their descriptors and, if lending is off, their memory. An open
// tail has two descriptors. The handle of a closed tail stays open until the syncer has finished with it, and counts as
// well: thousands of logs may be written between two syncs, for example when a node starts.
type tailWriters struct {
	clock   atomic.Int64
	limit   int
	bytes   int64
	handles atomic.Int64 // open handles
	// bufferBudget is the memory that is left for write buffers.
	bufferBudget atomic.Int64

	mu   sync.Mutex
	open map[*tailWriter]struct{}
}

// handle returns a counted handle for a tail.
func (ts *tailWriters) handle(f *os.File) *handle {
	h := newHandle(f)
	h.counted = &ts.handles
	ts.handles.Add(1)
	return h
}

// limitOpen closes tails until another one can be opened, and waits while the syncer has too many handles. There may be
// several to close, as tails are opened concurrently.
func (ts *tailWriters) limitOpen(s *Store) {
	for began, promotedAt := time.Now(), (time.Time{}); ; {
		if victim := ts.takeVictim(); victim != nil {
			s.closeTail(victim.detach())
			promotedAt = time.Time{} // it may have been written since
			continue
		}
		if s.opts.Driver != nil || ts.handles.Load() < int64(ts.limit) || time.Since(began) >= handleWait {
			return // a driver can't sync before this returns
		}
		if time.Since(promotedAt) >= promoteInterval {
			s.syncer.syncEverything() // these would wait for a checkpoint, or with write.caching for up to a second
			promotedAt = time.Now()
		}
		time.Sleep(time.Millisecond)
	}
}

// takeVictim removes a tail that has to be closed from the open ones, so that it isn't chosen twice.
func (ts *tailWriters) takeVictim() *tailWriter {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	victim := ts.victim()
	delete(ts.open, victim)
	return victim
}

// handleWait is how long a tail waits for the syncer. It takes longer only if the disk hangs, or if no sync has been
// requested for the handles yet.
const handleWait = time.Second

// promoteInterval is how often a tail that waits has everything synced. Once is not enough: the owner of a handle may be between its
// write and its request.
const promoteInterval = 10 * time.Millisecond

func (ts *tailWriters) addOpen(t *tailWriter) {
	ts.mu.Lock()
	ts.open[t] = struct{}{}
	ts.mu.Unlock()
}

func (ts *tailWriters) removeOpen(t *tailWriter) {
	ts.mu.Lock()
	delete(ts.open, t)
	ts.mu.Unlock()
}

// victimSample is the number of tails among which a victim is chosen. Map iteration returns them in random order, and
// the least recently used of a few is as good a choice as that of thousands.
const victimSample = 32

// victim returns a tail to close so that another one can be opened, or nil if there is room. The caller must hold
// ts.mu.
func (ts *tailWriters) victim() *tailWriter {
	if len(ts.open) < ts.limit && (lending || ts.heldBytes() <= ts.bytes) {
		return nil
	}
	var oldest *tailWriter
	n := 0
	for t := range ts.open {
		if oldest == nil || t.used.Load() < oldest.used.Load() {
			oldest = t
		}
		if n++; n == victimSample {
			break
		}
	}
	return oldest
}

func (ts *tailWriters) heldBytes() (sum int64) {
	for t := range ts.open {
		sum += t.held.Load()
	}
	return sum
}

// closeTail calls the function that detach returned. It fails only if the kernel reports a write-back error, which is
// permanent.
func (s *Store) closeTail(closing func() error) {
	if closing == nil {
		return
	}
	if err := closing(); err != nil {
		s.syncer.fail(fmt.Errorf("closing a segment: %w", err))
	}
}

// loans limits the buffers that are lent to tails: there are as many as can be written concurrently, and buffers larger
// than their share of the budget aren't kept.
type loans struct {
	slots chan struct{}
	share int64

	mu   sync.Mutex
	idle []*loan // the most recently used last, so that only as many stay in use as are needed concurrently
}

func newLoans(slots int, budget int64) *loans {
	return &loans{slots: make(chan struct{}, slots), share: budget / int64(slots)}
}

func (p *loans) get() *loan {
	p.slots <- struct{}{}
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := len(p.idle); n > 0 {
		b := p.idle[n-1]
		p.idle = p.idle[:n-1]
		return b
	}
	return &loan{}
}

func (p *loans) put(b *loan) {
	if lending && b.size() <= p.share {
		p.mu.Lock()
		p.idle = append(p.idle, b)
		p.mu.Unlock()
	}
	<-p.slots
}

func framesSize(frames []Frame) (n int64) {
	for _, f := range frames {
		n += int64(uvarintSize(uint64(len(f))) + len(f))
	}
	return n
}

func segmentPath(dir string, number uint64) string { return filepath.Join(dir, segmentName(number)) }
