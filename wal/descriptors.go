package wal

import (
	"container/list"
	"errors"
	"os"
	"sync"
	"syscall"
	"time"
)

// descriptors keeps the segments open that readers have used recently, up to a limit for the whole node. A segment that
// is dropped while in use is closed when the last reader releases it. An unlinked file stays readable until then.
type descriptors struct {
	store *Store
	limit int

	mu    sync.Mutex
	order *list.List // of *openSegment, most recently used first
	bySeg map[*segment]*list.Element
}

type openSegment struct {
	seg *segment
	*handle
}

// readLimit is the maximum number of descriptors that are kept open for readers. Consumers at the end of their logs read as many files
// as producers write, and with fewer descriptors each read would open its file.
func readLimit() int { return max(min(512, descriptorLimit()/4), min(16<<10, descriptorLimit()/16)) }

func newDescriptors(s *Store) *descriptors {
	return &descriptors{
		store: s, limit: readLimit() / s.opts.Stores,
		order: list.New(), bySeg: map[*segment]*list.Element{},
	}
}

// descriptorLimit returns the number of files that this process may open.
func descriptorLimit() int {
	var l syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &l) != nil {
		return 1024
	}
	return int(min(l.Cur, 1<<20))
}

// SpareDescriptors returns the number of files that the process may open in addition to those of the logs, for example
// for connections.
func SpareDescriptors() int {
	return max(64, descriptorLimit()-readLimit()-tailDescriptors())
}

// tailDescriptors is the number of descriptors for tails that are open for writing, or wait for their sync.
func tailDescriptors() int { return max(32, min(32<<10, descriptorLimit()/4)) }

// tailLimit is the maximum number of tails that are open for writing.
func tailLimit() int { return tailDescriptors() * 3 / 4 }

// acquire returns a handle of a segment, opening the file if necessary. The caller must release it.
func (d *descriptors) acquire(seg *segment) (*handle, error) {
	d.mu.Lock()
	if e := d.bySeg[seg]; e != nil {
		d.order.MoveToFront(e)
		h := e.Value.(*openSegment).handle.acquire()
		d.mu.Unlock()
		return h, nil
	}
	d.mu.Unlock()
	f, err := openForReading(seg.path())
	if err != nil && (seg.valid.Load() == 0 || seg.replaced.Load() || isRemoved(seg.dir)) {
		return nil, ErrCutOff
	}
	if err != nil {
		return nil, err
	}
	h := newHandle(f)
	if seg.valid.Load() == 0 { // another file may have this name by now
		h.release()
		return nil, ErrCutOff
	}
	if !seg.replaced.Load() {
		d.keep(seg, h.acquire())
	}
	return h, nil
}

// isRemoved reports whether a log was removed.
func isRemoved(dir string) bool {
	_, err := os.Stat(dir)
	return errors.Is(err, os.ErrNotExist)
}

// keep takes ownership of one reference to h.
func (d *descriptors) keep(seg *segment, h *handle) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.bySeg[seg] != nil || seg.closed.Load() || seg.valid.Load() == 0 || seg.replaced.Load() { // nothing would forget the last three
		h.release()
		return
	}
	d.bySeg[seg] = d.order.PushFront(&openSegment{seg, h})
	for d.order.Len() > d.limit {
		d.drop(d.order.Back())
	}
}

func (d *descriptors) forget(seg *segment) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.drop(d.bySeg[seg])
}

// drop must be called with d.mu held.
func (d *descriptors) drop(e *list.Element) {
	if e == nil {
		return
	}
	open := d.order.Remove(e).(*openSegment)
	delete(d.bySeg, open.seg)
	open.release()
}

func (d *descriptors) closeAll() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for d.order.Len() > 0 {
		d.drop(d.order.Back())
	}
}

func (d *descriptors) count() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.order.Len()
}

// outOfDescriptors reports whether a file could not be opened because the process or the machine has too many open
// files.
func outOfDescriptors(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}

// openWithRetry opens a file that has to be synced or written. Many connections may have used up all descriptors. That
// doesn't affect durability, so it waits up to descriptorWait for a free one.
func openWithRetry(path string, flag int) (*os.File, error) {
	for began := time.Now(); ; time.Sleep(time.Millisecond) {
		f, err := os.OpenFile(path, flag, 0)
		if !outOfDescriptors(err) || time.Since(began) > descriptorWait {
			return f, err
		}
	}
}

// descriptorWait is how long openWithRetry waits. After that the node stops, and other nodes take over its leaderships.
const descriptorWait = 10 * time.Second

// sameFileSystem reports whether path is in the same file system as root.
func sameFileSystem(root *os.File, path string) bool {
	a, aerr := root.Stat()
	b, berr := os.Stat(path)
	if errors.Join(aerr, berr) != nil {
		return false
	}
	sa, aok := a.Sys().(*syscall.Stat_t)
	sb, bok := b.Sys().(*syscall.Stat_t)
	return aok && bok && sa.Dev == sb.Dev
}
