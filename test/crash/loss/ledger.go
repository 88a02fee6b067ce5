package loss

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/troupe/troupe/wal"
)

// The files of a ledger's directory, beside its images.
const (
	// faultFile names the fault that the disk has from now on.
	faultFile = "fault"
	// restoredFile exists once replay has written bytes that a segment lacked.
	restoredFile = "restored"
)

// The faults. A forgetful operation reports success, and makes nothing durable.
const (
	failingDisk           = "syncs and direct writes fail"
	failingDirectWrites   = "direct writes fail"
	forgetfulDisk         = "syncs and direct writes are forgetful"
	forgetfulDirectWrites = "direct writes are forgetful"
	forgetfulSegmentSyncs = "syncs of segments are forgetful"
	// killedInStart kills the process before that sync of its start is complete.
	killedInStart = "killed in sync %d of the start"
)

var segmentName = regexp.MustCompile(`/[0-9]{20}$`)

// Ledger is a disk that keeps images of what became durable, before anybody is told.
type Ledger struct {
	wal.Disk
	dir     string
	images  images
	started atomic.Bool

	mu    sync.Mutex // is held during a sync, so that an image never goes back. Direct writes don't wait for it.
	files openFiles
	syncs int
}

// OpenLedger continues the ledger in dir, which is that of the data directory data.
func OpenLedger(dir, data string, disk wal.Disk) (*Ledger, error) {
	l := &Ledger{Disk: disk, dir: dir, images: imagesOf(dir), files: openFiles{}}
	if err := os.MkdirAll(string(l.images), 0o700); err != nil {
		return nil, err
	}
	if _, err := l.files.openAll(data); err != nil {
		return nil, err
	}
	known, err := os.ReadDir(string(l.images))
	for _, e := range known {
		if l.files[e.Name()] == nil { // the file was deleted, and a new one may get its inode
			err = errors.Join(err, os.Remove(l.images.path(e.Name())))
		}
	}
	return l, err
}

// Started tells the ledger that the start is over.
func (l *Ledger) Started() { l.started.Store(true) }

func (l *Ledger) fault() string {
	text, _ := os.ReadFile(filepath.Join(l.dir, faultFile)) // there is none without the file
	return string(text)
}

// Sync implements wal.Disk.
func (l *Ledger) Sync(f *os.File) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	inode := inodeOf(info)
	if l.files[inode] == nil {
		if _, err := l.files.open(f.Name()); err != nil || l.files[inode] == nil { // it was deleted
			return ignoreMissing(err)
		}
	}
	return l.sync([]string{inode}, func() error { return l.Disk.Sync(f) })
}

// SyncAll implements wal.Disk. It leaves the real file system alone, which has the data of other tests.
func (l *Ledger) SyncAll(dir *os.File) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	root := dir.Name()
	if segmentName.MatchString(root) { // replay passes any file of the file system
		root = filepath.Join(root, "../../..")
	}
	inodes, err := l.files.openAll(root)
	if err != nil {
		return err
	}
	// Direct writes leave nothing in the page cache.
	inodes = slices.DeleteFunc(inodes, func(inode string) bool { return filepath.Base(l.files[inode].Name()) == "commitlog" })
	return l.sync(inodes, func() error { return nil })
}

// sync makes open files durable, as far as the fault lets it. The caller must hold l.mu.
func (l *Ledger) sync(inodes []string, realSync func() error) error {
	l.syncs++
	switch l.fault() {
	case failingDisk:
		return syscall.EIO
	case forgetfulDisk:
		return nil
	case forgetfulSegmentSyncs:
		inodes = slices.DeleteFunc(inodes, func(inode string) bool { return segmentName.MatchString(l.files[inode].Name()) })
	case fmt.Sprintf(killedInStart, l.syncs):
		if !l.started.Load() {
			os.Exit(exitKilled)
		}
	}
	return l.images.store(l.files, inodes, realSync)
}

// exitKilled is the exit code after killedInStart.
const exitKilled = 99

// WriteDirect implements wal.Disk. The write is in flight while the file has it and the image doesn't.
func (l *Ledger) WriteDirect(f *os.File, p []byte, off int64) error {
	fault := l.fault()
	if fault == failingDisk || fault == failingDirectWrites {
		return syscall.EIO
	}
	if err := l.Disk.WriteDirect(f, p, off); err != nil || fault == forgetfulDisk || fault == forgetfulDirectWrites {
		return err
	}
	info, err := f.Stat()
	if err != nil {
		return err
	}
	return l.images.patch(inodeOf(info), p, off)
}

// WriteAt implements wal.Disk. Only replay uses it for segments.
func (l *Ledger) WriteAt(f *os.File, p []byte, off int64) (int, error) {
	if segmentName.MatchString(f.Name()) {
		had := make([]byte, len(p))
		if n, _ := f.ReadAt(had, off); !bytes.Equal(had[:n], p) {
			if err := os.WriteFile(filepath.Join(l.dir, restoredFile), nil, 0o600); err != nil {
				return 0, err
			}
		}
	}
	return l.Disk.WriteAt(f, p, off)
}
