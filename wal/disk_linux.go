package wal

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// ErrNoSyncAll means that syncing a whole file system can't be trusted here.
var ErrNoSyncAll = errors.New("syncing a whole file system does not report errors here")

// syncFile makes a file's data and length durable, but not its timestamps.
func syncFile(f *os.File) error {
	conn, err := f.SyscallConn()
	if err != nil {
		return err
	}
	var serr error
	err = conn.Control(func(fd uintptr) {
		for {
			if serr = unix.Fdatasync(int(fd)); serr != unix.EINTR {
				return
			}
		}
	})
	if err != nil {
		return err
	}
	if serr != nil {
		return &os.PathError{Op: "fdatasync", Path: f.Name(), Err: serr}
	}
	return nil
}

// writeBack uses sync_file_range. Where a sandbox or a file system lacks that, the sync does all the work.
func writeBack(f *os.File, off, n int64) error {
	err := unix.SyncFileRange(int(f.Fd()), off, n, unix.SYNC_FILE_RANGE_WRITE_AND_WAIT)
	if err == nil || err == unix.ENOSYS || err == unix.EPERM {
		return nil
	}
	return &os.PathError{Op: "sync_file_range", Path: f.Name(), Err: err}
}

// isCached reports whether a byte of f can be read without the disk. It is false if the file system can't tell.
// A read with RWF_NOWAIT would not do: it begins to load the page, and succeeds if the disk is faster than its thread.
func isCached(f *os.File, at int64) bool {
	cached, err := hasCached(f, at-at%int64(os.Getpagesize()), at+1)
	return cached && err == nil
}

// openForReading opens a file whose reads don't update its access time. For a file that is being written, each read would.
func openForReading(path string) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|unix.O_NOATIME, 0)
	if errors.Is(err, unix.EPERM) { // it has another owner
		return os.Open(path)
	}
	return f, err
}

// openDirect opens or creates a file for writeDirect. Where the file system has no direct I/O, writes go through the page cache.
func openDirect(path string) (*os.File, error) {
	const flags = os.O_CREATE | os.O_RDWR | unix.O_DSYNC
	f, err := os.OpenFile(path, flags|unix.O_DIRECT, 0o640)
	if errors.Is(err, unix.EINVAL) {
		return os.OpenFile(path, flags, 0o640)
	}
	return f, err
}

// writeDirect writes durably to a file that openDirect has returned.
func writeDirect(f *os.File, p []byte, off int64) error {
	_, err := f.WriteAt(p, off)
	if errors.Is(err, unix.EINVAL) { // the device's blocks are larger, or the file system only accepts the flag
		if _, err = unix.FcntlInt(f.Fd(), unix.F_SETFL, 0); err == nil {
			_, err = f.WriteAt(p, off)
		}
	}
	return err
}

// syncfsReports is set if syncfs returns write-back errors, which it does since Linux 5.8.
var syncfsReports = kernelAtLeast(5, 8)

// syncFileSystem calls syncfs if its result can be trusted. On overlayfs and FUSE it reports success even if the
// underlying storage failed; on other file systems this is unknown.
func syncFileSystem(dir *os.File) error {
	if !syncfsReports || !syncfsReportsOn(dir) {
		return ErrNoSyncAll
	}
	if err := unix.Syncfs(int(dir.Fd())); err != nil {
		return &os.PathError{Op: "syncfs", Path: dir.Name(), Err: err}
	}
	return nil
}

// syncfsReportsOn reports whether syncfs returns the write-back errors of dir's file system.
func syncfsReportsOn(dir *os.File) bool {
	switch fileSystemType(dir) {
	case unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC:
		return true
	}
	return false
}

func isOnExt4(f *os.File) bool { return fileSystemType(f) == unix.EXT4_SUPER_MAGIC }

// fileSystemType returns the magic number of f's file system, or 0 if it is not available.
func fileSystemType(f *os.File) int64 {
	var st unix.Statfs_t
	if unix.Fstatfs(int(f.Fd()), &st) != nil {
		return 0
	}
	return int64(st.Type)
}

func kernelAtLeast(major, minor int) bool {
	var u unix.Utsname
	if unix.Uname(&u) != nil {
		return false
	}
	var v [2]int
	i := 0
	for _, c := range u.Release {
		if c >= '0' && c <= '9' {
			v[i] = v[i]*10 + int(c-'0')
		} else if i++; i == len(v) {
			break
		}
	}
	return v[0] > major || v[0] == major && v[1] >= minor
}

func (realDisk) Space(dir string) (free, total int64, err error) {
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return 0, 0, err
	}
	free, total = spaceOf(&st)
	return free, total, nil
}

// spaceOf uses f_frsize, which is the unit of f_bavail and f_blocks. f_bsize is only the preferred transfer size, and
// is larger on some network and FUSE file systems.
func spaceOf(st *unix.Statfs_t) (free, total int64) {
	unit := int64(st.Frsize)
	if unit == 0 { // some file systems leave it empty
		unit = int64(st.Bsize)
	}
	return int64(st.Bavail) * unit, int64(st.Blocks) * unit
}

// allocate reserves size bytes of disk space for f.
func allocate(f *os.File, size int64) error {
	return unix.Fallocate(int(f.Fd()), 0, 0, size)
}

// Reserve trusts only file systems that write in place: others need new space for every write.
func (realDisk) Reserve(f *os.File, off, n int64) error {
	switch fileSystemType(f) {
	case unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.TMPFS_MAGIC:
		return unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_KEEP_SIZE, off, n)
	}
	return errors.ErrUnsupported
}

// endOfData returns the end of the last data of f, which has size bytes, from byte from on. What follows is allocated space
// or a hole.
func endOfData(f *os.File, from, size int64) int64 {
	for from < size {
		data, err := unix.Seek(int(f.Fd()), from, unix.SEEK_DATA)
		if errors.Is(err, unix.ENXIO) {
			return from
		}
		hole, herr := unix.Seek(int(f.Fd()), data, unix.SEEK_HOLE)
		if err != nil || herr != nil {
			return size
		}
		from = hole
	}
	return size
}

// exchangeDirs makes two directories change places, atomically. The error is errors.ErrUnsupported if the file system or the kernel can't.
func exchangeDirs(a, b string) error {
	err := unix.Renameat2(unix.AT_FDCWD, a, unix.AT_FDCWD, b, unix.RENAME_EXCHANGE)
	if errors.Is(err, unix.EINVAL) {
		return errors.ErrUnsupported
	}
	return err
}

// prefetch has the kernel read a part of a file into the page cache, without waiting for that. It is only advice.
func prefetch(f *os.File, from, n int64) {
	_ = unix.Fadvise(int(f.Fd()), from, n, unix.FADV_WILLNEED)
}

// setReadAhead switches the kernel's read-ahead on or off for a descriptor. It is only advice.
func setReadAhead(f *os.File, on bool) {
	advice := unix.FADV_RANDOM
	if on {
		advice = unix.FADV_NORMAL
	}
	_ = unix.Fadvise(int(f.Fd()), 0, 0, advice)
}

// evictPages has the kernel drop a file from the page cache, up to the byte end, or all of it for 0. It is only advice.
func evictPages(f *os.File, end int64) {
	_ = unix.Fadvise(int(f.Fd()), 0, end, unix.FADV_DONTNEED)
}
