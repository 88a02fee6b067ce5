package delay

import (
	"fmt"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/delay/schedule"
	"github.com/troupe/troupe/gateway/due"
	"github.com/troupe/troupe/gateway/validate"
	"github.com/troupe/troupe/wal/record"
)

const (
	// maxHolds bounds the keys of a partition that are held back, however much offset.metadata.max.bytes allows.
	maxHolds = 500
	// reviewInterval is how often rejected records are checked again, and the schemas of a target are refreshed.
	reviewInterval = 5 * time.Second
)

// holdBack reports whether a record that is being taken stays undelivered. With an error it must not be taken.
func (s *scheduler) holdBack(one record.Record, e schedule.Entry, check func(record.Record) error) (held bool, _ error) {
	if s.schedule.Pass(one.Key, e) {
		return true, nil
	}
	rejection := check(one)
	if rejection == nil {
		return false, nil
	}
	limit := min(maxHolds, due.HoldsWithin(s.all.o.Configs.BrokerNumber(s.all.o.Image(), "offset.metadata.max.bytes")))
	if !s.schedule.Hold(one.Key, e, limit) {
		return false, fmt.Errorf("the target rejects offset %d, and only %d keys can be held back: %w; correct that, or raise "+
			"offset.metadata.max.bytes", e.Offset, limit, rejection)
	}
	s.log.Warn().Err(rejection).Int64("offset", e.Offset).
		Msg("the target rejects a delayed record; it waits with the later ones of its key until the target accepts it, or it is deleted")
	return true, nil
}

// review checks the rejected record of the next hold, and releases its key if the target accepts it now, or it was deleted.
func (s *scheduler) review(log stagedLog, now time.Time) error {
	holds := s.schedule.Holds()
	if len(holds) == 0 || s.round != nil || s.schedule.Releases() {
		return nil
	}
	if s.unreviewed == 0 && !now.Before(s.nextReview) {
		s.unreviewed, s.nextReview = len(holds), now.Add(reviewInterval)
	}
	to, config, err := s.findTarget()
	if s.unreviewed == 0 || err != nil {
		s.unreviewed = 0
		s.wake(s.nextReview)
		return nil
	}
	if !s.knowsSchemas(config, now) {
		return nil
	}
	index, state, rejected := min(s.unreviewed, len(holds))-1, log.view.State(), false
	if offset := holds[index].Rejected; offset >= state.LogStart && offset < state.LastStable {
		next, _, err := log.visit(offset, leastRead, func(one *record.Record) int64 {
			rejected = one.Offset == offset && s.broker.CheckDelayed(*one, to.name, config, now) != nil
			return enough
		})
		if err != nil || next == offset {
			s.await(log, offset, now)
			return err
		}
	}
	if !rejected {
		s.schedule, s.copies, s.notBefore = s.schedule.Release(index, state.LogStart), copies{limit: s.copies.limit}, now
	}
	s.unreviewed = index
	s.wake(now)
	return nil
}

// knowsSchemas reports whether this node's view of the schema registry is recent enough to judge records as the target's leaders will.
// Otherwise a step follows when it is.
func (s *scheduler) knowsSchemas(config *msg.TopicConfig, now time.Time) bool {
	if !validate.NeedsSchemas(config) {
		return true
	}
	age := now.Sub(s.schemasAt)
	if age >= reviewInterval && !s.refreshing {
		s.refreshing = true
		go func() {
			s.broker.RefreshSchemas()
			s.post(func(now time.Time) { s.refreshing, s.schemasAt = false, now })
		}()
	}
	return age < 2*reviewInterval
}
