package wal

import (
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// uncache drops the cached pages of f from byte from on, and checks that they are gone. The kernel treats the call as
// advice, and keeps pages that are dirty, mapped by another process, or part of a larger folio.
func uncache(f *os.File, from int64) error {
	if t := fileSystemType(f); t == unix.TMPFS_MAGIC || t == unix.RAMFS_MAGIC {
		return nil // the page cache is the storage
	}
	info, err := f.Stat()
	if err != nil || info.Size() <= from {
		return err
	}
	page := int64(os.Getpagesize())
	from -= from % page
	// After a failed write, some kernels answer reads of these blocks with an error until the file system is mounted again. That would
	// be damage, although nothing that was synced is lost.
	if errors.Is(readFromDevice(f.Name(), from, endOfData(f, from, info.Size())), unix.EIO) {
		_, err := io.Copy(io.Discard, io.NewSectionReader(f, 0, info.Size()))
		if err == nil {
			return fmt.Errorf("the device can't deliver what the page cache has of %s: %w", f.Name(), ErrCached)
		}
		punchUnstored(f, from)
	}
	for _, drop := range []int64{from, from, 0} {
		if err := unix.Fadvise(int(f.Fd()), drop, 0, unix.FADV_DONTNEED); err != nil {
			return fmt.Errorf("dropping the cached pages of %s: %w: %w", f.Name(), ErrCached, err)
		}
		cached, err := hasCached(f, from, info.Size())
		if err != nil {
			return fmt.Errorf("looking for cached pages of %s: %w: %w", f.Name(), ErrCached, err)
		}
		if !cached {
			return nil
		}
		// The error is ignored, since the next read returns what the device has.
		_ = syncFile(f)
	}
	return fmt.Errorf("dropping the cached pages of %s: %w", f.Name(), ErrCached)
}

// The kernel's FS_IOC_FIEMAP, FIEMAP_FLAG_SYNC and FIEMAP_EXTENT_DELALLOC, which x/sys lacks.
const ioctlFiemap, fiemapSync, extentDelayed = 0xC020660B, 1, 4

// fiemap is the kernel's struct fiemap, with room for one extent.
type fiemap struct {
	start, length           uint64
	flags, mapped, count, _ uint32
	extent                  struct {
		logical, physical, length uint64
		_                         [2]uint64
		flags                     uint32
		_                         [3]uint32
	}
}

// punchUnstored makes holes of the extents of f, from byte from on, that have no place on the device even after a write-back. They then
// read as zeros, as they would after the next mount. An unreadable block that has a place may have been synced, so it stays, and shows as
// damage. So does whatever an error leaves behind.
func punchUnstored(f *os.File, from int64) {
	for at := uint64(from); ; {
		m := fiemap{start: at, length: math.MaxInt64, flags: fiemapSync, count: 1}
		_, _, errno := unix.Syscall(unix.SYS_IOCTL, f.Fd(), ioctlFiemap, uintptr(unsafe.Pointer(&m)))
		end := m.extent.logical + m.extent.length
		if errno != 0 || m.mapped == 0 || end <= at {
			return
		}
		if m.extent.flags&extentDelayed != 0 {
			_ = unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, int64(m.extent.logical),
				int64(m.extent.length))
		}
		at = end
	}
}

// readFromDevice reads a part of a file past the page cache, and returns the error. from must be at a page boundary.
func readFromDevice(path string, from, to int64) error {
	f, err := os.OpenFile(path, os.O_RDONLY|unix.O_DIRECT, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	aligned, err := unix.Mmap(-1, 0, bulkRead, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS)
	if err != nil {
		return err
	}
	for ; from < to && err == nil; from += bulkRead {
		_, err = f.ReadAt(aligned, from)
	}
	return errors.Join(err, unix.Munmap(aligned))
}

// hasCached reports whether the page cache holds any page of f from from, which must be at a page boundary, up to to.
func hasCached(f *os.File, from, to int64) (cached bool, err error) {
	mapped, err := unix.Mmap(int(f.Fd()), from, int(to-from), unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, unix.Munmap(mapped)) }()
	resident := make([]byte, (len(mapped)+os.Getpagesize()-1)/os.Getpagesize())
	_, _, errno := unix.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(&mapped[0])), uintptr(len(mapped)),
		uintptr(unsafe.Pointer(&resident[0])))
	if errno != 0 {
		return false, errno
	}
	for _, r := range resident {
		if r&1 != 0 {
			return true, nil
		}
	}
	return false, nil
}
