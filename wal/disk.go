package wal

import (
	"os"
)

// Disk holds the file operations of the store. Tests and the simulator use it to inject faults. tidwall/wal opens and
// writes the tail's file by itself.
type Disk interface {
	// Sync makes one file or directory durable.
	Sync(f *os.File) error
	// SyncAll makes everything in the file system of dir durable. It returns ErrNoSyncAll if the result can't be
	// trusted.
	SyncAll(dir *os.File) error
	// WriteBack writes n bytes from off on from the page cache to the device, and waits for that. It makes nothing durable. An error that
	// it returns is not returned by the next Sync.
	WriteBack(f *os.File, off, n int64) error
	// WriteAt is used to write the journal, sidecars, heads and states, and to replay the commit log.
	WriteAt(f *os.File, p []byte, off int64) (int, error)
	// WriteDirect writes whole, aligned blocks of the commit log past the page cache, and makes them and the file's length durable.
	// After an error or a power failure, each sector may be old or new.
	WriteDirect(f *os.File, p []byte, off int64) error
	// Probe writes the first block of f as WriteDirect does. Only its duration matters.
	Probe(f *os.File) error
	// ReadAt is used to read segments.
	ReadAt(f *os.File, p []byte, off int64) (int, error)
	// Uncache drops f from the page cache, from byte from on, so that the next reads come from the device. It returns
	// ErrCached if that isn't possible.
	Uncache(f *os.File, from int64) error
	// Reserve allocates n bytes from off on without changing the file's length. It fails unless writes there can't run out of space.
	Reserve(f *os.File, off, n int64) error
	Truncate(f *os.File, size int64) error
	Rename(from, to string) error
	// Space returns the available bytes and the size of the file system of dir.
	Space(dir string) (free, total int64, err error)
}

// RealDisk returns the machine's own disk, for implementations of Disk that wrap it.
func RealDisk() Disk { return realDisk{} }

type realDisk struct{}

func (realDisk) Sync(f *os.File) error                                { return syncFile(f) }
func (realDisk) SyncAll(dir *os.File) error                           { return syncFileSystem(dir) }
func (realDisk) WriteBack(f *os.File, off, n int64) error             { return writeBack(f, off, n) }
func (realDisk) WriteAt(f *os.File, p []byte, off int64) (int, error) { return f.WriteAt(p, off) }
func (realDisk) WriteDirect(f *os.File, p []byte, off int64) error    { return writeDirect(f, p, off) }
func (realDisk) ReadAt(f *os.File, p []byte, off int64) (int, error)  { return f.ReadAt(p, off) }
func (realDisk) Uncache(f *os.File, from int64) error                 { return uncache(f, from) }
func (realDisk) Truncate(f *os.File, size int64) error                { return f.Truncate(size) }
func (realDisk) Rename(from, to string) error                         { return os.Rename(from, to) }

func (realDisk) Probe(f *os.File) error { return writeDirect(f, zeroBlocks()[:commitBlock], 0) }

// strictDisk stops the node when a sync fails. The kernel reports a failure only once: the next sync of the same
// directory may succeed although the name of a file with acknowledged records was lost.
type strictDisk struct {
	Disk
	store *Store
}

func (d strictDisk) Sync(f *os.File) error {
	err := d.Disk.Sync(f)
	if d.store.syncer == nil { // the store is being opened, which fails with this error
		return err
	}
	return d.store.stopOnSyncError(err)
}

// syncDir makes the names in a directory durable.
func syncDir(d Disk, path string) error {
	f, err := openWithRetry(path, os.O_RDONLY)
	if err != nil {
		return err
	}
	defer f.Close()
	return d.Sync(f)
}

// replaceFile replaces the file at path with data, atomically and durably: after a crash there is either the old file
// or the new one.
func replaceFile(d Disk, path string, data []byte, dir string) error {
	tmp := path + tempSuffix
	f, err := os.OpenFile(tmp, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o640)
	if err != nil {
		return err
	}
	_, err = d.WriteAt(f, data, 0)
	if err == nil {
		err = d.Sync(f)
	}
	if cerr := f.Close(); err == nil {
		err = cerr
	}
	if err == nil {
		err = d.Rename(tmp, path)
	}
	if err != nil {
		os.Remove(tmp)
		return err
	}
	return syncDir(d, dir)
}
