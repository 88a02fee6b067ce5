package brokersim

import (
	"errors"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"syscall"
)

// sectors holds what the device has in some sectors of a file, where the file shows something else. The key is the position of the
// sector. A value is shorter than a sector if the rest is not known to differ.
type sectors map[int64][]byte

// cut forgets everything from a position on.
func (s sectors) cut(size int64) {
	for at, p := range s {
		if at >= size {
			delete(s, at)
		} else {
			s[at] = p[:min(int64(len(p)), size-at)]
		}
	}
}

// restore writes the chosen sectors back to the file, in order, and forgets them. The file keeps its length.
func (s sectors) restore(path string, chosen func(at int64) bool) error {
	if len(s) == 0 {
		return nil
	}
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	size, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	s.cut(size)
	for _, at := range slices.Sorted(maps.Keys(s)) {
		if !chosen(at) {
			continue
		}
		if _, err := f.WriteAt(s[at], at); err != nil {
			return err
		}
		delete(s, at)
	}
	return nil
}

// sectorsOf returns the sectors of a file, to add to them.
func sectorsOf(files map[uint64]sectors, ino uint64) sectors {
	if files[ino] == nil {
		files[ino] = sectors{}
	}
	return files[ino]
}

// readSectors calls fn with the content of each sector that has bytes between two positions, up to the position end.
func readSectors(path string, from, to, end int64, fn func(at int64, p []byte)) error {
	if from >= min(to, end) {
		return nil
	}
	f, err := os.Open(path) // the store's descriptor may be write-only, or for direct I/O
	if err != nil {
		return err
	}
	defer f.Close()
	from = from / sector * sector
	p := make([]byte, min((to+sector-1)/sector*sector, end)-from)
	n, err := f.ReadAt(p, from)
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	for part := range slices.Chunk(p[:n], sector) {
		fn(from, part)
		from += sector
	}
	return nil
}

// beforeWrite records what the device has where a file is about to be written, so that a power loss can undo the write.
func (l *ledger) beforeWrite(f *os.File, from, to int64) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	ino := inode(info)
	keep := func(at int64, p []byte) {
		if old := sectorsOf(l.overwritten, ino); old[at] == nil {
			old[at] = p
		}
	}
	for at := from / sector * sector; at < to && len(l.lost[ino]) > 0; at += sector {
		if p := l.lost[ino][at]; p != nil { // it is dirty again, so the next sync writes it
			keep(at, p)
			delete(l.lost[ino], at)
		}
	}
	return readSectors(f.Name(), from, to, l.durable[ino], keep)
}

// WriteAt implements wal.Disk.
func (l *ledger) WriteAt(f *os.File, p []byte, off int64) (int, error) {
	if l.disk.readOnly {
		return 0, errReadOnly
	}
	if err := l.beforeWrite(f, off, off+int64(len(p))); err != nil {
		return 0, err
	}
	if l.disk.failing {
		n, _ := f.WriteAt(p[:len(p)/2], off)
		return n, errIO
	}
	if l.disk.real == nil && segments.MatchString(f.Name()) { // the store is being opened
		l.replayed = true
	}
	return f.WriteAt(p, off)
}

// WriteDirect implements wal.Disk. A full disk fails some writes even to existing blocks, as a copy-on-write file system does.
func (l *ledger) WriteDirect(f *os.File, p []byte, off int64) error {
	switch d := l.disk; {
	case d.readOnly:
		return errReadOnly
	case d.failing || d.treacherous || d.broken:
		return errors.Join(errIO, l.writeSome(f, p, off))
	case d.full && d.random.IntN(2) == 0:
		return errors.Join(syscall.ENOSPC, l.writeSome(f, p, off))
	}
	info, err := f.Stat()
	if err == nil {
		err = l.Disk.WriteDirect(f, p, off)
	}
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	ino, end := inode(info), off+int64(len(p))
	l.durable[ino] = max(l.durable[ino], end)
	written := func(at int64, _ []byte) bool { return off <= at && at < end }
	maps.DeleteFunc(l.overwritten[ino], written)
	maps.DeleteFunc(l.lost[ino], written)
	return nil
}

// writeSome is a direct write that does not succeed: it writes all sectors, some, or none.
func (l *ledger) writeSome(f *os.File, p []byte, off int64) error {
	if err := l.beforeWrite(f, off, off+int64(len(p))); err != nil {
		return err
	}
	buffered, err := os.OpenFile(f.Name(), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer buffered.Close()
	l.tornWrites++
	r := l.disk.random
	quarters := r.IntN(5)
	for part := range slices.Chunk(p, sector) {
		if r.IntN(4) < quarters {
			if _, err := buffered.WriteAt(part, off); err != nil {
				return err
			}
		}
		off += sector
	}
	return nil
}

// Uncache implements wal.Disk. The file then shows what was lost in a failed sync.
func (l *ledger) Uncache(f *os.File, from int64) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lost[inode(info)].restore(f.Name(), func(at int64) bool { return at+sector > from })
}

// loseWriteBacks applies a failed sync, after which the machine keeps running. Some of the unsynced sectors of all files never reach
// the device. The files still show them, and later syncs succeed without writing them.
func (l *ledger) loseWriteBacks(r *rand.Rand) error {
	return filepath.WalkDir(l.dir, func(path string, e os.DirEntry, err error) error {
		if err != nil || e.IsDir() || e.Name() == ballast {
			return err
		}
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		defer f.Close()
		return l.loseWriteBacksOf(f, r)
	})
}

func (l *ledger) loseWriteBacksOf(f *os.File, r *rand.Rand) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	ino, end := inode(info), info.Size()
	old, lost, safe := l.overwritten[ino], sectorsOf(l.lost, ino), l.durable[ino]
	for _, at := range slices.Sorted(maps.Keys(old)) {
		if r.IntN(2) == 0 {
			lost[at] = old[at]
			delete(old, at)
		}
	}
	return readSectors(f.Name(), safe, end, end, func(at int64, p []byte) {
		if lost[at] == nil && r.IntN(2) == 0 {
			clear(p[min(max(safe-at, 0), int64(len(p))):])
			lost[at] = p
		}
	})
}

// crashSectors applies a power loss to the sectors of a file that were lost, or overwritten without a sync.
func (l *ledger) crashSectors(path string, ino uint64, r *rand.Rand) error {
	return errors.Join(
		l.lost[ino].restore(path, func(int64) bool { return true }),
		l.overwritten[ino].restore(path, func(int64) bool { return r.IntN(2) == 0 }))
}
