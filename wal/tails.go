package wal

import (
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// tailWriters holds the open tails of a node. It limits their descriptors. The handle of a closed tail stays open until the syncer has
// finished with it, and thousands of logs may be written between two syncs. So there are descriptors for a third more handles than open
// tails, and writes go on while the syncer frees those.
type tailWriters struct {
	clock   atomic.Int64
	limit   int
	handles atomic.Int64 // open handles
	// promotedAt is when everything was last synced to free handles, or nil.
	promotedAt atomic.Pointer[time.Time]
	// bufferBudget is the memory that is left for write buffers.
	bufferBudget atomic.Int64

	mu   sync.Mutex
	open map[*tailWriter]struct{}
}

// handle returns a counted handle for a tail.
func (ts *tailWriters) handle(f *os.File, size int64) *handle {
	h := newHandle(f)
	h.written.Store(size)
	h.writtenBack = size
	h.counted = &ts.handles
	ts.handles.Add(1)
	return h
}

// spare returns how many handles there may be beyond the limit of open tails.
func (ts *tailWriters) spare() int64 { return int64(ts.limit / 3) }

// LacksDescriptor reports whether the next append may have to wait until other logs are synced.
func (l *Log) LacksDescriptor() bool {
	return l.store.tails.isShort() && l.store.opts.Driver == nil && !l.writer.isOpen()
}

// isShort reports whether most of the spare handles are in use.
func (ts *tailWriters) isShort() bool { return ts.handles.Load() > int64(ts.limit)+ts.spare()*3/4 }

// AwaitDescriptor does the waiting of the next append in advance. It does no I/O, and returns after at most a second.
func (l *Log) AwaitDescriptor() {
	for ts, began := l.store.tails, time.Now(); ts.isShort() && time.Since(began) < handleWait; {
		ts.freeHandles(l.store)
		time.Sleep(promoteInterval)
	}
}

// limitOpen closes tails until another one can be opened, and waits while the syncer has too many handles. There may be
// several to close, as tails are opened concurrently.
func (ts *tailWriters) limitOpen(s *Store) {
	for began, spare := time.Now(), ts.spare(); ; {
		if victim := ts.takeVictim(); victim != nil {
			victim.close()
			continue
		}
		beyond := ts.handles.Load() - int64(ts.limit)
		if s.opts.Driver != nil || beyond < spare/4 {
			return // a driver can't sync before this returns
		}
		ts.freeHandles(s)
		if beyond < spare || time.Since(began) >= handleWait {
			return
		}
		time.Sleep(time.Millisecond)
	}
}

// freeHandles has all files synced. They would wait for a checkpoint, or with write.caching for up to a second.
func (ts *tailWriters) freeHandles(s *Store) {
	last := ts.promotedAt.Load()
	if (last == nil || time.Since(*last) >= promoteInterval) && ts.promotedAt.CompareAndSwap(last, new(time.Now())) {
		s.syncer.syncEverything()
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

// promoteInterval is how often everything is synced while handles are short. Once is not enough: the owner of a handle may be
// between its write and its request.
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
	if len(ts.open) < ts.limit {
		return nil
	}
	var oldest *tailWriter
	n := 0
	for t := range ts.open {
		if oldest == nil || t.used.Load() < oldest.used.Load() {
			oldest = t
		}
		n++
		if n == victimSample {
			break
		}
	}
	return oldest
}
