package brokersim

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/troupe/troupe/wal"
)

// ledger simulates power losses in a real directory. It records what was synced, and damages the directory at a crash.
// It is between the store and the files, except that tidwall/wal opens its files itself, so the ledger sees only their
// contents.
//
// It assumes the following of a disk. A file is truncated at once, and what is written after the truncation is new.
// Synced bytes of a file stay. Of the bytes that were not synced, any subset of sectors may be there, be zeros, or be
// missing. A sector that was overwritten without a sync is old or new (ledger_sectors.go). A name that was not synced may be
// missing, and one that was removed or replaced without a sync may be back.
type ledger struct {
	wal.Disk
	disk *disk // the disk with the simulated faults
	dir  string
	// held has a descriptor of each file whose name was synced, by inode, as long as the name would survive. A hard link would
	// make the store treat the file as one that it shares with a fork.
	held map[uint64]*os.File

	mu sync.Mutex // the store syncs several files at the same time
	// durable holds how many bytes of a file were synced, names the synced names of a directory. Both have inodes as
	// keys.
	durable map[uint64]int64
	names   map[uint64]map[string]uint64
	// overwritten has the sectors that were written again since the last sync, and lost those that no sync writes any more.
	overwritten, lost map[uint64]sectors

	// These are for marks. replayed is set when a start has written to a segment.
	replayed   bool
	tornWrites int
}

// scratchName is the prefix of the temporary directory that contains a ledger's directories.
const scratchName = "troupe-sim-"

// ballast is the name of a large file without content.
const ballast = "ballast"

// sector is the number of bytes that a disk writes atomically.
const sector = 512

func newLedger(d *disk) (*ledger, error) {
	root, err := os.MkdirTemp("/dev/shm", scratchName+"*")
	if err != nil {
		root, err = os.MkdirTemp("", scratchName+"*")
	}
	if err != nil {
		return nil, fmt.Errorf("making a scratch directory: %w", err)
	}
	l := &ledger{
		Disk: wal.RealDisk(), disk: d, dir: filepath.Join(root, "data"), held: map[uint64]*os.File{},
		durable: map[uint64]int64{}, names: map[uint64]map[string]uint64{},
		overwritten: map[uint64]sectors{}, lost: map[uint64]sectors{},
	}
	if err := os.Mkdir(l.dir, 0o700); err != nil {
		return nil, fmt.Errorf("making a scratch directory: %w", err)
	}
	return l, nil
}

func (l *ledger) remove() {
	l.releaseAll()
	_ = os.RemoveAll(filepath.Dir(l.dir))
}

func inode(info os.FileInfo) uint64 { return info.Sys().(*syscall.Stat_t).Ino }

// Sync implements wal.Disk.
func (l *ledger) Sync(f *os.File) error {
	if l.disk.treacherous || l.disk.broken {
		return errIO
	}
	info, err := f.Stat()
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if !info.IsDir() {
		delete(l.overwritten, inode(info))
		l.durable[inode(info)] = info.Size()
		return nil
	}
	return l.syncNames(f.Name(), inode(info))
}

// syncNames makes the current names of a directory durable.
func (l *ledger) syncNames(dir string, of uint64) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	before, now := l.names[of], map[string]uint64{}
	for _, e := range entries {
		info, err := e.Info()
		if err != nil {
			return err
		}
		now[e.Name()] = inode(info)
		if !e.IsDir() && l.held[inode(info)] == nil {
			if l.held[inode(info)], err = os.Open(filepath.Join(dir, e.Name())); err != nil {
				return err
			}
		}
	}
	for name, was := range before {
		if now[name] != was && !slices.Contains(values(now), was) {
			l.release(was)
		}
	}
	l.names[of] = now
	return nil
}

func values(m map[string]uint64) []uint64 {
	all := make([]uint64, 0, len(m))
	for _, v := range m {
		all = append(all, v)
	}
	return all
}

func (l *ledger) release(ino uint64) {
	if f := l.held[ino]; f != nil {
		f.Close()
	}
	delete(l.held, ino)
}

func (l *ledger) releaseAll() {
	for ino := range l.held {
		l.release(ino)
	}
}

// SyncAll implements wal.Disk. It is not supported, so the store syncs each file.
func (l *ledger) SyncAll(*os.File) error { return wal.ErrNoSyncAll }

// Truncate implements wal.Disk.
func (l *ledger) Truncate(f *os.File, size int64) error {
	if l.disk.readOnly {
		return errReadOnly
	}
	info, err := f.Stat()
	if err != nil {
		return err
	}
	l.mu.Lock()
	if of := inode(info); l.durable[of] > size {
		l.durable[of] = size
	}
	l.overwritten[inode(info)].cut(size)
	l.lost[inode(info)].cut(size)
	l.mu.Unlock()
	return f.Truncate(size)
}

// Rename implements wal.Disk.
func (l *ledger) Rename(from, to string) error {
	if l.disk.readOnly {
		return errReadOnly
	}
	return l.Disk.Rename(from, to)
}

// Reserve implements wal.Disk. It always succeeds, so that a seed buffers the same appends on any file system.
func (l *ledger) Reserve(*os.File, int64, int64) error { return nil }

// Space implements wal.Disk.
func (l *ledger) Space(string) (free, total int64, err error) {
	if l.disk.readOnly {
		return 0, 0, errReadOnly
	}
	if l.disk.full {
		return 0, 1 << 40, nil
	}
	if l.disk.low {
		return 1 << 30, 1 << 40, nil
	}
	return 1 << 39, 1 << 40, nil
}

// crash damages the directory as a power loss could, and records the result as durable.
func (l *ledger) crash(r *rand.Rand) error {
	if err := l.crashDir(l.dir, r); err != nil {
		return fmt.Errorf("damaging the scratch directory: %w", err)
	}
	return l.settle()
}

// settle records the directory's current state as durable.
func (l *ledger) settle() error {
	l.releaseAll()
	l.durable, l.names = map[uint64]int64{}, map[uint64]map[string]uint64{}
	clear(l.overwritten)
	clear(l.lost)
	return filepath.WalkDir(l.dir, func(path string, e os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := e.Info()
		switch {
		case err != nil:
			return err
		case e.IsDir():
			return l.syncNames(path, inode(info))
		}
		l.durable[inode(info)] = info.Size()
		return nil
	})
}

// copied copies the directory, and returns the copy's path.
func (l *ledger) copied() (string, error) {
	to, err := os.MkdirTemp(filepath.Dir(l.dir), "copy*")
	if err == nil {
		err = os.CopyFS(to, os.DirFS(l.dir))
	}
	if err != nil {
		return "", fmt.Errorf("copying the scratch directory: %w", err)
	}
	return to, nil
}

// putBack replaces the directory by a copy.
func (l *ledger) putBack(from string) error {
	err := os.RemoveAll(l.dir)
	if err == nil {
		err = os.Rename(from, l.dir)
	}
	if err == nil {
		err = l.settle()
	}
	if err != nil {
		return fmt.Errorf("putting the scratch directory back: %w", err)
	}
	return nil
}

// crashDir damages a directory that exists after the crash, and its contents.
func (l *ledger) crashDir(dir string, r *rand.Rand) error {
	info, err := os.Stat(dir)
	if err != nil {
		return err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	kept := l.names[inode(info)]
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		info, err := e.Info()
		if err != nil {
			return err
		}
		if is := inode(info); kept[e.Name()] != is && r.IntN(2) == 0 {
			if err := os.RemoveAll(path); err != nil {
				return err
			}
			continue
		}
		if e.IsDir() {
			err = l.crashDir(path, r)
		} else {
			err = l.crashFile(path, info, r)
		}
		if err != nil {
			return err
		}
	}
	return l.bringBack(dir, kept, r)
}

// bringBack restores some of the files whose names were removed or replaced without a sync.
func (l *ledger) bringBack(dir string, kept map[string]uint64, r *rand.Rand) error {
	names := make([]string, 0, len(kept))
	for name := range kept {
		names = append(names, name)
	}
	slices.Sort(names)
	for _, name := range names {
		path, was := filepath.Join(dir, name), l.held[kept[name]]
		info, err := os.Stat(path)
		if err == nil && (inode(info) == kept[name] || info.IsDir()) {
			continue
		}
		// A replaced name has either the old or the new content. A name that was only removed may be gone.
		if missing := err != nil; missing && r.IntN(2) == 0 {
			continue
		}
		if err == nil && r.IntN(2) == 0 {
			continue
		}
		if was == nil {
			continue // a directory, or a file that was damaged deliberately
		}
		_ = os.Remove(path)
		if err := copyTo(path, was); err != nil {
			return err
		}
	}
	return nil
}

// backdate gives all files a virtual time. After a crash, a segment's age counts from its modification time. The machine's is years ahead,
// so the segment would never be rolled and compacted.
func (l *ledger) backdate(now time.Time) error {
	return filepath.WalkDir(l.dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return os.Chtimes(path, now, now)
	})
}

// copyTo creates a file with the content and the modification time of f.
func copyTo(path string, f *os.File) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	content := make([]byte, info.Size())
	if _, err := f.ReadAt(content, 0); err != nil {
		return err
	}
	return errors.Join(os.WriteFile(path, content, 0o640), os.Chtimes(path, info.ModTime(), info.ModTime()))
}

// crashFile removes unsynced data from a file: all of it, its end, or some sectors.
func (l *ledger) crashFile(path string, info os.FileInfo, r *rand.Rand) error {
	if err := l.crashSectors(path, inode(info), r); err != nil {
		return err
	}
	whole, safe := info.Size(), l.durable[inode(info)]
	if whole <= safe || info.Name() == ballast {
		return nil
	}
	switch r.IntN(4) {
	case 0:
		return os.Truncate(path, safe)
	case 1:
		return os.Truncate(path, safe+r.Int64N(whole-safe+1))
	case 2:
		return l.tear(path, safe, whole, r)
	}
	return nil
}

// tear damages sectors between two positions. They then contain zeros, or what the disk had there before.
func (l *ledger) tear(path string, from, to int64, r *rand.Rand) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	garbage := r.IntN(2) == 0
	for at := from; at < to; {
		end := min((at/sector+1)*sector, to)
		if r.IntN(3) == 0 {
			p := make([]byte, end-at)
			for i := range p {
				if garbage {
					p[i] = byte(r.Uint32())
				}
			}
			if _, err := f.WriteAt(p, at); err != nil {
				return err
			}
		}
		at = end
	}
	return nil
}
