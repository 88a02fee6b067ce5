package wal

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"time"
)

// When a sync fails, Linux reports that once, marks the lost pages clean and keeps them in the page cache. The next
// process reads them as if they were stored, and its own syncs don't write them. So after an unclean stop, data that
// the last process may not have synced is read from the device.

// uncacheFile makes the next reads of f, from byte from on, come from the device. If the page cache can't be dropped, or
// the file could not be read without it, it replaces the file with a copy: the copy's pages are new to the kernel, so all of them are
// written.
func (s *Store) uncacheFile(f *os.File, from int64) (*os.File, error) {
	if s.clean {
		return f, nil
	}
	err := s.disk.Uncache(f, from)
	if !errors.Is(err, ErrCached) {
		return f, err
	}
	s.log.Warn().Err(err).Str("file", f.Name()).
		Msg("can't drop this file from the page cache, so it is copied: otherwise, data that a failed sync has lost would seem to " +
			"be stored")
	path := f.Name()
	if f, err = s.reopenAsCopy(f); err != nil {
		return f, fmt.Errorf("copying %s, which may have lost data in a failed sync: %w", path, err)
	}
	return f, nil
}

// reopenAsCopy replaces f with a copy, and returns that.
func (s *Store) reopenAsCopy(f *os.File) (*os.File, error) {
	if err := replaceWithCopy(s.disk, f); err != nil {
		return f, err
	}
	f.Close()
	return os.OpenFile(f.Name(), os.O_RDWR, 0)
}

// replaceWithCopy replaces f with a copy, durably.
func replaceWithCopy(d Disk, f *os.File) error {
	path := f.Name()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	tmp, err := os.OpenFile(path+tempSuffix, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o640)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.NewOffsetWriter(diskFile{d, tmp}, 0), io.NewSectionReader(diskFile{d, f}, 0, 1<<62))
	if err == nil {
		err = d.Sync(tmp)
	}
	if cerr := tmp.Close(); err == nil {
		err = cerr
	}
	if err == nil { // it is the creation time of the segment
		err = os.Chtimes(path+tempSuffix, time.Time{}, info.ModTime())
	}
	if err == nil {
		err = d.Rename(path+tempSuffix, path)
	}
	if err != nil {
		os.Remove(path + tempSuffix)
		return err
	}
	return syncDir(d, filepath.Dir(path))
}

// diskFile reads and writes a file through the store's Disk.
type diskFile struct {
	disk Disk
	file *os.File
}

func (f diskFile) ReadAt(p []byte, off int64) (int, error)  { return f.disk.ReadAt(f.file, p, off) }
func (f diskFile) WriteAt(p []byte, off int64) (int, error) { return f.disk.WriteAt(f.file, p, off) }

// uncacheSegment makes the next reads of a segment, whose data ends at byte end, come from the device from byte from on. If
// the device doesn't have what the last process wrote, a log that has acknowledged entries without syncs (write.caching)
// has lost data: for it, a failed sync is like a power failure.
func (r *recovery) uncacheSegment(f *os.File, from, end int64) (*os.File, error) {
	f, lost, err := r.store.uncacheAndCompare(f, from, end)
	if err != nil || !lost {
		return f, err
	}
	r.store.log.Warn().Str("log", r.name).Str("file", f.Name()).Int64("from", from).
		Msg("the last data written to this file is not on the device: it was not synced, or the sync failed")
	if r.owner.Cached {
		r.owner.Forgot, r.ownerChanged = true, true
	}
	return f, nil
}

// uncacheAndCompare is uncacheFile, and reports whether the device lacks what the page cache had up to the byte end.
func (s *Store) uncacheAndCompare(f *os.File, from, end int64) (_ *os.File, lost bool, err error) {
	written := s.checksumOf(f, from, end)
	f, err = s.uncacheFile(f, from)
	return f, err == nil && s.checksumOf(f, from, end) != written, err
}

// checksumOf returns the checksum of the readable part of the file between two bytes.
func (s *Store) checksumOf(f *os.File, from, end int64) uint32 {
	sum := crc32.New(castagnoli)
	_, _ = io.Copy(sum, io.NewSectionReader(diskFile{s.disk, f}, from, end-from))
	return sum.Sum32()
}
