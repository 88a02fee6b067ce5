package wal

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"
)

// LogCopy copies a log to another store of the process. Prepare copies most of it while the log is in use, and Finish the
// rest when the log is closed. After Finish, both stores have the log, with the same content and the same hard state. The
// caller decides which of the two counts, durably. Until then, the original can't be opened. The caller ends that with
// RemoveOriginal if the copy counts, and else with Discard.
//
// Files other than the tail hardly ever change. So Finish copies the tail, and the files that differ from what Prepare has
// seen. The copy is collected in the other store's trash, so that a start after a crash deletes it.
type LogCopy struct {
	from, to *Store
	name     string
	dir      string                 // where the copy is collected
	copied   map[string]os.FileInfo // the files as they were when they were copied, by name
	finished bool                   // the name of the original is reserved
	// Pace is called after n bytes were copied, and may delay the next ones. It may be nil. An error ends the copying.
	Pace func(n int) error
}

// copyChunk is how much is copied at a time.
const copyChunk = 1 << 20

// Has reports whether there may be a log with that name.
func (s *Store) Has(name string) bool {
	if _, known := s.journal.lookup(name); known {
		return true
	}
	_, err := os.Stat(filepath.Join(s.opts.Dir, partitionsDir, name))
	return !errors.Is(err, os.ErrNotExist)
}

// CopyTo returns a copy of a log that has not begun.
func (s *Store) CopyTo(to *Store, name string) *LogCopy {
	return &LogCopy{from: s, to: to, name: name, copied: map[string]os.FileInfo{}}
}

// Prepare copies all files except for the tail, durably. The log may be in use. If it is called again, it copies the files
// that are new or have changed since. It returns a NoSpaceError rather than fill the disk with a part of the files.
func (c *LogCopy) Prepare() error {
	err := c.to.checkFits(c.missingBytes(), c.to.space.reserve)
	if err == nil && c.dir == "" {
		err = c.createDir()
	}
	if err == nil {
		err = c.copyFiles(true)
	}
	return c.explain(err)
}

// missingBytes returns the size of the files that have yet to be copied, as far as they can be listed.
func (c *LogCopy) missingBytes() (n int64) {
	entries, _ := os.ReadDir(filepath.Join(c.from.opts.Dir, partitionsDir, c.name))
	for _, e := range entries {
		if info, err := e.Info(); err == nil && c.copied[e.Name()] == nil {
			n += info.Size()
		}
	}
	return n
}

// createDir creates the directory for the copy. Those of earlier copies may still be there, and are being deleted.
func (c *LogCopy) createDir() (err error) {
	for n := 0; ; n++ {
		c.dir = filepath.Join(c.to.opts.Dir, trashDir, fmt.Sprintf("%s copy%d", c.name, n))
		if err = os.Mkdir(c.dir, 0o750); !errors.Is(err, os.ErrExist) {
			return err
		}
	}
}

// Finish completes the copy. It returns an error that wraps ErrOpen if the log is open. After another error, the copy
// can't be continued.
func (c *LogCopy) Finish() error {
	if err := c.from.reserveName(c.name); err != nil {
		return err
	}
	c.finished = true
	c.from.waitForPreviousOwner(c.name)
	err := c.from.syncer.failure() // the files may lack what only the commit log has
	if err == nil {
		err = c.from.resumeInstall(c.name)
	}
	if format, _ := readFormat(c.from.opts.Dir); err == nil && format == tieredFormatText {
		err = c.to.markTiered()
	}
	if err == nil {
		err = c.copyFiles(false)
	}
	if err == nil {
		err = c.putInPlace()
	}
	if err != nil {
		c.release()
	}
	return c.explain(err)
}

// release lets the original be opened again.
func (c *LogCopy) release() {
	if c.finished {
		c.finished = false
		c.from.releaseName(c.name)
	}
}

// RemoveOriginal removes the log that was copied. The copy must be finished.
func (c *LogCopy) RemoveOriginal() error {
	defer c.release()
	return c.from.removeReserved(c.name)
}

// Discard deletes what was copied. If the copy is finished, it remains until the next copy or start replaces it.
func (c *LogCopy) Discard() {
	c.release()
	if c.dir != "" {
		c.to.deleter.remove(c.dir)
		c.dir = ""
	}
}

func (c *LogCopy) explain(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("copying the log %s from %s to %s: %w", c.name, c.from.opts.Dir, c.to.opts.Dir, err)
}

// copyFiles copies the files that have changed since they were copied last, and syncs them. It deletes copies of files
// that the log no longer has.
func (c *LogCopy) copyFiles(exceptTail bool) error {
	dir := filepath.Join(c.from.opts.Dir, partitionsDir, c.name)
	files, err := listLog(dir)
	if err != nil {
		return err
	}
	tail := ""
	if n := len(files.segments); n > 0 {
		tail = segmentName(files.segments[n-1])
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	have := map[string]bool{}
	for _, e := range entries {
		name := e.Name()
		if exceptTail && (name == tail || name == tail+indexSuffix) {
			continue
		}
		have[name] = true
		if err := c.copyFile(filepath.Join(dir, name), name); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err // a file that the log has dropped in the meantime is not needed; the last ones may be deleted after it was closed
		}
	}
	for name := range c.copied {
		if !have[name] {
			delete(c.copied, name)
			if err := os.Remove(filepath.Join(c.dir, name)); err != nil {
				return err
			}
		}
	}
	return syncDir(c.to.disk, c.dir)
}

// copyFile copies one file, unless the copy is up to date.
func (c *LogCopy) copyFile(path, name string) error {
	in, err := os.Open(path)
	if err != nil {
		return err
	}
	defer in.Close()
	info, err := in.Stat()
	if err != nil {
		return err
	}
	if old := c.copied[name]; old != nil && os.SameFile(old, info) && old.Size() == info.Size() && old.ModTime().Equal(info.ModTime()) {
		return nil
	}
	delete(c.copied, name) // until the copy is complete
	out, err := os.OpenFile(filepath.Join(c.dir, name), os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o640)
	if err != nil {
		return err
	}
	defer out.Close()
	if err := c.copyBytes(in, out); err != nil {
		return err
	}
	if err := os.Chtimes(out.Name(), time.Time{}, info.ModTime()); err != nil { // retention may go by it
		return err
	}
	if err := c.to.syncLarge(out); err != nil {
		return err
	}
	c.copied[name] = info
	return nil
}

func (c *LogCopy) copyBytes(in, out *os.File) error {
	buf := make([]byte, copyChunk)
	for at := int64(0); ; {
		n, err := c.from.readerDisk.ReadAt(in, buf, at)
		if n > 0 {
			if err := c.to.Room(n); err != nil { // the reserve is not for copies
				return err
			}
			if _, err := c.to.disk.WriteAt(out, buf[:n], at); err != nil {
				return err
			}
			at += int64(n)
			if c.Pace != nil {
				if err := c.Pace(n); err != nil {
					return err
				}
			}
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// putInPlace makes the copied files a log of the other store, with the hard state, the owner and the recovery point of
// the original.
func (c *LogCopy) putInPlace() error {
	known, ok := c.from.journal.lookup(c.name)
	if !ok {
		return fmt.Errorf("the journal does not know %s", c.name)
	}
	if err := c.to.Remove(c.name); err != nil { // left over from an earlier copy
		return err
	}
	if err := c.to.reserveName(c.name); err != nil {
		return err
	}
	defer c.to.releaseName(c.name)
	if err := c.to.disk.Rename(c.dir, filepath.Join(c.to.opts.Dir, partitionsDir, c.name)); err != nil {
		return err
	}
	c.dir = "" // another copy may use this name
	for _, d := range []string{partitionsDir, trashDir} {
		if err := syncDir(c.to.disk, filepath.Join(c.to.opts.Dir, d)); err != nil {
			return err
		}
	}
	return c.to.syncer.requestAndWait(&logSyncs{name: c.name}, syncRequest{
		state: known.state, hasState: known.hasState, owner: known.owner, hasOwner: known.owner != (Owner{}),
		pos: known.recoveryPoint, hasPos: known.hasRecoveryPoint, replaced: known.hasRecoveryPoint,
	})
}
