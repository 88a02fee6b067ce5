package wal

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"
)

// Options configures a node's store. Every field except Dir has a default.
type Options struct {
	Dir string
	// TailMemory limits the buffers of tails, in bytes: a third is for write-behind, the rest is lent for writes. Default 48 MiB.
	TailMemory int64
	// SegmentBytes is the size at which a new segment is started. Default 16 MiB.
	SegmentBytes int64
	// CommitLogBytes is the size to which the commit log may grow, at least MinCommitLogBytes. Default: 256 MiB or 2% of the disk,
	// whichever is less. If it is negative, there is no commit log, and every request syncs its files.
	CommitLogBytes int64
	// Stores is the number of stores in this process. They share the files that it may open. Default 1.
	Stores int
	// Reserve is the disk space that producers may not use, in bytes. Default: 256 MiB or 5% of the disk, whichever is
	// less, but at least 8 MiB.
	Reserve int64
	Log     zerolog.Logger
	Now     func() time.Time
	// Fatal is called once when a sync or the file system has failed. Nothing that depends on this store may be acknowledged any more.
	Fatal func(error)
	// Damaged, if set, is called with the damage that is found in a log. It must not block or call the log's methods.
	Damaged func(log string, d Damage)
	// AwaitRound, if set, is called before a write of the commit log that follows a pause. It yields to the goroutines that are about to
	// append, so that the partitions of one request share that write. It must not wait for them.
	AwaitRound func()
	// Boot identifies the boot of the kernel. By default it is the kernel's own id.
	Boot string
	// Disk replaces the real disk, to inject faults.
	Disk Disk
	// Driver, if set, replaces the store's goroutines.
	Driver Driver
}

const (
	// DefaultTailMemory is also what a node uses, unless it is short of memory.
	DefaultTailMemory   = 48 << 20
	defaultSegmentBytes = 16 << 20
)

func (o *Options) setDefaults() {
	if o.TailMemory <= 0 {
		o.TailMemory = DefaultTailMemory
	}
	if o.SegmentBytes <= 0 {
		o.SegmentBytes = defaultSegmentBytes
	}
	o.Stores = max(o.Stores, 1)
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Fatal == nil {
		o.Fatal = func(error) {}
	}
	if o.AwaitRound == nil {
		o.AwaitRound = func() {}
	}
	if o.Boot == "" {
		o.Boot = kernelBoot()
	}
	if o.Disk == nil {
		o.Disk = realDisk{}
	}
}

// Store is what the logs of a node share. It is safe for concurrent use.
type Store struct {
	opts       Options
	disk       Disk
	readerDisk Disk // for the reads that no owner of a log waits for
	log        zerolog.Logger
	lock       *os.File
	clean      bool // the last process stopped cleanly
	journal    *journal
	syncer     *syncer
	pacer      *pacer
	tails      *tailWriters
	loans      *loans
	files      *descriptors
	indexes    *indexCache
	space      *diskSpace
	stats      counters
	opening    chan struct{} // limits the number of logs that are recovered concurrently
	background *backgroundWorker
	deleter    *deleter
	states     stateWriter
	// journalWritten is set while the last cycle of file syncs has succeeded. Otherwise the journal may know more than its file.
	journalWritten atomic.Bool
	// tiered is set once this process has called markTiered. formatMu guards the format file.
	tiered   atomic.Bool
	formatMu sync.Mutex

	mu     sync.Mutex
	open   map[string]*Log
	closed bool
	// unfinishedInstalls holds the logs whose installation was interrupted. It is completed before they are opened.
	unfinishedInstalls map[string]bool
	// recentlyClosed holds the logs whose owners' background work may still be in progress, with the number of the
	// closing. closings counts these.
	recentlyClosed map[string]uint64
	closings       uint64
}

// OpenStore opens the data directory for this process only, and creates it if necessary. ErrInUse and ErrVersion tell
// the user what to do.
func OpenStore(o Options) (*Store, error) {
	if errTidwallLayout != nil {
		return nil, errTidwallLayout
	}
	o.setDefaults()
	if err := os.MkdirAll(o.Dir, 0o750); err != nil {
		return nil, fmt.Errorf("making the data directory: %w", err)
	}
	lock, err := lockDir(o.Dir, os.O_CREATE|os.O_RDWR)
	if err != nil {
		return nil, err
	}
	s := &Store{
		opts: o, log: o.Log, lock: lock,
		tails:              &tailWriters{limit: max(1, tailLimit()/o.Stores), open: map[*tailWriter]struct{}{}},
		loans:              newLoans(2*runtime.GOMAXPROCS(0), o.TailMemory*2/3),
		opening:            make(chan struct{}, 2),
		open:               map[string]*Log{},
		unfinishedInstalls: map[string]bool{},
		recentlyClosed:     map[string]uint64{},
		background:         newBackgroundWorker(o.Driver != nil),
	}
	s.tails.bufferBudget.Store(o.TailMemory / 3)
	s.pacer = newPacer(&o)
	s.disk = strictDisk{pacedDisk{o.Disk, s.pacer, &s.pacer.owners}, s}
	s.readerDisk = strictDisk{pacedDisk{o.Disk, s.pacer, &s.pacer.readers}, s}
	s.files = newDescriptors(s)
	s.indexes = newIndexCache(s, indexCacheBytes)
	s.deleter = newDeleter(s)
	s.states.store = s
	if err := s.start(); err != nil {
		s.deleter.close()
		s.background.stop()
		lock.Close()
		return nil, err
	}
	return s, nil
}

// start reads the directory and starts the syncer.
func (s *Store) start() (err error) {
	if err := checkFormat(s.disk, s.opts.Dir); err != nil {
		return err
	}
	for _, d := range []string{partitionsDir, trashDir, incomingDir} {
		if err := os.MkdirAll(filepath.Join(s.opts.Dir, d), 0o750); err != nil {
			return err
		}
	}
	if err := s.finishSwaps(); err != nil {
		return err
	}
	if s.clean, err = hasCleanMark(s.opts.Dir); err != nil {
		return fmt.Errorf("looking for the marker of the last clean stop: %w", err)
	}
	if s.space, err = newDiskSpace(s); err != nil {
		return err
	}
	s.flushPageCache()
	if s.journal, err = s.openJournal(); err != nil {
		return err
	}
	for _, step := range []func() error{s.upgradeFormat, s.checkBoot, s.removeCleanMark, s.finishInstalls, s.emptyTrash,
		s.replayCommitLog, s.startSyncer} {
		if err := step(); err != nil {
			s.journal.close()
			return err
		}
	}
	return nil
}

// flushPageCache writes back all data that a process has left in the page cache after an unclean stop, because doing
// that file by file would take longer. If it fails, recovery notices from what it reads.
func (s *Store) flushPageCache() {
	if s.clean {
		return
	}
	if root, err := os.Open(s.opts.Dir); err == nil {
		_ = s.disk.SyncAll(root)
		root.Close()
	}
}

func (s *Store) startSyncer() error {
	c, err := s.beginCommitLog()
	if err != nil {
		return err
	}
	if err = startSyncer(s, c); err != nil && c != nil {
		c.file.Close()
	}
	return err
}

// openJournal reads the journal, or creates it if the directory has no logs yet.
func (s *Store) openJournal() (*journal, error) {
	path := filepath.Join(s.opts.Dir, journalFile)
	if err := checkJournalExists(s.opts.Dir); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o640)
	if err != nil {
		return nil, fmt.Errorf("opening the journal: %w", err)
	}
	if f, err = s.uncacheFile(f, 0); err != nil {
		f.Close()
		return nil, err
	}
	j, err := openJournal(s.disk, f, s.space)
	if err == nil {
		j.now = s.opts.Now
	}
	return j, err
}

// checkJournalExists returns an error if a data directory has logs, but no journal.
func checkJournalExists(dir string) error {
	path := filepath.Join(dir, journalFile)
	if !lacksJournal(path) {
		return nil
	}
	names, err := listDirs(filepath.Join(dir, partitionsDir))
	if len(names) > 0 {
		return fmt.Errorf("%s is missing or empty, but there are %d logs: %w", path, len(names), ErrJournalCorrupt)
	}
	return ignoreMissing(err)
}

// lacksJournal reports whether the journal at path is missing, or was never synced.
func lacksJournal(path string) bool {
	if info, err := os.Stat(path); err != nil || info.Size() > int64(len(journalMagic)) {
		return errors.Is(err, os.ErrNotExist)
	}
	text, err := os.ReadFile(path)
	return err == nil && isUnwrittenJournal(text)
}

// Clean reports whether the last process that used the directory stopped cleanly.
func (s *Store) Clean() bool { return s.clean }

func (s *Store) Logs() ([]string, error) {
	names, err := listDirs(filepath.Join(s.opts.Dir, partitionsDir))
	if err != nil {
		return nil, fmt.Errorf("listing the logs: %w", err)
	}
	return names, nil
}

// Open recovers the log with that name, or creates it. The caller becomes its owner, and must not call its methods
// concurrently. Readers are exempt from that.
func (s *Store) Open(name string) (*Log, error) {
	if err := checkLogName(name); err != nil {
		return nil, err
	}
	if err := s.reserveName(name); err != nil {
		return nil, err
	}
	s.waitForPreviousOwner(name)
	s.opening <- struct{}{}
	began := time.Now()
	var l *Log
	err := s.syncer.failure() // recovery would cut off what only the commit log has
	if err == nil {
		err = s.resumeInstall(name)
	}
	if err == nil {
		l, err = recoverLog(s, name)
	}
	s.stats.countRecovery(time.Since(began))
	<-s.opening
	if err == nil {
		err = l.makeDurable()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil {
		delete(s.open, name)
		return nil, fmt.Errorf("opening the log %s: %w", name, err)
	}
	s.open[name] = l
	return l, nil
}

func (s *Store) reserveName(name string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return ErrClosed
	}
	if _, ok := s.open[name]; ok {
		return fmt.Errorf("%s: %w", name, ErrOpen)
	}
	s.open[name] = nil
	return nil
}

func (s *Store) releaseName(name string) {
	s.mu.Lock()
	delete(s.open, name)
	s.mu.Unlock()
}

// markClosed is like releaseName, for a log that was open. It returns the number of this closing.
func (s *Store) markClosed(name string) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closings++
	s.recentlyClosed[name] = s.closings
	delete(s.open, name)
	return s.closings
}

// runInBackground runs f in the background, in the order of the calls.
func (s *Store) runInBackground(f func()) { s.background.run(f) }

// Close syncs everything, marks the stop as clean and releases the directory. It closes logs that are still open; their
// owners must have stopped using them.
func (s *Store) Close() error {
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		return ErrClosed
	}
	s.closed = true
	open := make([]*Log, 0, len(s.open))
	for _, l := range s.open {
		if l != nil {
			open = append(open, l)
		}
	}
	s.mu.Unlock()
	slices.SortFunc(open, func(a, b *Log) int { return strings.Compare(a.name, b.name) }) // so that runs with a Driver can be repeated
	for _, l := range open {
		l.Close()
	}
	s.background.stop()
	s.deleter.close()
	err := s.syncer.stop()
	s.pacer.close()
	if err == nil {
		err = s.endCommitLog()
	}
	s.journal.close()
	s.files.closeAll()
	if err == nil {
		err = s.writeCleanMark()
	}
	if cerr := s.lock.Close(); err == nil {
		err = cerr
	}
	return err
}
