package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/mirror/orphans"
)

// A restore or a forced recovery may leave a copy without records that the source still has. The lanes compare only the end of a log, and
// offsets without records look like those of markers. Such a loss shows in the leader epoch (msg.FollowsLoss). The copy is then searched
// once, and a link stores the result in its ledger, where it holds until the next loss.

// search is the result for a partition.
type search struct {
	// epoch is the leader epoch of the copy at that time.
	epoch int32
	// gapEnd is an offset after the last missing record, or 0 if the copy is whole.
	gapEnd int64
}

const searchKind = "whole/1 "

func searchKey(t kadm.TopicDetail, partition int32) string {
	return fmt.Sprintf("%s %d", msg.TopicID(t.ID), partition)
}

// lastSearch returns the result that still holds, if there is one.
func lastSearch(entries map[string]string, t kadm.TopicDetail, partition int32) (s search, holds bool) {
	_, err := fmt.Sscan(entries[searchKey(t, partition)], &s.epoch, &s.gapEnd)
	return s, err == nil && !msg.FollowsLoss(t.Partitions[partition].LeaderEpoch-s.epoch)
}

// suspects returns the partitions of a copy that were restored or recovered.
func suspects(t kadm.TopicDetail) (partitions []int32) {
	for number, p := range t.Partitions {
		if msg.FollowsLoss(p.LeaderEpoch) {
			partitions = append(partitions, number)
		}
	}
	slices.Sort(partitions)
	return partitions
}

// DescribeGaps names the partitions in which a search has found a gap.
func DescribeGaps(partitions []string) string {
	return fmt.Sprintf("the copy of %s has a gap since a restore or a forced recovery, and lacks records that the source has: delete the "+
		"topic here, and it is copied anew, without the offsets of groups that only this cluster has", SomeOf(partitions))
}

// Gaps returns the partitions of some copies that have a gap, and those that may have one, and are not searched yet.
func (s *Standby) Gaps(ctx context.Context, copies []string) (gapped, unsearched []string, _ error) {
	topics, err := s.i.target.ListTopics(ctx, copies...)
	entries, unread := s.i.moves.below(ctx, searchKind)
	for _, t := range topics {
		for _, p := range suspects(t) {
			if last, holds := lastSearch(entries, t, p); !holds {
				unsearched = append(unsearched, place{t.Topic, p}.String())
			} else if last.gapEnd > 0 {
				gapped = append(gapped, place{t.Topic, p}.String())
			}
		}
	}
	return gapped, unsearched, errors.Join(err, topics.Error(), unread)
}

// watchGaps searches a link's copies while this node coordinates.
func (i *Importer) watchGaps(ctx context.Context) {
	for ok := true; ok; ok = clock.Sleep(ctx, i.Clock, refreshEvery) {
		var copies []*places
		if i.coordinates() {
			for _, t := range i.copied() {
				copies = append(copies, t.places.Load())
			}
		}
		_, err := i.findGaps(ctx, copies)
		i.problem("searching restored copies for gaps", err)
	}
}

// findGaps returns the partitions with a gap. It uses a link's results, and as a link it stores them.
func (i *Importer) findGaps(ctx context.Context, copies []*places) (gapped []string, failed error) {
	load := sync.OnceValues(func() (map[string]string, error) { return i.moves.below(ctx, searchKind) })
	for _, at := range copies {
		for _, p := range suspects(at.to) {
			entries, err := load()
			if err != nil && !isDenial(err) {
				return nil, err
			}
			name := place{at.to.Topic, p}.String()
			if hasGap, err := i.search(ctx, at, p, entries); err != nil {
				failed = cmp.Or(failed, fmt.Errorf("%s: %w", name, err))
			} else if hasGap {
				gapped = append(gapped, name)
			}
		}
	}
	return gapped, failed
}

// search reports whether a partition has a gap. That ends when the source deletes those records, too.
func (i *Importer) search(ctx context.Context, at *places, partition int32, entries map[string]string) (bool, error) {
	last, holds := lastSearch(entries, at.to, partition)
	if holds && last.gapEnd == 0 {
		return false, nil
	}
	c := i.comparison(i.sourceClient, at, partition)
	start, _, err := c.source.bounds(ctx)
	if err != nil {
		return false, err
	}
	if holds && last.gapEnd > start {
		return true, nil
	}
	now := search{epoch: at.to.Partitions[partition].LeaderEpoch}
	if !holds {
		now.gapEnd, err = c.findGap(ctx)
	}
	if err = cmp.Or(err, i.confirm(ctx)); err == nil && i.Link != nil {
		err = i.moves.store(ctx, map[string]string{searchKind + searchKey(at.to, partition): fmt.Sprint(now.epoch, now.gapEnd)})
	}
	return now.gapEnd > 0, err
}

// findGap returns an offset after the last record that only the source has, or 0. It reads all of the copy, and the source only where the
// copy has no records. In a compacted partition a missing record counts unless a later one has replaced it.
func (c *comparison) findGap(ctx context.Context) (gapEnd int64, _ error) {
	_, end, err := c.here.bounds(ctx)
	if err != nil {
		return 0, err
	}
	if c.policy.compacts {
		if differs, err := c.keysDiffer(ctx, end); !differs {
			return 0, err
		}
		return end, nil
	}
	here, source := newCursor(c.here, 0, c.memory), newCursor(c.source, 0, c.memory)
	checkHole := func(from, to int64) error {
		from = max(from, here.start)
		if from >= to {
			return nil
		}
		r, err := source.first(ctx, from, to)
		if r != nil {
			gapEnd = to
		}
		return err
	}
	next := int64(0)
	for here.next < end {
		if err := here.fetch(ctx, end); err != nil {
			return 0, err
		}
		for _, b := range here.batches {
			if err := checkHole(next, min(b.BaseOffset(), end)); err != nil {
				return 0, err
			}
			next = b.LastOffset() + 1
		}
	}
	err = checkHole(next, end)
	return gapEnd, err
}

// keysDiffer is checkKeys for a copy that may also lack a tombstone which the source still has, together with the deleted value. Its own
// compaction removes that value first.
func (c *comparison) keysDiffer(ctx context.Context, end int64) (bool, error) {
	c.missed = map[orphans.Key]int64{}
	if err := c.checkKeys(ctx, end); isMismatch(err) {
		return true, nil
	} else if err != nil || len(c.missed) == 0 {
		return false, err
	}
	undeleted := map[orphans.Key]bool{}
	err := newCursor(c.here, 0, c.memory).drain(ctx, func(r *summary) bool {
		if tombstone, missed := c.missed[r.key]; missed && r.hasKey && r.offset < tombstone && !r.tombstone {
			undeleted[r.key] = true
		} else {
			delete(undeleted, r.key)
		}
		return true
	})
	return err == nil && len(undeleted) > 0, err
}
