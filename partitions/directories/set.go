package directories

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/partitions"
	"github.com/troupe/troupe/wal"
)

// Directory is one of a node's data directories.
type Directory struct {
	ID, Path string
	// New is set if the directory gets its id when it is opened.
	New bool
	// Err is why the directory can't be used. Its id may be unknown then.
	Err error
}

// Options configure a Set.
type Options struct {
	// Directories are the node's data directories. First is the store of the first one, which is open.
	Directories []Directory
	First       *wal.Store
	// OpenStore opens the store of another directory. failed must be called once when a sync there fails.
	OpenStore func(path string, failed func(error)) (*wal.Store, error)
	// Pinned is a log that always stays in the first directory.
	Pinned string
	// Disk has the file operations of the first directory.
	Disk wal.Disk
	// Fatal is called when a sync in the first directory has failed.
	Fatal func(error)
	// Reopen makes the partition of a log close the log and open it again, if it has it open. It must not block.
	Reopen func(log string)
	// CopyRate returns how many bytes per second may be copied between directories; 0 means no limit.
	CopyRate func() int64
	Clock    clock.Clock
	Log      zerolog.Logger
}

// Set is a node's data directories as one store. It is safe for concurrent use.
type Set struct {
	o         Options
	dirs      []*directory
	placement *placement
	running   sync.WaitGroup // moves
	copying   sync.Mutex     // is held while a log is copied, so that the others wait
	locks     locks          // are taken before mu

	mu     sync.Mutex
	closed bool
	// wanted holds the directories that operators have chosen for logs that don't exist here yet.
	wanted map[string]*directory
	moves  map[string]*move
	moved  map[string]*move // logs whose old copies are still there
	// requested holds when Move was last called for a log, for settleTime.
	requested map[string]time.Time
}

// directory is a Directory in use. The store is nil if it could not be opened.
type directory struct {
	Directory
	store *wal.Store
	logs  atomic.Int64
	// founding is the size of the logs that Found is making.
	founding atomic.Int64
	failed   atomic.Pointer[error]
}

// err returns why the directory can't be used, or nil.
func (d *directory) err() error {
	if err := d.failed.Load(); err != nil {
		return *err
	}
	return nil
}

var _ partitions.Store = (*Set)(nil)

// Open opens all directories except for the first one, which is open. Those that can't be opened are offline. It deletes
// the copies of logs that don't count.
func Open(o Options) (*Set, error) {
	s := &Set{o: o, wanted: map[string]*directory{}, moves: map[string]*move{}, moved: map[string]*move{}}
	s.locks.inUse, s.requested = map[string]*logLock{}, map[string]time.Time{}
	var err error
	if s.placement, err = openPlacement(o.Disk, o.Directories[0].Path, o.Fatal); err != nil {
		return nil, err
	}
	for i := range o.Directories {
		d := &directory{Directory: o.Directories[i]}
		s.dirs = append(s.dirs, d)
		if i == 0 {
			d.store = o.First
			continue
		}
		if d.Err == nil {
			d.store, d.Err = o.OpenStore(d.Path, func(err error) { s.fail(d, err) })
		}
		if d.Err != nil {
			if d.New {
				d.ID = "" // it may have had another one, which was lost
			}
			d.failed.Store(&d.Err)
			o.Log.Error().Err(d.Err).Str("data", d.Path).
				Msg("a data directory can't be used: its partitions are offline until the next start")
		}
	}
	s.reportMissing()
	if err := s.removeStrays(); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// reportMissing logs which directories have logs and are not there.
func (s *Set) reportMissing() {
	for id, logs := range s.placement.count() {
		if s.byID(id) == nil {
			s.o.Log.Error().Str("directory", id).Int("partitions", logs).
				Msg("a data directory with partitions is missing: its disk was replaced, is not mounted, or is not among the given ones; " +
					"replicas that other nodes have are copied from there, and those without others wait for the disk")
		}
	}
}

// Single reports whether all logs are in the first directory, and always will be.
func (s *Set) Single() bool { return len(s.dirs) == 1 && s.placement.empty() }

// removeStrays deletes logs that are not where the placement says. Moves that were interrupted leave them behind, and
// directories that return after their replicas were replaced.
func (s *Set) removeStrays() error {
	if s.Single() {
		return nil // listing many logs takes long
	}
	for _, d := range s.dirs {
		if d.err() != nil {
			continue
		}
		if err := s.removeStraysIn(d); err != nil {
			if d == s.dirs[0] {
				return err
			}
			s.fail(d, err)
		}
	}
	return nil
}

func (s *Set) removeStraysIn(d *directory) error {
	first := s.dirs[0]
	logs, err := d.store.Logs()
	if err != nil {
		return err
	}
	for _, log := range logs {
		at, placed := s.placement.find(log)
		if s.isOnlyCopy(log, d) { // its partition decides whether it is the right replica
			at, placed = d.ID, d != first
			if !placed {
				at = removed
			}
			if err := s.placement.record(log, at); err != nil {
				return err
			}
		}
		if placed && at == d.ID || !placed && d == first {
			d.logs.Add(1)
			continue
		}
		s.o.Log.Info().Str("log", log).Str("data", d.Path).Msg("deleting a copy of a log that is in another data directory")
		if err := d.store.Remove(log); err != nil {
			return err
		}
	}
	return nil
}

// isOnlyCopy reports whether the placement puts a log of d into another directory that has no such log, as an outdated placement does.
func (s *Set) isOnlyCopy(log string, d *directory) bool {
	other := s.dirs[0]
	if at, placed := s.placement.find(log); placed {
		other = s.byID(at)
	}
	return other != nil && other != d && other.err() == nil && !other.store.Has(log)
}

// Close cancels all moves and closes all directories except for the first one.
func (s *Set) Close() error {
	s.mu.Lock()
	s.closed = true
	for _, m := range s.moves {
		m.cancel()
	}
	s.mu.Unlock()
	s.running.Wait()
	var errs []error
	for _, d := range s.dirs[1:] {
		if d.store != nil {
			if err := d.store.Close(); err != nil && d.err() == nil {
				errs = append(errs, fmt.Errorf("closing data directory %s: %w", d.Path, err))
			}
		}
	}
	s.placement.close()
	return errors.Join(errs...)
}

// fail takes a directory offline after an error that it can't recover from, such as a failed sync.
func (s *Set) fail(d *directory, err error) {
	if !d.failed.CompareAndSwap(nil, &err) {
		return
	}
	logs := s.placement.in(d.ID)
	s.o.Log.Error().Err(err).Str("data", d.Path).Int("partitions", len(logs)).
		Msg("a data directory has failed: its partitions are offline until the next start; check the disk")
	for _, log := range logs {
		s.o.Reopen(log) // which returns ErrOffline
	}
}

// byID returns the directory with an id, or nil.
func (s *Set) byID(id string) *directory {
	for _, d := range s.dirs {
		if d.ID == id {
			return d
		}
	}
	return nil
}

// locate returns the directory of a log. It is nil if the log doesn't exist, and also, with lost set, if the directory is
// gone. An error wraps partitions.ErrOffline.
func (s *Set) locate(log string) (d *directory, lost bool, err error) {
	id, placed := s.placement.find(log)
	if !placed {
		if s.dirs[0].store.Has(log) {
			return s.dirs[0], false, nil
		}
		if id, placed = s.placement.find(log); !placed { // else it has just moved
			return nil, false, nil
		}
	}
	if d = s.byID(id); d == nil {
		for _, other := range s.dirs {
			if other.ID == "" { // it may be this one
				return nil, false, offline(log, other)
			}
		}
		return nil, true, nil
	}
	if d.err() != nil {
		return d, false, offline(log, d)
	}
	return d, false, nil
}

func offline(log string, d *directory) error {
	return fmt.Errorf("log %s is in data directory %s: %w: %v", log, d.Path, partitions.ErrOffline, d.err())
}

// Open implements partitions.Store. A new log is created in the directory that has the most room for it.
func (s *Set) Open(log string) (partitions.Log, error) {
	defer s.locks.lock(log)()
	s.finishMove(log)
	d, lost, err := s.locate(log)
	switch {
	case err != nil:
		return nil, err
	case lost:
		return s.openMissing(log)
	case d == nil:
		if d, err = s.create(log, 0); err != nil {
			return nil, err
		}
	}
	return partitions.OnDisk(d.store).Open(log)
}

// create chooses the directory of a new log, and adds its initial size to founding. The caller holds the log's lock.
func (s *Set) create(log string, bytes int64) (*directory, error) {
	s.mu.Lock()
	d := s.wanted[log]
	delete(s.wanted, log)
	if log == s.o.Pinned {
		d = s.dirs[0]
	} else if d == nil || d.err() != nil {
		d = s.choose(bytes)
	}
	d.logs.Add(1) // at once, as others are created at the same time
	d.founding.Add(bytes)
	s.mu.Unlock()
	if d == s.dirs[0] {
		return d, nil
	}
	return d, s.placement.record(log, d.ID)
}

func (s *Set) choose(bytes int64) *directory {
	var usable []*directory
	var from []candidate
	for _, d := range s.dirs {
		if d.err() != nil {
			continue
		}
		c := candidate{logs: int(d.logs.Load())}
		if d.store.Room(1) == nil {
			c.free, _, _ = s.o.Disk.Space(d.Path) // 0 after an error: full
		}
		if bytes > 0 {
			c.free -= d.store.Reserve() + d.founding.Load() + bytes
		}
		usable, from = append(usable, d), append(from, c)
	}
	return usable[choose(from)]
}

// openMissing opens a log whose directory is gone, as an empty one in the first directory. Its owner then knows that the
// replica has lost what it acknowledged. If an operator chose to continue with that, the log stays in the first directory.
func (s *Set) openMissing(log string) (partitions.Log, error) {
	opened, err := partitions.OnDisk(s.o.First).Open(log)
	if err != nil {
		return nil, err
	}
	owner := opened.Owner()
	if owner.Replica == 0 {
		owner = wal.Owner{Forgot: true, Missing: true}
		opened.SetOwner(owner)
	}
	if !owner.Missing {
		if err := s.placement.record(log, removed); err != nil {
			return nil, errors.Join(err, opened.Close())
		}
	}
	return opened, nil
}

// Remove implements partitions.Store. What is in a directory that can't be used is deleted when the directory is back.
func (s *Set) Remove(log string) error {
	s.cancelMove(log, nil)
	defer s.locks.lock(log)()
	d, lost, unusable := s.locate(log)
	if lost {
		d = s.dirs[0] // see openMissing
	}
	if d != nil && unusable == nil {
		d.logs.Add(-1)
		if err := d.store.Remove(log); err != nil {
			return err
		}
	}
	if err := s.removeOldCopy(log); err != nil { // another log with this name must not begin with it
		return err
	}
	if _, placed := s.placement.find(log); placed {
		return s.placement.record(log, removed)
	}
	return nil
}

// Files implements partitions.Store.
func (s *Set) Files() partitions.StoreFiles { return s }

// Room implements partitions.Store, for the first directory.
func (s *Set) Room(n int) error { return s.o.First.Room(n) }

// RoomFor is Room for the directory of a log.
func (s *Set) RoomFor(log string, n int) error {
	d, _, err := s.locate(log)
	if err == nil && d != nil {
		err = d.store.Room(n)
	}
	return err
}

// OutOfSpaceFor reports whether the directory of a log is online and full.
func (s *Set) OutOfSpaceFor(log string) bool {
	d, _, err := s.locate(log)
	return err == nil && d != nil && d.store.OutOfSpace()
}

// Logs lists the logs in all directories that can be used.
func (s *Set) Logs() ([]string, error) {
	var all []string
	for _, d := range s.dirs {
		if d.err() != nil {
			continue
		}
		logs, err := d.store.Logs()
		if err != nil {
			return nil, err
		}
		all = append(all, logs...)
	}
	return all, nil
}

// storeOf returns the store that a log is in, or is created in. The caller holds the log's lock.
func (s *Set) storeOf(log string) (*wal.Store, error) {
	d, lost, err := s.locate(log)
	if err != nil {
		return nil, err
	}
	if d == nil && !lost {
		d, err = s.create(log, 0)
	}
	if d == nil || err != nil {
		return nil, errors.Join(fmt.Errorf("the data directory of %s is missing", log), err)
	}
	return d.store, nil
}

// Receive starts collecting the files of a log that another replica sends, beside the log. If they only fit on another disk, it
// fails, and the log moves there for the next attempt.
func (s *Set) Receive(log string, m wal.Manifest) (*wal.Incoming, error) {
	unlock := s.locks.lock(log)
	store, err := s.storeOf(log)
	unlock()
	if err != nil {
		return nil, err
	}
	in, err := store.Receive(log, m)
	if _, short := errors.AsType[*wal.NoSpaceError](err); short {
		err = errors.Join(err, s.moveToRoom(log, store, m.Bytes()))
	}
	return in, err
}

// Install replaces a log with the files that were received for it.
func (s *Set) Install(log string, m wal.Manifest, hs wal.HardState) error {
	defer s.locks.lock(log)()
	store, err := s.storeOf(log)
	if err != nil {
		return err
	}
	return store.Install(log, m, hs)
}

// Discard deletes the files that were received for a log.
func (s *Set) Discard(log string) error {
	defer s.locks.lock(log)()
	store, err := s.storeOf(log)
	if err != nil {
		return err
	}
	return store.Discard(log)
}
