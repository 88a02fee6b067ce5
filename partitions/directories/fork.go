package directories

import (
	"errors"
	"fmt"

	"github.com/troupe/troupe/wal"
)

// Fork creates a log with the records of an offer. It is in the same directory as the offered log, as they share files.
func (s *Set) Fork(log string, from *wal.Offer, p wal.ForkPlan) (last, term uint64, err error) {
	defer s.locks.lock(log)()
	for _, d := range s.dirs {
		if d.store != from.Store() {
			continue
		}
		if d != s.dirs[0] {
			if err := s.placement.record(log, d.ID); err != nil {
				return 0, 0, err
			}
		}
		if last, term, err = d.store.Fork(log, from, p); err == nil {
			d.logs.Add(1)
		} else if d != s.dirs[0] {
			err = errors.Join(err, s.placement.record(log, removed))
		}
		return last, term, err
	}
	return 0, 0, fmt.Errorf("forking to %s: the log is in no data directory of this node", log)
}

// Found creates a log with records from outside, in the directory that has the most room for it. Opening the log waits for that.
func (s *Set) Found(log string, p wal.FoundPlan) (last uint64, err error) {
	defer s.locks.lock(log)()
	d, _, err := s.locate(log)
	isNew := d == nil
	if err == nil && isNew {
		d, err = s.create(log, p.Bytes)
		defer d.founding.Add(-p.Bytes)
	}
	if err != nil {
		return 0, err
	}
	if last, err = d.store.Found(log, p); err != nil && isNew {
		d.logs.Add(-1)
		if d != s.dirs[0] {
			err = errors.Join(err, s.placement.record(log, removed))
		}
	}
	return last, err
}
