package wal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"sync"
	"time"
)

// journal stores, in one file for the whole node, each log's hard state and its recovery point, up to which the log is
// known to be durable. The syncer writes it. lookup is safe for concurrent use.
//
// A sync cycle that includes a hard state makes the journal durable together with the logs, so hard states are durable
// when their requests are answered. Recovery points are written after the sync that they describe. They become durable
// with the next such cycle, or with one about a second later, because an extra sync for each would slow down every
// producer. So what the journal claims is always true, and at most about a second old.
type journal struct {
	disk  Disk
	path  string
	magic string
	space *diskSpace
	now   func() time.Time

	mu      sync.Mutex // guards entries
	entries journalEntries
	file    *os.File
	size    int64 // length of the valid part
	durable int64 // length of the synced part
	// mustSync is set if the unsynced records include more than recovery points. They must become durable with this
	// cycle.
	mustSync      bool
	unsyncedSince time.Time // when the first unsynced record was written
	liveSize      int64     // size after the last rewrite
	buf           []byte
	// removals are the records of the logs that were removed since the last write that succeeded.
	removals []byte
}

// minJournalGrowth is how much the journal may grow beyond four times its live size.
const minJournalGrowth = 4 << 20

// openJournal reads the journal in f, or starts an empty one. A torn end is cut off; damage before that is an error.
func openJournal(d Disk, f *os.File, space *diskSpace) (*journal, error) {
	path := f.Name()
	j := &journal{disk: d, path: path, magic: journalMagic, space: space, now: time.Now, entries: newJournalEntries(), file: f}
	text, err := readJournalFile(filepath.Dir(path))
	if err == nil {
		err = j.load(text)
	}
	if err != nil {
		f.Close()
		return nil, fmt.Errorf("reading the journal %s: %w", path, err)
	}
	j.entries.byID = nil
	return j, nil
}

// laterJournal matches what a later release may write.
var laterJournal = regexp.MustCompile(`^TROUPE-JOURNAL [4-9]`)

func (j *journal) load(text []byte) error {
	if isUnwrittenJournal(text) {
		return j.writeEmpty()
	}
	switch string(text[:len(journalMagic)]) {
	case journalMagic:
	case commitLogJournalMagic:
		j.magic = commitLogJournalMagic
	case oldJournalMagic:
		if err := j.setMagic(journalMagic); err != nil {
			return err
		}
	default:
		cause := ErrJournalCorrupt
		if laterJournal.Match(text) {
			cause = ErrVersion
		}
		return fmt.Errorf("it does not begin with %q: %w", journalMagic, cause)
	}
	rest := text[len(journalMagic):]
	for len(rest) > 0 {
		at := int64(len(text) - len(rest))
		kind, payload, after, err := nextRecord(rest)
		if err == nil {
			err = j.entries.replay(kind, payload)
		}
		if err != nil {
			return j.cutTornEnd(at, rest, err)
		}
		rest = after
	}
	j.size = int64(len(text))
	j.liveSize = j.size
	return nil
}

// isUnwrittenJournal reports whether a journal was never synced: it is shorter than its first line, or has only zeros in its place.
func isUnwrittenJournal(text []byte) bool {
	return len(text) < len(journalMagic) || string(text) == string(make([]byte, len(journalMagic)))
}

// writeEmpty writes an empty journal.
func (j *journal) writeEmpty() error {
	if err := j.disk.Truncate(j.file, 0); err != nil {
		return err
	}
	if _, err := j.disk.WriteAt(j.file, []byte(journalMagic), 0); err != nil {
		return err
	}
	j.size = int64(len(journalMagic))
	return j.disk.Sync(j.file)
}

// setMagic marks the journal as one that may contain records which earlier versions don't know.
func (j *journal) setMagic(magic string) error {
	if _, err := j.disk.WriteAt(j.file, []byte(magic), 0); err != nil {
		return err
	}
	j.magic = magic
	return j.disk.Sync(j.file)
}

// cutTornEnd removes a torn end. The end is torn unless a valid record after the bad one states that the journal was
// durable beyond it.
func (j *journal) cutTornEnd(at int64, rest []byte, bad error) error {
	for i := 1; i+durableSize <= len(rest); i++ {
		kind, payload, _, err := nextRecord(rest[i : i+durableSize])
		if err == nil && kind == recordDurable && len(payload) == 8 && int64(binary.BigEndian.Uint64(payload)) > at {
			return fmt.Errorf("it is corrupt at byte %d: %w: %w", at, bad, ErrJournalCorrupt)
		}
	}
	j.size, j.liveSize = at, at
	if err := j.disk.Truncate(j.file, at); err != nil {
		return err
	}
	return j.disk.Sync(j.file)
}

// lookup returns what the journal knows about a log.
func (j *journal) lookup(name string) (k journalEntry, ok bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if e := j.entries.byName[name]; e != nil {
		return *e, true
	}
	return journalEntry{}, false
}

// open is lookup for a log that is being opened.
func (j *journal) open(name string) journalEntry {
	j.mu.Lock()
	defer j.mu.Unlock()
	e := j.entries.byName[name]
	if e == nil {
		return journalEntry{}
	}
	e.openings++
	return *e
}

// addClosed adds what is known of a closed log to the next write, unless the log was opened again.
func (j *journal) addClosed(name string, c *ClosedLog, opening uint32) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if e := j.entries.byName[name]; e != nil && e.openings == opening {
		e.closed, e.hasClosed = c, true
		j.buf = appendClosed(j.buf, j.namedEntry(name).id, c)
	}
}

// dropClosed adds to the next write that a log is no longer as it was when it was closed. That must be durable before the
// change of the log is answered.
func (j *journal) dropClosed(name string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if e := j.entries.byName[name]; e != nil && e.closed != nil {
		e.closed = nil
		j.buf = appendClosed(j.buf, j.namedEntry(name).id, nil)
		j.mustSync = true
	}
}

// forget removes a log. That is on disk after the next write.
func (j *journal) forget(name string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if e := j.entries.byName[name]; e != nil && e.written {
		j.buf = appendForget(j.buf, e.id)
		j.removals = appendForget(appendName(j.removals, e.id, name), e.id) // the file may lack the name, too
		j.mustSync = true
	}
	j.entries.remove(name)
}

// addState adds a hard state to the next write.
func (j *journal) addState(name string, hs HardState) {
	j.mu.Lock()
	defer j.mu.Unlock()
	e := j.namedEntry(name)
	e.state, e.hasState = hs, true
	j.buf = appendState(j.buf, e.id, hs)
	j.mustSync = true
}

// addOwner adds a log's owner to the next write.
func (j *journal) addOwner(name string, o Owner) {
	j.mu.Lock()
	defer j.mu.Unlock()
	e := j.namedEntry(name)
	e.owner = o
	j.buf = appendOwner(j.buf, e.id, o)
	j.mustSync = true
}

// addRecoveryPoint adds a recovery point to the next write.
func (j *journal) addRecoveryPoint(name string, p position) {
	j.mu.Lock()
	defer j.mu.Unlock()
	e := j.namedEntry(name)
	e.recoveryPoint, e.hasRecoveryPoint = p, true
	at := len(j.buf)
	j.buf = finishRecord(appendPosition(startRecord(j.buf, recordSynced), e.id, p), at)
}

// moveBackRecoveryPoint moves a recovery point back to p, if it is beyond p.
func (j *journal) moveBackRecoveryPoint(name string, p position) {
	if k, ok := j.lookup(name); ok && k.hasRecoveryPoint && p.before(k.recoveryPoint) {
		j.addRecoveryPoint(name, p)
		j.mustSync = true
	}
}

// replaceRecoveryPoint sets the recovery point of a log whose files were replaced, since the previous one doesn't apply
// to the new files.
func (j *journal) replaceRecoveryPoint(name string, p position) {
	j.addRecoveryPoint(name, p)
	j.mustSync = true
}

// namedEntry returns the entry of a log, and adds its name record to the next write if necessary.
func (j *journal) namedEntry(name string) *journalEntry {
	e := j.entries.getOrCreate(name)
	if !e.written {
		j.buf = appendName(j.buf, e.id, e.name)
		e.written = true
	}
	return e
}

// write appends the added records to the file, without a sync. If it fails, the file is unchanged, and the next write
// includes everything that is known. Otherwise a log that is opened in the meantime could use a hard state from memory
// that is not in the file.
func (j *journal) write() error {
	if len(j.buf) == 0 {
		return nil
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	buf := appendDurable(j.buf, j.durable)
	j.buf = buf[:0]
	_, err := j.disk.WriteAt(j.file, buf, j.size)
	if outOfSpace(err) && j.space.releaseBallast() {
		_, err = j.disk.WriteAt(j.file, buf, j.size)
	}
	if err == nil {
		if !j.hasUnsynced() {
			j.unsyncedSince = j.now()
		}
		j.size, j.removals = j.size+int64(len(buf)), nil
		return nil
	}
	j.buf, j.mustSync = j.appendEntries(append(j.buf, j.removals...)), true
	for _, e := range j.entries.byName {
		e.written = true
	}
	if terr := j.disk.Truncate(j.file, j.size); terr != nil {
		err = errors.Join(err, terr)
	}
	return fmt.Errorf("writing the journal %s: %w", j.path, err)
}

// rewrite replaces the file with one that has only live records.
func (j *journal) rewrite(dir string) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	buf := j.compact()
	if err := replaceFile(j.disk, j.path, buf, dir); err != nil {
		return fmt.Errorf("rewriting the journal %s: %w", j.path, err)
	}
	f, err := openWithRetry(j.path, os.O_RDWR)
	if err != nil {
		return fmt.Errorf("reopening the journal %s: %w", j.path, err)
	}
	j.file.Close()
	j.file, j.buf, j.removals = f, j.buf[:0], nil
	for _, e := range j.entries.byName {
		e.written = true
	}
	j.size, j.liveSize = int64(len(buf)), int64(len(buf))
	j.markSynced()
	return nil
}

// replaced reports whether another file has, or may have, the journal's name. The next start would not find anything
// written from now on.
func (j *journal) replaced() bool {
	own, oerr := j.file.Stat()
	named, nerr := os.Stat(j.path)
	return oerr != nil || nerr != nil || !os.SameFile(own, named)
}

// compact returns the shortest journal with the same content.
func (j *journal) compact() []byte {
	buf := j.appendEntries([]byte(j.magic))
	return appendDurable(buf, int64(len(buf)))
}

// appendEntries appends the records of everything that is known.
func (j *journal) appendEntries(buf []byte) []byte {
	if j.entries.commit.salt != 0 {
		buf = appendCommitMark(buf, j.entries.commit)
	}
	for _, name := range j.entries.names() {
		e := j.entries.byName[name]
		buf = appendName(buf, e.id, name)
		if e.hasState {
			buf = appendState(buf, e.id, e.state)
		}
		if e.owner != (Owner{}) {
			buf = appendOwner(buf, e.id, e.owner)
		}
		if e.hasRecoveryPoint {
			at := len(buf)
			buf = finishRecord(appendPosition(startRecord(buf, recordSynced), e.id, e.recoveryPoint), at)
		}
		if e.generation != 0 {
			buf = appendGeneration(buf, e.id, e.generation)
		}
		if e.hasClosed {
			buf = appendClosed(buf, e.id, e.closed)
		}
	}
	return buf
}

func (j *journal) needsRewrite() bool { return j.size > 4*j.liveSize+minJournalGrowth }

// hasUnsynced reports whether the file has unsynced records, and syncDue whether they have to be synced now.
func (j *journal) hasUnsynced() bool { return j.durable < j.size }

func (j *journal) syncDue() bool {
	return j.hasUnsynced() && (j.mustSync || j.now().Sub(j.unsyncedSince) >= maxSyncDelay)
}

// syncWithNextCycle makes syncDue report all records that were added so far.
func (j *journal) syncWithNextCycle() { j.mustSync = j.mustSync || j.hasUnsynced() || len(j.buf) > 0 }

// markSynced records that the whole file was synced. Records that could not be written remain to be written.
func (j *journal) markSynced() { j.durable, j.mustSync = j.size, len(j.buf) > 0 }

func (j *journal) close() { j.file.Close() }
