package delay

import (
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// Stats describes the partitions of a staging topic that a node leads.
type Stats struct {
	Topic string
	// Pending counts the records that wait, and Skipped those without a due time.
	Pending, Skipped int64
	// HeldKeys counts the keys that wait behind a record that the target rejects. Their overdue records are not in Pending.
	HeldKeys int64
	// Overdue is how long ago the next record was due, or 0.
	Overdue time.Duration
	// Failing counts the partitions whose last attempt to deliver has failed.
	Failing int
	// Delivered counts the records since the node's start.
	Delivered int64
}

// totals are the counters of a topic.
type totals struct {
	topic     string
	delivered atomic.Int64
}

// gauges are what a scheduler publishes after each step. nextDue is 0 if no record waits.
type gauges struct {
	pending, skipped, nextDue, heldKeys atomic.Int64
	failing                             atomic.Bool
}

// Stats returns the metrics of the staging topics of which this node has led a partition.
func (all *Schedulers) Stats() map[msg.TopicID]*Stats {
	now := all.o.System.Clock().Now()
	all.mu.Lock()
	defer all.mu.Unlock()
	topics := map[msg.TopicID]*Stats{}
	for id, t := range all.totals {
		topics[id] = &Stats{Topic: t.topic, Delivered: t.delivered.Load()}
	}
	for id, l := range all.running {
		s, g := topics[id.Topic], &l.gauges
		s.Pending, s.Skipped = s.Pending+g.pending.Load(), s.Skipped+g.skipped.Load()
		s.HeldKeys += g.heldKeys.Load()
		if next := g.nextDue.Load(); next != 0 {
			s.Overdue = max(s.Overdue, now.Sub(time.UnixMilli(next)))
		}
		if g.failing.Load() {
			s.Failing++
		}
	}
	return topics
}

func (s *scheduler) publishGauges() {
	var pending, skipped, nextDue, heldKeys int64
	if s.schedule != nil {
		next, _ := s.schedule.Next()
		pending, skipped, nextDue = s.schedule.Whole().Pending(), s.schedule.Whole().Skipped(), next.Due
		heldKeys = int64(len(s.schedule.Holds()))
	}
	if s.round != nil {
		pending, nextDue = pending+int64(s.round.count), s.round.firstDue
	}
	s.gauges.pending.Store(pending)
	s.gauges.skipped.Store(skipped)
	s.gauges.nextDue.Store(nextDue)
	s.gauges.heldKeys.Store(heldKeys)
	s.gauges.failing.Store(s.failures > 0)
}
