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

// Now returns the point of a copy of the present. It reads only what is written while it runs, and what follows Position.From.
// The points have no LogStart.
func Now(t Topic) ([]msg.ForkPoint, error) {
	starts, err := t.Positions()
	if err != nil {
		return nil, err
	}
	// Commits before the starts are not surveyed, so all their markers have to be before the ends.
	if err := awaitMarkers(t); err != nil {
		return nil, err
	}
	ends, err := t.Positions()
	if err != nil {
		return nil, err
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

// At returns the latest point that is nowhere after the ends. An end of -1 is the high watermark. It reads the whole topic.
func At(t Topic, ends []int64) ([]msg.ForkPoint, error) {
	now, err := t.Positions()
	if err != nil {
		return nil, err
	}
	surveys := make([]msg.Survey, len(ends))
	for p, end := range ends {
		if end == -1 {
			end = now[p].End
		}
		if end < 0 || end > now[p].End {
			return nil, fmt.Errorf("%w for partition %d: got %d, want at most its end, %d", ErrInvalidEnd, p, end, now[p].End)
		}
		surveys[p] = msg.Survey{From: -1, End: end}
	}
	return resolve(t, surveys)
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
func resolve(t Topic, surveys []msg.Survey) ([]msg.ForkPoint, error) {
	if err := awaitMarkers(t); err != nil {
		return nil, err
	}
	now, err := t.Positions()
	if err != nil {
		return nil, err
	}
	excluded := map[int64]msg.Commit{}
	for {
		sent := maps.Clone(excluded) // a request that has timed out may still be read
		for p := range surveys {
			surveys[p].To, surveys[p].Excluded = now[p].End, sent
		}
		found, err := t.Survey(surveys)
		if err != nil {
			return nil, err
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
		return points, nil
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
		if c, ok := last[o.ProducerID]; !ok || o.Commit != nil && c.Before(*o.Commit) {
			o.Commit = nil
		}
		if o.Commit == nil && !f.Aborted[o.ProducerID] {
			point.Revoked = lowest(point.Revoked, o.FirstOffset)
		}
		point.Open = append(point.Open, o)
	}
	return point
}

func lowest(known *int64, offset int64) *int64 {
	if known != nil && *known < offset {
		return known
	}
	return &offset
}
