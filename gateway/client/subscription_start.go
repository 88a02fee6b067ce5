package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A group that starts at Latest commits the ends that it has found. Otherwise the next owner of a partition that has had no message yet
// would look for the end again, and skip what was published meanwhile.

// checkBegun notes if none of the topics exists yet. All their partitions then count as new.
func (s *subscription) checkBegun() {
	if s.group.cfg.earliestInNew && s.group.cfg.start.kind == atLatest {
		all, err := s.group.listPartitions(s.ctx)
		s.begun = err == nil && !slices.ContainsFunc(all, func(tp TopicPartition) bool { return !s.missing[tp.Topic] })
	}
}

// place finds the offsets for which partitions wait, until the subscription ends or has to fail.
func (s *subscription) place() error {
	cfg := &s.group.client.cfg
	for backoff := minRejoinBackoff; ; {
		select {
		case <-s.placeNow:
		case <-s.ctx.Done():
			return nil
		}
		err := s.placeOnce()
		switch {
		case err == nil:
			backoff = minRejoinBackoff
			continue
		case !repeatable(err):
			return err
		case backoff == maxRejoinBackoff:
			cfg.lossLog().Warn("partitions are not read until their offsets are found", "group", s.group.name, "error", err)
		}
		_ = cfg.sleep(s.ctx, backoff) // the loop ends with the context
		backoff = min(2*backoff, maxRejoinBackoff)
		signal(s.placeNow)
	}
}

func (s *subscription) placeOnce() error {
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	starts, missing := map[TopicPartition]int64{}, map[TopicPartition]int64{}
	s.mu.Lock()
	s.cancelPlacing = cancel
	cancelWait := s.cancelWait
	for tp, c := range s.cursors {
		if c.needsStart {
			starts[tp] = c.start
		} else if c.outOfRange {
			missing[tp] = c.missing
		}
	}
	s.mu.Unlock()
	var err error
	switch {
	case len(starts) == 0:
	case s.group.cfg.earliestInNew:
		err = s.startWithGroup(ctx, sortedPartitions(starts))
	default:
		err = s.startAtEnds(ctx, starts)
	}
	if err == nil {
		cancelWait()
	}
	for _, tp := range sortedPartitions(missing) {
		if err == nil || repeatable(err) {
			err = cmp.Or(s.skipMissing(ctx, tp, missing[tp]), err)
		}
	}
	return cmp.Or(ctx.Err(), err)
}

func sortedPartitions[V any](m map[TopicPartition]V) []TopicPartition {
	return slices.SortedFunc(maps.Keys(m), compareTopicPartitions)
}

// update changes the cursor of a partition, unless any partition was given up since placeOnce made ctx.
func (s *subscription) update(ctx context.Context, tp TopicPartition, change func(*cursor)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ctx.Err() == nil {
		change(s.cursors[tp])
		s.updatePause(tp)
		s.cancelPoll()
	}
}

// begin lets a partition be read from an offset, or from where its session starts if that is -1.
func (s *subscription) begin(ctx context.Context, tp TopicPartition, offset int64, uncommitted bool) {
	s.update(ctx, tp, func(c *cursor) {
		c.needsStart, c.start = false, -1
		if uncommitted {
			c.start = offset
		}
		if offset >= 0 && !c.sought {
			s.seeks[tp] = offset
		}
	})
}

// uncommittedStarts returns the starts that are left to the member's next commit.
func (s *subscription) uncommittedStarts() map[TopicPartition]int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	starts := map[TopicPartition]int64{}
	for tp, c := range s.cursors {
		if c.start >= 0 {
			starts[tp] = c.start
		}
	}
	return starts
}

var errOffsetPending = errors.New("an open transaction has a committed offset")

// startAtEnds begins partitions at their committed offsets, or else at their ends. found has the ends of an earlier attempt, or -1.
func (s *subscription) startAtEnds(ctx context.Context, found map[TopicPartition]int64) error {
	partitions := sortedPartitions(found)
	committed, err := s.committed(ctx, partitions)
	if errors.Is(err, kerr.UnsupportedVersion) { // the node finds the ends, as it does for clients of its own release
		for _, tp := range partitions {
			s.begin(ctx, tp, -1, false)
		}
		return nil
	} else if err != nil {
		return err
	}
	var fresh []TopicPartition
	var pending error
	for _, tp := range partitions {
		switch o, stable := committed[tp]; {
		case !stable:
			pending = errOffsetPending
		case o.Offset >= 0:
			s.begin(ctx, tp, o.Offset, false)
		default:
			fresh = append(fresh, tp)
		}
	}
	ends, err := s.findEnds(ctx, fresh)
	for tp := range ends {
		if found[tp] >= 0 {
			ends[tp] = found[tp]
		}
		s.update(ctx, tp, func(c *cursor) { c.start = ends[tp] })
	}
	uncommitted := true
	if len(ends) > 0 && !s.group.cfg.manualCommit {
		commitErr := s.commit(ctx, ends)
		if commitErr != nil && s.member.cfg.transactional() {
			return commitErr
		}
		uncommitted = commitErr != nil
	}
	for tp, end := range ends {
		s.begin(ctx, tp, end, uncommitted)
	}
	return cmp.Or(err, pending)
}

// startWithGroup implements EarliestInNewPartitions. The owner of the first partition commits the ends of all, and the others wait for
// that: if each committed its own, a later one would take its partitions for new ones.
func (s *subscription) startWithGroup(ctx context.Context, partitions []TopicPartition) error {
	all, err := s.group.listPartitions(ctx)
	if err != nil {
		return err
	}
	all = slices.Compact(slices.SortedFunc(slices.Values(append(all, partitions...)), compareTopicPartitions))
	committed, err := s.committed(ctx, all)
	if err != nil {
		return err
	}
	s.begun = s.begun || slices.ContainsFunc(all, func(tp TopicPartition) bool {
		o, stable := committed[tp]
		return !stable || o.Offset >= 0
	})
	if !s.begun {
		if partitions[0] != all[0] {
			return fmt.Errorf("the member that has %v has not committed the group's start", all[0])
		}
		ends, err := s.findEnds(ctx, all)
		if err == nil {
			err = s.commit(ctx, ends)
		}
		if err != nil {
			return err
		}
		s.begun = true
		s.group.client.cfg.lossLog().Info("the group has no offsets, and skips the messages that exist now", "group", s.group.name)
		for tp, end := range ends {
			committed[tp] = Offset{Offset: end}
		}
	}
	for _, tp := range partitions {
		if o, stable := committed[tp]; stable {
			s.begin(ctx, tp, o.Offset, false)
		} else {
			err = errOffsetPending
		}
	}
	return err
}

func (s *subscription) committed(ctx context.Context, partitions []TopicPartition) (map[TopicPartition]Offset, error) {
	ctx, cancel := s.group.client.cfg.withTimeout(ctx)
	defer cancel()
	offsets, err := s.session.stableOffsets(ctx, partitions)
	if err == nil && offsets == nil {
		err = kerr.CoordinatorLoadInProgress
	}
	return offsets, wrapError("looking up the offsets of group "+s.group.name, err)
}

func (s *subscription) commit(ctx context.Context, next map[TopicPartition]int64) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	ctx, cancel := s.group.client.cfg.withTimeout(ctx)
	defer cancel()
	return s.session.commit(ctx, next)
}

// findEnds returns the ends that it has found also with an error, so that a partition without a leader holds no other up.
func (s *subscription) findEnds(ctx context.Context, partitions []TopicPartition) (ends map[TopicPartition]int64, failed error) {
	ends = map[TopicPartition]int64{}
	byTopic := groupByTopic(partitions)
	for _, topic := range slices.Sorted(maps.Keys(byTopic)) {
		info, err := s.group.client.Admin().Topic(ctx, topic)
		led := slices.DeleteFunc(byTopic[topic], func(p int32) bool {
			return int(p) >= len(info.Partitions) || info.Partitions[p].Leader < 0
		})
		var offsets map[int32]int64
		if len(led) > 0 {
			offsets, err = s.locate(ctx, topic, led, Latest())
		}
		for p, end := range offsets {
			ends[TopicPartition{topic, p}] = end
		}
		failed = cmp.Or(failed, err)
	}
	for _, tp := range partitions {
		if _, found := ends[tp]; !found && failed == nil {
			failed = errorf(kerr.LeaderNotAvailable, "looking up the end of %v: it has no leader", tp)
		}
	}
	return ends, failed
}

// skipMissing continues a partition whose log does not have an offset, unless the application has sought meanwhile.
func (s *subscription) skipMissing(ctx context.Context, tp TopicPartition, missing int64) error {
	c := s.group.client
	next, err := offsetAfterMissing(ctx, c.backend.(locator), tp, missing)
	if err != nil {
		return err
	}
	current := false
	s.update(ctx, tp, func(c *cursor) { current = c.outOfRange })
	if !current {
		return nil
	}
	if err := c.cfg.reportSkip(s.group.name, tp, missing, next); err != nil {
		return err
	}
	s.update(ctx, tp, func(c *cursor) {
		if c.outOfRange {
			c.outOfRange, s.seeks[tp], s.skips[tp] = false, next, next
		}
	})
	return nil
}
