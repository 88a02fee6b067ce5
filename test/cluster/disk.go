package cluster

import (
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/troupe/troupe/wal"
)

// disk is a real disk that can be made slow, broken or full.
type disk struct {
	wal.Disk
	slow   atomic.Int64           // delay of every sync, in nanoseconds
	broken atomic.Pointer[string] // every sync of files whose path begins with this fails
	full   atomic.Bool            // no space is left
	// readOnly is a data directory whose file system reports that it is read-only.
	readOnly atomic.Pointer[string]
}

// sync delays a sync, or makes it fail.
func (d *disk) sync(f *os.File, do func() error) error {
	for began := time.Now(); time.Since(began) < time.Duration(d.slow.Load()); { // a sync that hangs returns when the delay is ended
		time.Sleep(min(time.Duration(d.slow.Load())-time.Since(began), 100*time.Millisecond))
	}
	if path := d.broken.Load(); path != nil && strings.HasPrefix(f.Name(), *path) {
		return syscall.EIO
	}
	return do()
}

// Sync implements wal.Disk.
func (d *disk) Sync(f *os.File) error { return d.sync(f, func() error { return d.Disk.Sync(f) }) }

// SyncAll implements wal.Disk.
func (d *disk) SyncAll(dir *os.File) error {
	return d.sync(dir, func() error { return d.Disk.SyncAll(dir) })
}

// WriteDirect implements wal.Disk.
func (d *disk) WriteDirect(f *os.File, p []byte, off int64) error {
	return d.sync(f, func() error { return d.Disk.WriteDirect(f, p, off) })
}

// Space implements wal.Disk.
func (d *disk) Space(dir string) (free, total int64, err error) {
	if path := d.readOnly.Load(); path != nil && strings.HasPrefix(dir, *path) {
		return 0, 0, syscall.EROFS
	}
	free, total, err = d.Disk.Space(dir)
	if d.full.Load() {
		free = 0
	}
	return free, total, err
}
