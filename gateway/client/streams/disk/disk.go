// Package disk keeps the state of a stream processing application on disk, in Pebble. State may then be larger than memory, and an
// instance that restarts reads only the rest of its changelogs.
//
//	storage, err := disk.Open("/var/lib/app/state")
//	if err != nil {
//		return err
//	}
//	defer storage.Close()
//	return streams.New(c, t, streams.WithStorage(storage)).Run(ctx)
//
// All stores share one database, and so its cache and its log. Each has a prefix for its keys. Writes are not synced: the changelogs have
// what a crash loses, and the log's order ensures that it is only the latest writes. While the stores fit into the
// cache, they are read from copies in memory (copies.go).
package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/vfs"
)

var (
	// ErrInUse is returned by Open if the directory is open already, in this process or another.
	ErrInUse = errors.New("another instance uses it: give each instance a directory of its own")
	// ErrCorrupt is returned by Open, or by the first read that meets the damage and by all calls after it.
	ErrCorrupt = errors.New("it is corrupt: delete the directory, and the state is restored from the changelogs")
)

// Option changes how a Storage works.
type Option func(*options)

type options struct {
	cacheBytes int64
	files      vfs.FS
}

const defaultCacheBytes, leastCacheBytes = 64 << 20, 1 << 20

// CacheBytes sets the memory for the cache and the write buffers of all stores together; 64 MiB by default, and at least 1 MiB.
func CacheBytes(n int64) Option { return func(o *options) { o.cacheBytes = n } }

// Storage is a streams.Storage in a directory, for one instance.
type Storage struct {
	dir    string
	lock   *pebble.Lock
	copies *copies
	// damage is the first corruption that was found. A compaction that meets one can't end, so later writes would stall.
	damage atomic.Pointer[error]
	// logFailure is the first failure of a log file (log_guard.go).
	logFailure atomic.Pointer[error]
	// warned is when an error in the background was last logged, in seconds since 1970.
	warned atomic.Int64

	mu sync.RWMutex // is held while db is used, which is nil after Close
	db *pebble.DB
}

// Open opens the state in a directory, which it creates if needed. Nothing else may be kept there.
func Open(dir string, opts ...Option) (*Storage, error) {
	o := options{cacheBytes: defaultCacheBytes, files: vfs.Default}
	for _, set := range opts {
		set(&o)
	}
	switch {
	case dir == "":
		return nil, errors.New("the directory for state has no name")
	case o.cacheBytes < leastCacheBytes:
		return nil, fmt.Errorf("invalid CacheBytes: got %d, want at least %d", o.cacheBytes, leastCacheBytes)
	}
	s := &Storage{dir: dir, copies: newCopies(o.cacheBytes)}
	if err := s.open(o); err != nil {
		s.copies.close()
		return nil, s.describe(err)
	}
	return s, nil
}

func (s *Storage) open(o options) error {
	if err := o.files.MkdirAll(s.dir, 0o700); err != nil {
		return err
	}
	dir, err := filepath.Abs(s.dir) // within a process, locks go by name
	if err != nil {
		return err
	}
	if resolved, err := filepath.EvalSymlinks(dir); err == nil {
		dir = resolved
	}
	names, err := o.files.List(dir)
	if err != nil {
		return err
	}
	if s.lock, err = pebble.LockDirectory(dir, o.files); err != nil {
		if errors.As(err, new(*fs.PathError)) || errors.Is(err, syscall.ENOLCK) {
			return err
		}
		return ErrInUse
	}
	settings := s.settings(o)
	// Without its manifest, a database would begin anew, and take checkpoints from its log.
	settings.ErrorIfNotExists = slices.ContainsFunc(names, func(name string) bool { return strings.HasSuffix(name, ".sst") })
	if s.db, err = pebble.Open(dir, settings); err == nil {
		if failure := s.logFailure.Load(); failure != nil {
			return errors.Join(*failure, s.db.Close(), s.lock.Close())
		}
		return nil
	}
	if errors.Is(err, fs.ErrNotExist) || !errors.As(err, new(syscall.Errno)) {
		err = fmt.Errorf("%w (%w)", ErrCorrupt, err)
	}
	return errors.Join(err, s.lock.Close())
}

func (s *Storage) settings(o options) *pebble.Options {
	buffer := min(o.cacheBytes/4, 64<<20) // write buffers are taken from the cache, and there are usually two
	settings := &pebble.Options{
		FS: guardedFS{o.files, s}, Lock: s.lock, Logger: quiet{s}, Cache: s.copies.cache,
		// Space is freed after Clear also if no more is written.
		FlushDelayDeleteRange: 10 * time.Second,
		MemTableSize:          uint64(buffer), MemTableStopWritesThreshold: 3,
		// With scattered keys, each compaction of the first level rewrites all of the next. So it waits for about as much as that has.
		L0CompactionThreshold: 12, L0StopWritesThreshold: 24, LBaseMaxBytes: 5 * buffer,
		// From this version on, damage within the log is told from its torn end.
		FormatMajorVersion: pebble.FormatWALSyncChunks,
		EventListener: &pebble.EventListener{
			DataCorruption:  func(info pebble.DataCorruptionInfo) { s.noteDamage(info.Details) },
			BackgroundError: s.warn,
		},
	}
	settings.Levels[0].FilterPolicy = bloom.FilterPolicy(10) // the other levels inherit it
	// Flushes and compactions write blocks of rows with less work, and these are read no slower.
	settings.Experimental.EnableColumnarBlocks = func() bool { return false }
	return settings
}

// quiet is Pebble's logger. Pebble calls Fatalf if it can't write its manifest, and can't go on.
type quiet struct{ storage *Storage }

func (quiet) Infof(string, ...any)  {}
func (quiet) Errorf(string, ...any) {}
func (q quiet) Fatalf(format string, args ...any) {
	panic(q.storage.describe(fmt.Errorf(format, args...)))
}

func (s *Storage) describe(err error) error { return fmt.Errorf("state in %s: %w", s.dir, err) }

func (s *Storage) noteDamage(err error) {
	s.damage.CompareAndSwap(nil, new(s.describe(fmt.Errorf("%w (%w)", ErrCorrupt, err))))
}

func (s *Storage) noteLogFailure(err error) {
	if err != nil {
		s.logFailure.CompareAndSwap(nil, new(fmt.Errorf("the directory was deleted, or its disk is full or failing: start the instance "+
			"again when it can write there, and the changelogs restore what is missing (%w)", err)))
	}
}

// warn logs an error of a flush or a compaction, once a minute at most. Pebble repeats these without end, and writes stall meanwhile.
func (s *Storage) warn(err error) {
	if last, now := s.warned.Load(), time.Now().Unix(); now-last >= 60 && s.warned.CompareAndSwap(last, now) {
		slog.Warn("state can't be written to disk; that is retried", "error", s.describe(err))
	}
}

// Close syncs the state and releases the directory. Call it after Run has returned.
func (s *Storage) Close() error {
	s.copies.mu.Lock()
	defer s.copies.mu.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.db == nil {
		return nil
	}
	err := errors.Join(s.db.Close(), s.lock.Close())
	s.copies.close()
	if failure := s.logFailure.Load(); failure != nil {
		err = errors.Join(*failure, err)
	}
	if s.db = nil; err != nil {
		return s.describe(err)
	}
	return nil
}

// use calls f unless the storage is closed or corrupt, or its log has failed.
func (s *Storage) use(f func(*pebble.DB) error) error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.db == nil {
		return s.describe(fs.ErrClosed)
	}
	if failure := s.logFailure.Load(); failure != nil {
		return s.describe(*failure)
	}
	if s.damage.Load() == nil {
		switch err := f(s.db); {
		case err == nil:
			return nil
		case !pebble.IsCorruptionError(err):
			return s.describe(err)
		default:
			s.noteDamage(err)
		}
	}
	return *s.damage.Load()
}
