package wal

import (
	"fmt"
	"sort"
	"sync"
	"time"
)

// HardState is the durable state of a raft group. Commit is only a hint.
type HardState struct{ Term, Vote, Commit uint64 }

// Log is a partition's log: frames at consecutive raft indexes. It has one owner, and its methods must not be called
// concurrently.
type Log struct {
	store *Store
	name  string
	dir   string

	head logHead // set by DropHead
	// sealed are the sealed segments, oldest first. Readers share the array, so elements are never changed: it is only
	// appended to or replaced.
	sealed      []span
	sealedBytes int64 // their size, which each new view needs
	// Readers share the array of the tail's points.
	tail spanBuilder
	// unlisted is the number of the first segment that is not known to be durable from the manifest.
	unlisted uint64
	manifest manifestWriter
	replaced replacedFiles
	terms    []termStart          // shared like sealed: only appended to or replaced
	aborted  []AbortedTransaction // in the order of their markers; shared like sealed
	sidecar  sidecar
	writer   tailWriter
	eviction eviction

	state         HardState
	owner         Owner
	ownerChanged  bool       // the owner was set since the last request to sync
	unsyncedTail  *handle    // the tail's file, if it was written since the last request to sync
	dirChanged    bool       // files were created since the last request to sync
	isNew         bool       // this opening has made its directory
	sealedSome    bool       // segments were sealed, and the manifest doesn't list them yet
	closedLog     *ClosedLog // set by CloseIdle
	opening       uint32     // journalEntry.openings when the log was opened
	unsyncedFiles []*handle  // other files that the next request has to sync
	copied        *[]byte    // the entries appended since the last request to sync, for the commit log; or nil
	unrequested   int        // bytes that were appended since the last request to sync
	needsFileSync bool       // the commit log alone can't make everything durable that the next request covers
	mayBuffer     bool       // see AllowBuffering
	commitsInARow int        // requests that have used the commit log since the last one that synced the tail
	syncs         *logSyncs
	states        stateFiles
	offers        offers

	damage *damageList // the known damage
	failed error       // why the log can't be written any more
	closed bool
}

// HardState returns the hard state last passed to Sync or SyncLater, or the journal's when the log was opened.
func (l *Log) HardState() HardState { return l.state }

// FirstIndex returns the index of the first entry, or of the next one if the log is empty.
func (l *Log) FirstIndex() uint64 { return l.head.first }

// LastIndex returns the index of the last entry, or FirstIndex-1 if the log is empty.
func (l *Log) LastIndex() uint64 { return l.tail.last }

// NextOffset returns the offset after the last record.
func (l *Log) NextOffset() int64 { return l.tail.next }

// Term returns the term of the entry at index, which may also be the one before the first. It returns ErrCompacted or
// ErrOutOfRange for other indexes.
func (l *Log) Term(index uint64) (uint64, error) {
	switch {
	case index+1 == l.head.first:
		return l.head.term, nil
	case index < l.head.first:
		return 0, ErrCompacted
	case index > l.tail.last:
		return 0, ErrOutOfRange
	}
	i := sort.Search(len(l.terms), func(i int) bool { return l.terms[i].index > index })
	if i == 0 {
		return 0, fmt.Errorf("looking up the term of index %d of %s, which can't be read: %w", index, l.name, ErrOutOfRange)
	}
	return l.terms[i-1].term, nil
}

// addTerm records the start of an entry's term, if it is a new one.
func (l *Log) addTerm(t termStart) { l.terms = appendTerms(l.terms, t) }

// Size returns the size of the log's segments in bytes.
func (l *Log) Size() int64 { return l.sealedBytes + l.tail.end }

// setSealed replaces the sealed segments.
func (l *Log) setSealed(sealed []span) { l.sealed, l.sealedBytes = sealed, sizeOf(sealed) }

func (l *Log) addSealed(sp span) {
	l.sealed, l.sealedBytes = append(l.sealed, sp), l.sealedBytes+sp.end
}

func sizeOf(spans []span) (bytes int64) {
	for i := range spans {
		bytes += spans[i].end
	}
	return bytes
}

type Segment struct {
	FirstIndex   uint64
	BaseOffset   int64
	NextOffset   int64
	Bytes        int64
	MaxTimestamp int64 // -1: no records
	Created      time.Time
}

// Segments describes the files for retention, oldest first. The last one is the tail.
func (l *Log) Segments() []Segment { return l.FirstSegments(len(l.sealed) + 1) }

// Segments is Log.Segments at the time when the reader was made.
func (r *Reader) Segments() []Segment { return r.firstSegments(r.spanCount()) }

// FirstSegments returns the first n of Segments, or all if there are fewer. Its cost does not grow with the log.
func (l *Log) FirstSegments(n int) []Segment { return l.Reader().firstSegments(n) }

func (r *Reader) firstSegments(n int) []Segment {
	out := make([]Segment, min(n, r.spanCount()))
	for i := range out {
		out[i] = r.span(i).segment()
	}
	return out
}

// Tail describes the last file.
func (l *Log) Tail() Segment { return l.tail.segment() }

func (sp *span) segment() Segment {
	return Segment{sp.seg.first, sp.seg.base, sp.next, sp.end, sp.maxTS, sp.seg.createdAt()}
}

// Damage lists the corrupt ranges that recovery or a reader has found. They are never returned to readers and never cut
// off.
func (l *Log) Damage() []Damage { return l.damage.list() }

// OnDamage sets a function to be called with damage that readers find from now on. It is called on the reader's
// goroutine, and must not block or call the log's methods.
func (l *Log) OnDamage(f func(Damage)) {
	l.damage.mu.Lock()
	defer l.damage.mu.Unlock()
	l.damage.onDamage = f
}

// Sync requests that everything appended so far, and hs unless it is nil, becomes durable. It doesn't block. done is
// called on one of the syncer's goroutines, in the order of the log's requests, and must not block or call the log's methods. A failed
// sync is permanent: all later ones fail, too, within the call and possibly before earlier requests have their error.
func (l *Log) Sync(hs *HardState, done func(error)) {
	if hs != nil || done == nil || !l.commitAppended(done) {
		l.requestSync(hs, false, done)
	}
}

// SyncLater is like Sync, but without a callback, and may take about a second. It is for write.caching and commit
// hints.
func (l *Log) SyncLater(hs *HardState) { l.requestSync(hs, true, nil) }

// requestSync has the log's files and the journal synced.
func (l *Log) requestSync(hs *HardState, later bool, done func(error)) {
	l.dropCopy()
	// The next request must not overtake this one, which it could without a waiter to queue behind. And the recovery point has to reach
	// each file by a sync: replay advances it only within one.
	l.needsFileSync = done == nil || l.tail.end == 0
	more := syncRequest{appended: l.unrequested}
	l.unrequested = 0
	if hs != nil {
		l.state = *hs
		more.state, more.hasState = *hs, true
	}
	if l.ownerChanged {
		more.owner, more.hasOwner = l.owner, true
	}
	if l.unsyncedTail != nil {
		l.commitsInARow = 0
		l.unsyncedFiles = append(l.unsyncedFiles, l.unsyncedTail)
		l.unsyncedTail = nil
	}
	if len(l.unsyncedFiles) > 0 {
		more.files, more.tail = l.unsyncedFiles, &l.writer
		more.pos, more.hasPos = l.position(), true
	}
	if l.dirChanged {
		more.dir = l.dir
	}
	if l.closedLog != nil {
		more.closed, more.opening = l.closedLog, l.opening
	}
	if l.sealedSome && done != nil {
		l.sealedSome, done = false, l.listSealed(done)
	}
	if l.store.syncer.request(l.syncs, more, later, done) {
		l.unsyncedFiles, l.dirChanged, l.ownerChanged = l.unsyncedFiles[:0], false, false
	}
}

// position returns the end of the log.
func (l *Log) position() position {
	return position{l.tail.seg.number, l.tail.end, l.tail.last}
}

// makeDurable syncs what recovery has found beyond the recovery point, because raft treats what it finds at a start as
// durable. It also syncs the hard state, which may be known to the journal but not written if the disk was full.
//
// Usually there is neither, and thousands of logs open without a wait. The directory of a new log is then synced with its first
// request, so before a vote or an entry in it counts as durable.
func (l *Log) makeDurable() error {
	if len(l.unsyncedFiles) == 0 && (!l.dirChanged || l.isNew) && l.store.journalWritten.Load() {
		l.needsFileSync = l.tail.end == 0
		return nil
	}
	answer := make(chan error, 1)
	l.Sync(nil, func(err error) { answer <- err })
	l.store.syncer.finishDriven()
	return <-answer
}

// Close closes the log without waiting for a sync. Unsynced entries are synced within about a second.
func (l *Log) Close() error {
	if l.closed {
		return ErrClosed
	}
	l.closed = true
	l.closeOffers()
	written := l.manifest.close()
	l.store.runInBackground(func() { l.discardReplaced(written, nil) })
	if l.failed == nil && l.tail.needsIndex() {
		sum := l.summary()
		if err := l.sidecar.flush(l.tail.points, &sum); err != nil {
			l.store.log.Warn().Err(err).Str("log", l.name).Msg("could not write the index of the tail; the next start scans more")
		}
	}
	l.store.syncer.syncDirty(l.syncs, true)
	l.SyncLater(nil)
	l.store.runInBackground(l.writer.detach())
	l.forgetFiles()
	l.store.markClosed(l.name)
	return nil
}

// forgetFiles closes the files that are open for readers. Until then, the files of a removed log keep using disk space.
func (l *Log) forgetFiles() {
	for _, sp := range append(l.sealed[:len(l.sealed):len(l.sealed)], l.tail.span) {
		sp.seg.closed.Store(l.closed)
		l.store.files.forget(sp.seg)
		l.store.indexes.forget(sp.seg)
	}
}

// checkUsable returns an error if the log can't be changed.
func (l *Log) checkUsable(doing string) error {
	switch {
	case l.closed:
		return fmt.Errorf("%s %s: %w", doing, l.name, ErrClosed)
	case l.failed != nil:
		return fmt.Errorf("%s %s: %w", doing, l.name, l.failed)
	}
	return nil
}

// damageList is the list of a log's damage. It is safe for concurrent use.
type damageList struct {
	// atRecovery is set if recovery has found damage. No file is dropped from such a log.
	atRecovery bool

	mu       sync.Mutex
	found    []Damage
	log      func(Damage)
	onDamage func(Damage) // see OnDamage; may be nil
}

// maxDamages limits the list. A disk with more damage is unusable anyway.
const maxDamages = 1000

func (r *damageList) add(d Damage) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, known := range r.found {
		if known.File == d.File && known.From <= d.From && d.From < max(known.To, known.From+1) {
			return &DamagedError{known}
		}
	}
	if len(r.found) < maxDamages {
		r.found = append(r.found, d)
	}
	r.log(d)
	if r.onDamage != nil {
		r.onDamage(d)
	}
	return &DamagedError{d}
}

// addMissing returns the error for entries that should be before the point p of sp and aren't there. It is the known
// damage closest to that place, or new damage that is added to the list.
func (r *damageList) addMissing(sp *span, p point, reason string) error {
	r.mu.Lock()
	var near *Damage
	for i := range r.found {
		if d := &r.found[i]; d.FirstIndex <= p.index && (near == nil || d.FirstIndex >= near.FirstIndex) {
			near = d
		}
	}
	if near != nil {
		defer r.mu.Unlock()
		return &DamagedError{*near}
	}
	r.mu.Unlock()
	return r.add(Damage{File: sp.seg.path(), From: p.pos, To: p.pos, FirstIndex: p.index, Reason: reason})
}

func (r *damageList) list() []Damage {
	r.mu.Lock()
	defer r.mu.Unlock()
	return append([]Damage(nil), r.found...)
}
