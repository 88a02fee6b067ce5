package point

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/troupe/troupe/actors/msg"
)

// Topic is the source of a copy. Its slices have one item for each partition.
type Topic interface {
	// Positions returns where the partitions stand now.
	Positions() ([]msg.Position, error)
	// Committing returns those of the producers whose open transaction may have a commit marker in some partition by now.
	Committing(open []msg.OpenTransaction) (producers map[int64]bool, err error)
	// Wait pauses for a moment because of a transaction, or returns an error to give up.
	Wait(partition int, t msg.OpenTransaction) error
	// Survey carries out the surveys, each with a Surveyor.
	Survey([]msg.Survey) ([]msg.Findings, error)
}

// Point is where a copy ends.
type Point struct {
	// Partitions have no LogStart.
	Partitions []msg.ForkPoint
	// Warning, if it is not empty, says why the copy may have part of a transaction all the same.
	Warning string
}

// Now returns the point of a copy of the present. It reads only what is written while it runs, and what follows Position.From.
func Now(t Topic) (Point, error) {
	starts, err := t.Positions()
	if err != nil {
		return Point{}, err
	}
	// Commits before the starts are not surveyed, so all their markers have to be before the ends.
	if err := awaitMarkers(t); err != nil {
		return Point{}, err
	}
	ends, err := t.Positions()
	if err != nil {
		return Point{}, err
	}
	surveys := make([]msg.Survey, len(ends))
	for p, start := range starts {
		surveys[p] = msg.Survey{From: start.From, End: ends[p].End}
		if start.From == start.End {
			surveys[p].Open = start.Open
		}
	}
	return resolve(t, surveys)
}

// ErrInvalidEnd means that a partition has not reached the end that was asked for.
var ErrInvalidEnd = errors.New("invalid offset")

// At returns the latest point that is nowhere after the ends. An end of -1 is the high watermark. If one side of the ends has no
// transactions, it reads only that. Otherwise it reads the whole topic, and again each time that the ends have to be lowered.
func At(t Topic, ends []int64) (Point, error) {
	now, err := t.Positions()
	if err != nil {
		return Point{}, err
	}
	surveys := make([]msg.Survey, len(ends))
	for p, end := range ends {
		if end == -1 {
			end = now[p].End
		}
		if end < 0 || end > now[p].End {
			return Point{}, fmt.Errorf("%w for partition %d: got %d, want at most its end, %d", ErrInvalidEnd, p, end, now[p].End)
		}
		surveys[p] = msg.Survey{From: -1, End: end}
	}
	if at, ok, err := probe(t, surveys); ok || err != nil {
		return at, err
	}
	return resolve(t, surveys)
}

// probe reads the shorter side of the ends. If that has no batch of a transaction, none is open at the ends, and they are the point.
//
// The side after the ends proves that only if no transaction is open now. The side before them does only if compaction hasn't removed
// batches there.
func probe(t Topic, surveys []msg.Survey) (at Point, ok bool, err error) {
	now, err := t.Positions() // a transaction with a marker before the ends has all its records before these
	if err != nil {
		return at, false, err
	}
	var before, after int64
	var compacted, open bool
	for p, s := range surveys {
		before, after = before+s.End-now[p].Start, after+now[p].End-s.End
		compacted, open = compacted || now[p].Compacted, open || len(now[p].Open) > 0
	}
	if compacted && open {
		return at, false, nil
	}
	probes := make([]msg.Survey, len(surveys))
	for p, s := range surveys {
		end := msg.ForkPoint{End: s.End}
		probes[p] = msg.Survey{From: s.End, End: s.End, To: now[p].End, Probe: true}
		if open || !compacted && before < after {
			probes[p].From, probes[p].To = -1, s.End
			end.Revoked = new(now[p].Start) // in case that compaction begins meanwhile
		}
		at.Partitions = append(at.Partitions, end)
	}
	found, err := t.Survey(probes)
	return at, err == nil && !slices.ContainsFunc(found, func(f msg.Findings) bool { return f.Transactional }), err
}

// awaitMarkers returns when each transaction that had a commit marker at its call has all of them.
func awaitMarkers(t Topic) error {
	var waiting [][]msg.OpenTransaction
	for {
		now, err := t.Positions()
		if err != nil {
			return err
		}
		first := waiting == nil
		for p, at := range now {
			if first {
				waiting = append(waiting, slices.Clone(at.Open))
			}
			waiting[p] = slices.DeleteFunc(waiting[p], func(o msg.OpenTransaction) bool { return !slices.Contains(at.Open, o) })
		}
		open := slices.Concat(waiting...)
		if len(open) == 0 {
			return nil
		}
		committing, err := t.Committing(open)
		if err != nil {
			return err
		}
		for p := range waiting {
			waiting[p] = slices.DeleteFunc(waiting[p], func(o msg.OpenTransaction) bool { return !committing[o.ProducerID] })
		}
		p := slices.IndexFunc(waiting, func(open []msg.OpenTransaction) bool { return len(open) > 0 })
		if p < 0 {
			return nil
		}
		if err := t.Wait(p, waiting[p][0]); err != nil {
			return err
		}
	}
}

// resolve lowers the ends of the surveys until no transaction has both a commit marker before them and records after them.
func resolve(t Topic, surveys []msg.Survey) (Point, error) {
	if err := awaitMarkers(t); err != nil {
		return Point{}, err
	}
	now, err := t.Positions()
	if err != nil {
		return Point{}, err
	}
	excluded := map[int64]msg.Commit{}
	for {
		sent := maps.Clone(excluded) // a request that has timed out may still be read
		for p := range surveys {
			surveys[p].To, surveys[p].Excluded = now[p].End, sent
		}
		found, err := t.Survey(surveys)
		if err != nil {
			return Point{}, err
		}
		last := map[int64]msg.Commit{}
		for p, f := range found {
			surveys[p].End = f.End
			merge(last, f.Last, func(known, c msg.Commit) bool { return known.Before(c) })
			merge(excluded, f.Beyond, func(known, c msg.Commit) bool { return c.Before(known) })
		}
		if splits(last, excluded) {
			continue
		}
		points := make([]msg.ForkPoint, len(found))
		for p := range found {
			points[p] = Conclude(&found[p], last)
		}
		return Point{Partitions: points, Warning: warnOfUnmatched(found, last)}, nil
	}
}

func merge(into, from map[int64]msg.Commit, replaces func(known, c msg.Commit) bool) {
	for producer, c := range from {
		if known, ok := into[producer]; !ok || replaces(known, c) {
			into[producer] = c
		}
	}
}

// splits reports whether a commit before the ends is excluded.
func splits(last, excluded map[int64]msg.Commit) bool {
	for producer, c := range last {
		if first, ok := excluded[producer]; ok && !c.Before(first) {
			return true
		}
	}
	return false
}

// Conclude returns the point of a partition, if the copy has each producer's commits up to the one in last.
func Conclude(f *msg.Findings, last map[int64]msg.Commit) msg.ForkPoint {
	point := msg.ForkPoint{End: f.End, Revoked: f.Emptied}
	for _, o := range f.Open {
		if !commits(o, last) {
			o.Commit = nil
		}
		if o.Commit == nil && !f.Aborted[o.ProducerID] {
			point.Revoked = lowest(point.Revoked, o.FirstOffset)
		}
		point.Open = append(point.Open, o)
	}
	return point
}

// commits reports whether a copy commits a transaction that is open at its end.
func commits(o msg.OpenTransaction, last map[int64]msg.Commit) bool {
	c, ok := last[o.ProducerID]
	return ok && o.Commit != nil && !c.Before(*o.Commit)
}

func lowest(known *int64, offset int64) *int64 {
	if known != nil && *known < offset {
		return known
	}
	return &offset
}
