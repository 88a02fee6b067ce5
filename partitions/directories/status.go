package directories

import (
	"fmt"
	"slices"

	"github.com/troupe/troupe/partitions"
	"github.com/troupe/troupe/wal"
)

// Status is the state of a data directory.
type Status struct {
	Path string
	// Err is why the directory is offline, or nil.
	Err error
	// Total and Free are the size and the free space of its disk in bytes, or -1 if they are unknown.
	Total, Free int64
}

// Status returns the state of each directory, the first one first.
func (s *Set) Status() []Status {
	var all []Status
	for _, d := range s.dirs {
		st := Status{Path: d.Path, Err: d.err(), Total: -1, Free: -1}
		if free, total, err := s.o.Disk.Space(d.Path); err == nil && st.Err == nil {
			st.Total, st.Free = total, free
		}
		all = append(all, st)
	}
	return all
}

// Full reports whether a directory that is online has no room for records. It checks every directory, since that also takes a
// read-only one offline.
func (s *Set) Full() (full bool) {
	for _, d := range s.dirs {
		if d.err() == nil {
			err := d.store.Room(1)
			full = full || err != nil && d.err() == nil
		}
	}
	return full
}

// LowOnSpace returns the paths of the directories that are online and nearly full.
func (s *Set) LowOnSpace() []string { return s.pathsWhere((*wal.Store).LowOnSpace) }

// OutOfSpace returns the paths of the directories that are online and full.
func (s *Set) OutOfSpace() []string { return s.pathsWhere((*wal.Store).OutOfSpace) }

func (s *Set) pathsWhere(holds func(*wal.Store) bool) (paths []string) {
	for _, d := range s.dirs {
		if d.err() == nil && holds(d.store) {
			paths = append(paths, d.Path)
		}
	}
	return paths
}

// HasFailed reports whether a directory is offline. Unlike Status, it touches no disk.
func (s *Set) HasFailed() bool {
	return slices.ContainsFunc(s.dirs, func(d *directory) bool { return d.err() != nil })
}

// Place is where a log is.
type Place struct {
	// Path is the log's directory. It is "" if the directory is missing.
	Path string
	// Next is the directory to which the log is being moved, or "". Copied is how many bytes are there.
	Next   string
	Copied int64
}

// Place returns where a log is, or where it will be created.
func (s *Set) Place(log string) Place {
	s.mu.Lock()
	m, wanted := s.moves[log], s.wanted[log]
	s.mu.Unlock()
	if _, placed := s.placement.find(log); !placed && m == nil && wanted == nil {
		return Place{Path: s.dirs[0].Path} // locate would wait for the journal, and so for a disk that hangs
	}
	var p Place
	d, lost, err := s.locate(log)
	switch {
	case d != nil:
		p.Path = d.Path
	case wanted != nil:
		p.Path = wanted.Path
	case !lost && err == nil:
		p.Path = s.dirs[0].Path
	}
	if m != nil {
		p.Next, p.Copied = m.to.Path, m.copied.Load()
	}
	return p
}

// Offline returns why a log can't be used because of its directory, or nil.
func (s *Set) Offline(log string) error {
	if _, placed := s.placement.find(log); !placed {
		return nil // it is in the first directory, if anywhere
	}
	_, lost, err := s.locate(log)
	if lost {
		return fmt.Errorf("the data directory of log %s is missing: %w", log, partitions.ErrOffline)
	}
	return err
}

// Stats returns the sums of the metrics of all directories.
func (s *Set) Stats() wal.Stats {
	var sum wal.Stats
	for _, d := range s.dirs {
		if d.store != nil {
			sum.Add(d.store.Stats())
		}
	}
	return sum
}
