package importer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/mirror/kinds"
)

// snapshot holds committed offsets of the source, and where its partitions ended after these were read. A job commits its input offsets
// after it has written its output, or in the same transaction, to any topic. So the offsets are committed here only when all partitions
// have passed these ends. Otherwise a job that continues here would skip input whose output is missing.
type snapshot struct {
	offsets *groupOffsets
	// ends are high watermarks: committed output may lie behind another producer's open transaction.
	ends map[place]int64
	// taken is when the offsets were requested.
	taken time.Time
	// final is set in a switchover. Offsets then also go back, as after a reset, or a group would skip records here.
	final bool
	// waitsFor is the partition that was last found not to have passed its end.
	waitsFor atomic.Pointer[string]
}

// takeSnapshot reads the offsets of the source, unless earlier ones still wait: newer ones might never be reached.
func (i *Importer) takeSnapshot(ctx context.Context) error {
	if i.pending.Load() != nil {
		return nil
	}
	s, topics := &snapshot{taken: i.Clock.Now()}, byName(i.copied())
	var unread error
	s.offsets, unread = i.sourceOffsets(ctx, func(topic string) bool { return topics[topic] != nil })
	i.noteGroups(s.offsets)
	all, err := i.compareOffsets(ctx, s.offsets)
	i.warnOfAhead(all)
	if err == nil && s.offsets.complete {
		unread = i.noteTests(ctx, all)
	}
	equal := slices.DeleteFunc(slices.Clone(all), func(c Committed) bool { return !c.isEqual() })
	noted, unnoted := i.noteOffsets(ctx, s.offsets, equal, topics)
	unread = errors.Join(unread, unnoted)
	isDue := func(c Committed) bool { return c.moves(c.Source) || noted != nil && !noted.has(&c) }
	if err == nil && !slices.ContainsFunc(all, isDue) {
		i.problem("committing offsets", nil)
		i.warn(busyGroups)
		return errors.Join(unread, i.recordOffsets(ctx, s.offsets, equal))
	}
	unread = errors.Join(unread, i.restoreOffsets(ctx, s, all))
	if err := i.refresh(ctx, false); err != nil { // the output may be in a new topic
		return errors.Join(unread, err)
	}
	if s.ends, err = i.sourceEnds(ctx, i.copied()); err == nil {
		i.pending.Store(s)
	}
	return errors.Join(unread, err)
}

// moves reports whether to commit an offset here. What a group has committed here itself never goes back.
func (c *Committed) moves(to int64) bool {
	return to > c.Here || !c.used && (to < c.Here || to == c.Source && c.metadata != c.metadataHere)
}

func (c *Committed) isEqual() bool { return c.Here == c.Source && c.metadata == c.metadataHere }

const busyGroups = "groups with members"

func byName(topics []topic) map[string][]*partition {
	all := map[string][]*partition{}
	for _, t := range topics {
		all[t.name] = t.partitions
	}
	return all
}

// awaited returns the first of the partitions that a snapshot waits for, or "". It does not wait for topics that are no longer copied.
func (i *Importer) awaited(s *snapshot) (first string) {
	progress, topics, reached := i.progress, byName(i.copied()), map[place]int64{}
	if i.Link != nil {
		progress = i.Link.Progress
	}
	for _, c := range progress() {
		if c.Verified && c.Failure == "" && !c.Stale {
			reached[place{c.Topic, c.Partition}] = c.Next
		}
	}
	for at, end := range s.ends {
		if next, known := reached[at]; topics[at.topic] != nil && (!known || next < end) {
			if name := at.String(); first == "" || name < first {
				first = name
			}
		}
	}
	return first
}

// commitSnapshot commits the offsets of the snapshot if the records before them are there.
func (i *Importer) commitSnapshot(ctx context.Context) error {
	s := i.pending.Load()
	if s == nil {
		return nil
	}
	if at := i.awaited(s); at != "" {
		s.waitsFor.Store(&at)
		return nil
	}
	i.pending.Store(nil)
	return i.commitOffsets(ctx, s)
}

// settleOffsets copies the offsets of groups for the last time. Those of an import stay pending if the source has got records.
func (i *Importer) settleOffsets(ctx context.Context, ends map[string][]int64) error {
	if i.Link != nil {
		return i.copyFinalOffsets(ctx, ends)
	}
	i.pending.Store(nil)
	return errors.Join(i.takeSnapshot(ctx), i.commitSnapshot(ctx))
}

// errNotLookedAt is the error right after a start.
func errNotLookedAt(topic string) error {
	return fmt.Errorf("the link's coordinator has not looked at topic %s yet", topic)
}

// noteGroups takes over what the source has said of its groups.
func (i *Importer) noteGroups(found *groupOffsets) {
	if found.elsewhere == nil {
		return
	}
	i.groups.Store(found)
	var lines []string
	for _, group := range found.bare {
		if found.groups[group] != nil {
			lines = append(lines, describeRepeats(group))
		}
	}
	i.warn(kinds.Jobs.Name, lines...)
}

func (i *Importer) copyFinalOffsets(ctx context.Context, ends map[string][]int64) error {
	s, copied := &snapshot{taken: i.Clock.Now(), ends: byPlace(ends), final: true}, byName(i.copied())
	for topic := range ends {
		if copied[topic] == nil {
			return errNotLookedAt(topic)
		}
	}
	var err error
	// The group's coordinator may get the marker of a transaction later than the partitions.
	if s.offsets, err = i.sourceOffsets(kadm.RequireStable(ctx), func(topic string) bool { return ends[topic] != nil }); err != nil {
		return err
	}
	i.noteGroups(s.offsets)
	i.warnOfAhead(nil)
	return i.commitOffsets(ctx, s)
}

// commitOffsets commits the offsets of a snapshot, unless later ones were committed. They don't change while a group has members here.
func (i *Importer) commitOffsets(ctx context.Context, s *snapshot) error {
	i.committing.Lock()
	defer i.committing.Unlock()
	if s.taken.Before(i.committed) {
		return nil
	}
	i.committed = s.taken
	if s.final {
		if err := errors.Join(i.deleteOffsets(ctx, s), i.deleteTestOffsets(ctx, s)); err != nil {
			return err
		}
	}
	all, unread := i.compareOffsets(ctx, s.offsets)
	if err := i.loadMovedGroups(ctx); err != nil { // the snapshot may be older than a move
		return err
	}
	all = slices.DeleteFunc(all, func(c Committed) bool { return i.hasMoved(c.Group) })
	var equal, reached, due []Committed
	topics := byName(i.copied())
	for _, c := range all {
		end, exists := s.ends[place{c.Topic, c.Partition}]
		at := min(c.Source, end)
		c.used = c.used && !s.final
		if c.isEqual() {
			equal = append(equal, c)
		}
		if !exists || topics[c.Topic] == nil {
			continue
		}
		moves := c.moves(at)
		if s.offsets.isShare[c.Group] && at != c.Source { // the state belongs to its start offset
			c.metadata = ""
		}
		c.Source = at
		reached = append(reached, c)
		if moves {
			due = append(due, c)
		}
	}
	_, unnoted := i.noteOffsets(ctx, s.offsets, reached, nil) // first, so that a failover never sets back what the link has committed
	done, busy, err := i.setOffsets(ctx, s.offsets, due)
	var lines []string
	if busy != nil {
		lines = append(lines, fmt.Sprintf("group %s has members here, so its offsets stay as they are", SomeOf(busy)))
	}
	i.warn(busyGroups, lines...)
	equal = slices.DeleteFunc(equal, func(c Committed) bool { return slices.Contains(busy, c.Group) })
	return errors.Join(unread, unnoted, err, i.recordOffsets(ctx, s.offsets, append(equal, done...)))
}

// setOffsets gives groups here the offsets in Source, and returns those that were set. busy are the groups with members.
func (i *Importer) setOffsets(ctx context.Context, found *groupOffsets, due []Committed) (done []Committed, busy []string, _ error) {
	commits, starts := map[string]kadm.Offsets{}, map[string]kadm.Offsets{}
	for _, c := range due {
		byGroup := commits
		if found.isShare[c.Group] {
			byGroup = starts
		}
		offsets := byGroup[c.Group]
		offsets.Add(kadm.Offset{Topic: i.here(c.Topic), Partition: c.Partition, At: c.Source, LeaderEpoch: -1, Metadata: c.metadata})
		byGroup[c.Group] = offsets
	}
	busy, failed := i.commit(ctx, commits)
	working, failedShares := i.setStarts(ctx, starts)
	unchanged := slices.Concat(busy, working, failed.groups(), failedShares.groups())
	done = slices.DeleteFunc(due, func(c Committed) bool { return slices.Contains(unchanged, c.Group) })
	return done, append(busy, working...),
		errors.Join(failed.join("committing offsets in "+i.to.name), failedShares.join("setting start offsets in "+i.to.name))
}

// commit commits the offsets of several groups. busy are those with members.
func (i *Importer) commit(ctx context.Context, due map[string]kadm.Offsets) (busy []string, _ groupErrors) {
	var mu sync.Mutex
	failed := groupErrors{}
	var commits sync.WaitGroup
	slots := make(chan struct{}, 8)
	for group, offsets := range due {
		slots <- struct{}{}
		commits.Go(func() {
			defer func() { <-slots }()
			answers, err := i.target.CommitOffsets(ctx, group, offsets)
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				err = answers.Error()
			}
			if errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.IllegalGeneration) || errors.Is(err, kerr.StaleMemberEpoch) {
				busy = append(busy, group)
			} else if err != nil {
				failed.add(group, i.to.explain(err, "Read on the group or its topics"))
			}
		})
	}
	commits.Wait()
	return busy, failed
}
