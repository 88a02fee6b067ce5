package directories

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/troupe/troupe/wal"
)

// settleTime is how long Balance leaves a log alone after a move was requested. So it neither undoes an operator's move at once, nor
// repeats a failing move while other logs could make room.
const settleTime = time.Hour

// Balance moves one log from a disk that fills up to a disk with more room, and waits until that move or ctx has ended. It returns
// false if no move would help, or another is in progress. sizes is called only if a disk is short of space, and leaves out
// Options.Pinned.
func (s *Set) Balance(ctx context.Context, sizes func() []LogSize) bool {
	s.mu.Lock()
	maps.DeleteFunc(s.requested, func(_ string, at time.Time) bool { return s.o.Clock.Now().Sub(at) >= settleTime })
	busy := len(s.moves) > 0
	s.mu.Unlock()
	if busy {
		return false
	}
	r, found := planRelief(s.measure(sizes))
	if !found || s.Move(r.Log, r.to.path) != nil { // a directory has just failed, which it reports, or the node stops
		return false
	}
	s.o.Log.Info().Str("log", r.Log).Int64("bytes", r.Bytes).Str("from", r.from.path).Str("to", r.to.path).Int64("free", r.from.free).
		Msg("moving a log to a data directory with more free space")
	s.mu.Lock()
	m := s.moves[r.Log]
	s.mu.Unlock()
	if m != nil {
		select {
		case <-m.wanted.Done():
		case <-ctx.Done():
		}
	}
	return true
}

// Stranded returns the logs on full disks if Balance can do no more, so that only a move to another node makes room. A node with one
// directory has none, since its Space shows the shortage.
func (s *Set) Stranded(sizes func() []LogSize) []LogSize {
	s.mu.Lock()
	busy := len(s.moves) > 0
	s.mu.Unlock()
	full := s.OutOfSpace()
	if len(s.dirs) == 1 || len(full) == 0 || busy {
		return nil
	}
	if _, found := planRelief(s.measure(sizes)); found {
		return nil
	}
	return slices.DeleteFunc(sizes(), func(l LogSize) bool { return !slices.Contains(full, s.Place(l.Log).Path) })
}

// moveToRoom starts moving a log to the disk with the most room, if the files of another replica fit there beside it. A new replica gets
// its disk before its size is known, and Balance would not help: that disk need not be short of space.
func (s *Set) moveToRoom(log string, from *wal.Store, incoming int64) error {
	if log == s.o.Pinned || s.isSettling(log) {
		return nil
	}
	var to *directory
	most := incoming + from.SegmentBytes(log)
	for i, status := range s.Status() {
		if d := s.dirs[i]; status.Total > 0 && d.store != from && d.spare(status) >= most {
			to, most = d, d.spare(status)
		}
	}
	if to == nil {
		return nil
	}
	s.o.Log.Info().Str("log", log).Int64("bytes", incoming).Str("to", to.Path).
		Msg("moving a log to a data directory with room for its leader's files")
	if err := from.Discard(log); err != nil {
		return err
	}
	return s.Move(log, to.Path)
}

// measure returns the usage of the directories that are online, or nothing if their free space alone rules out a move.
func (s *Set) measure(sizes func() []LogSize) []usage {
	var disks []usage
	var short []int64
	var most int64
	for i, status := range s.Status() {
		if status.Total <= 0 {
			continue
		}
		free := s.dirs[i].spare(status)
		disks, most = append(disks, usage{path: status.Path, free: free}), max(most, free)
		if float64(status.Total-free) > relieveAbove*float64(status.Total) {
			short = append(short, free)
		}
	}
	if len(short) == 0 || float64(most) <= leastGain*float64(slices.Min(short)) {
		return nil
	}
	for _, size := range sizes() {
		path := s.Place(size.Log).Path
		if i := slices.IndexFunc(disks, func(u usage) bool { return u.path == path }); i >= 0 {
			disks[i].used += size.Bytes
			if !s.isSettling(size.Log) {
				disks[i].movable = append(disks[i].movable, size)
			}
		}
	}
	return disks
}

func (s *Set) isSettling(log string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, settling := s.requested[log]
	return settling
}
