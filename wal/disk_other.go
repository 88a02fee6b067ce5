//go:build !linux

package wal

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// ErrNoSyncAll means that syncing a whole file system can't be trusted here.
var ErrNoSyncAll = errors.New("this system can't sync a whole file system at once")

// syncFile uses os.File.Sync, which is F_FULLFSYNC on macOS.
func syncFile(f *os.File) error { return f.Sync() }

// writeBack leaves all the work to the sync.
func writeBack(*os.File, int64, int64) error { return nil }

func isOnExt4(*os.File) bool { return false }

func isCached(*os.File, int64) bool { return true }

func openForReading(path string) (*os.File, error) { return os.Open(path) }

func openDirect(path string) (*os.File, error) {
	return os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o640)
}

// writeDirect goes through the page cache.
func writeDirect(f *os.File, p []byte, off int64) error {
	if _, err := f.WriteAt(p, off); err != nil {
		return err
	}
	return f.Sync()
}

func syncFileSystem(*os.File) error { return ErrNoSyncAll }

// uncache always fails, since this system can't report what its page cache holds.
func uncache(*os.File, int64) error { return ErrCached }

func (realDisk) Space(dir string) (free, total int64, err error) {
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return 0, 0, err
	}
	return int64(st.Bavail) * int64(st.Bsize), int64(st.Blocks) * int64(st.Bsize), nil
}

// allocate reserves size bytes of disk space for f.
func allocate(f *os.File, size int64) error {
	zeros := make([]byte, 1<<20)
	for at := int64(0); at < size; at += int64(len(zeros)) {
		if _, err := f.WriteAt(zeros[:min(int64(len(zeros)), size-at)], at); err != nil {
			return err
		}
	}
	return nil
}

func (realDisk) Reserve(*os.File, int64, int64) error { return errors.ErrUnsupported }

func endOfData(_ *os.File, _, size int64) int64 { return size }

func exchangeDirs(_, _ string) error { return errors.ErrUnsupported }

func prefetch(*os.File, int64, int64) {}

func setReadAhead(*os.File, bool) {}

func evictPages(*os.File, int64) {}
