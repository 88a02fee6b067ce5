package wal

import "os"

// bulkRead is the size from which on a read is bulk I/O. Smaller ones would need too many requests without the kernel's read-ahead.
const bulkRead = 128 << 10

// pacedDisk passes large reads through the pacer, unless they come from the page cache. So it covers consumers of old data, and all that
// read logs in the background: compaction, the scrubber, uploads, transfers and moves.
type pacedDisk struct {
	Disk
	pacer *pacer
	lane  *pacerLane
}

func (d pacedDisk) ReadAt(f *os.File, p []byte, from int64) (int, error) {
	if len(p) < bulkRead || !d.pacer.isActive() {
		return d.Disk.ReadAt(f, p, from)
	}
	setReadAhead(f, false)
	to := from + int64(len(p))
	if isCached(f, to-1) {
		return d.Disk.ReadAt(f, p, from)
	}
	job := bulkJob{pacer: d.pacer, lane: d.lane}
	job.start(from, to, func(off, n int64) (int64, error) {
		read, err := d.Disk.ReadAt(f, p[off-from:][:n], off)
		return int64(read), err
	})
	if err := job.wait(); err != nil {
		return int(job.failedAt - from), err
	}
	return len(p), nil
}

// allowReadAhead switches the kernel's read-ahead for a descriptor that readers share. It keeps megabytes at the disk for each reader,
// past the pacer's window, and once a small read has begun it, it goes on to the end of the file.
func (h *handle) allowReadAhead(allow bool) {
	if h.noReadAhead.Load() == allow && h.noReadAhead.Swap(!allow) == allow {
		setReadAhead(h.File, allow)
	}
}

// wouldPassPacer reports whether sending the current entry, which has size bytes, would read the disk while the pacer is active.
func (c *cursor) wouldPassPacer(size int64) bool {
	isNew := c.sp == &c.r.tail && c.sp.end-c.pos <= keptCached
	return c.isPaced && !isNew && !isCached(c.h.File, c.pos+size-1)
}

// syncLarge syncs a file that was written in bulk: by compaction, a transfer or a move.
func (s *Store) syncLarge(f *os.File) error {
	if info, err := f.Stat(); err == nil && s.pacer.isActive() {
		job := bulkJob{pacer: s.pacer, lane: &s.pacer.writes}
		s.startWriteBack(&job, f, 0, info.Size())
		if err := job.wait(); err != nil {
			return err
		}
	}
	return s.disk.Sync(f)
}

// startWriteBack adds the write-back of a part of a file to a job. The kernel reports a write error only once, so the sync that follows
// would succeed. A failed write-back is therefore a failed sync.
func (s *Store) startWriteBack(job *bulkJob, f *os.File, from, to int64) {
	job.start(from, to, func(off, n int64) (int64, error) { return 0, s.stopOnSyncError(s.disk.WriteBack(f, off, n)) })
}
