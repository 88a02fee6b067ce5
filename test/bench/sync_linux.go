package main

import (
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// syncData makes a file's bytes durable.
func syncData(f *os.File) error { return syscall.Fdatasync(int(f.Fd())) }

// allocate gives a file disk space in advance, so that its syncs don't have to store a new length.
func allocate(f *os.File, size int64) error { return unix.Fallocate(int(f.Fd()), 0, 0, size) }

// syncAll writes what all files have in the page cache.
func syncAll() { syscall.Sync() }

// dropCached removes a file from the page cache. The kernel keeps what is not on the disk yet.
func dropCached(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	return unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)
}
