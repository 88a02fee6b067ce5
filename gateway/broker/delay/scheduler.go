package delay

import (
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/gateway/broker/delay/schedule"
	"github.com/troupe/troupe/gateway/broker/expand"
	"github.com/troupe/troupe/gateway/due"
)

const (
	// pollInterval is the wait for what nobody announces: a renewed lease, the node's broker, or records that become readable.
	pollInterval = 100 * time.Millisecond
	// longestSleep bounds the wait for a due time, since timers don't follow a clock that is set.
	longestSleep = 10 * time.Second
	// The pause after a failure doubles from firstBackoff to longestBackoff.
	firstBackoff, longestBackoff = 50 * time.Millisecond, 5 * time.Second
)

// scheduler is the actor that delivers the records of one staging partition.
type scheduler struct {
	*lead
	all    *Schedulers
	broker *broker.Broker
	log    zerolog.Logger
	self   actors.Ref
	txn    *transactions
	// decoding is held during a step, and sending during an attempt of a large round. A scheduler may hold sending while it is queued for
	// decoding, but not the reverse.
	decoding, sending *expand.Turn

	// producer is nil until the transactional id is initialized, and after a failure. stored is the cursor that is known to be committed.
	producer *msg.Producer
	stored   due.Cursor
	// schedule is nil until it is built from stored.
	schedule *schedule.Schedule
	copies   copies
	// round was taken from the schedule, and is not known to be committed. busy means that a call of txn is in flight.
	round *round
	busy  bool
	// No call of txn begins before notBefore. failures counts those that have failed in a row.
	notBefore time.Time
	failures  int

	// The first unreviewed holds have yet to be reviewed, and all again at nextReview. The schemas were refreshed at schemasAt.
	unreviewed            int
	nextReview, schemasAt time.Time
	refreshing            bool
	// handoverUntil is set until the previous leader's round was waited for.
	handoverUntil time.Time

	// logStart is the highest log start that the schedule expects. A higher one means that somebody else has deleted records.
	logStart int64
	// untidy means that the log start may be able to advance, which is tried at nextClean.
	untidy    bool
	nextClean time.Time
	// No record before searched has a message id that is still in the window. The one at searched may, if keptSince is its time.
	searched  int64
	keptSince time.Time

	// timer ends at timerAt. alarm waits for the partition at alarmAt.
	timer   clock.Timer
	timerAt time.Time
	alarm   *msg.Alarm
	alarmAt int64
	// wakeAt is the earliest time that the current step has asked for, or zero.
	wakeAt time.Time
}

// event makes a scheduler run a function, if there is one, and then a step. One that was meant for an earlier incarnation is ignored.
type event struct {
	to  *scheduler
	run func(now time.Time)
}

func (event) Bytes() int { return 0 }

func newScheduler(all *Schedulers, l *lead) *scheduler {
	s := &scheduler{lead: l, all: all, broker: all.o.Broker()}
	s.log = all.o.Log.With().Str("topic", l.topic).Int32("partition", l.id.Partition).Logger()
	s.txn = &transactions{o: &all.o, broker: s.broker, staging: l.id, topic: l.topic}
	post := func(granted func()) { s.post(func(time.Time) { granted() }) }
	s.decoding = expand.NewTurn(all.o.Memory, expand.Background, post)
	s.sending = expand.NewTurn(all.large, auth.Principal{Type: "Topic", Name: l.topic}, post)
	return s
}

func (s *scheduler) Started(c *actors.Context) error {
	s.self, s.handoverUntil = c.Self(), s.all.handoverDeadline(c.Now())
	s.post(nil)
	return nil
}

func (s *scheduler) Receive(c *actors.Context, m msg.Message) {
	if e, ok := m.(event); ok && e.to == s && e.run != nil {
		e.run(c.Now())
	}
}

// Idle does a bounded amount of work, and arranges for the next step.
func (s *scheduler) Idle(c *actors.Context) {
	now := c.Now()
	s.wakeAt = time.Time{}
	if partition, view := s.broker.Reader().Led(s.id); partition == nil {
		s.wake(now.Add(pollInterval))
	} else if err := s.step(stagedLog{partition, view, s.decoding}, now); err != nil {
		s.forget()
		s.fail(err, now)
		s.wake(s.notBefore)
	}
	s.decoding.Release()
	if !s.busy && !s.decoding.Queued() {
		s.sending.Release()
	}
	s.publishGauges()
	switch {
	case s.wakeAt.IsZero():
	case !s.wakeAt.After(now):
		s.post(nil)
	case s.timer == nil || s.wakeAt.Before(s.timerAt):
		if s.timer != nil {
			s.timer.Stop()
		}
		s.timer, s.timerAt = c.After(s.wakeAt.Sub(now), event{s, func(time.Time) { s.timer = nil }}), s.wakeAt
	}
}

func (s *scheduler) Stopped(*actors.Context) {
	s.txn.stoppedAt.Store(new(s.all.o.System.Clock().Now()))
	s.decoding.Close()
	s.sending.Close()
	if s.alarm != nil {
		s.alarm.PutOff()
	}
}

// post can be called from any goroutine.
func (s *scheduler) post(run func(now time.Time)) {
	_ = s.self.Post(event{s, run}) // a scheduler that has stopped needs no step
}

// wake asks for a step at a time, at the latest.
func (s *scheduler) wake(at time.Time) {
	if s.wakeAt.IsZero() || at.Before(s.wakeAt) {
		s.wakeAt = at
	}
}

// step works on a partition whose lease this node holds. An error is one of the log.
func (s *scheduler) step(log stagedLog, now time.Time) error {
	state := log.view.State()
	if state.LogStart > s.logStart && !s.busy {
		s.forget()
		s.logStart = state.LogStart
	}
	if s.schedule == nil && state.LogStart >= state.LastStable { // an unused partition needs no coordinators
		s.failures = 0
		s.await(log, state.LastStable, now)
		return nil
	}
	records, copyBytes := s.all.share()
	if s.schedule == nil && s.producer != nil {
		s.schedule, s.copies = schedule.New(s.stored, state.LogStart, state.LastStable, records), copies{}
		s.untidy = true // the previous leader may have delivered all records, and then none is read
	}
	if s.schedule != nil {
		s.schedule.SetCapacity(records)
		s.copies.limit = copyBytes
		if err := s.read(log, now); err != nil {
			return err
		}
		if err := s.review(log, now); err != nil {
			return err
		}
		if err := s.clean(log, now); err != nil {
			return err
		}
	}
	switch {
	case s.busy:
	case now.Before(s.notBefore):
		s.wake(s.notBefore)
	case now.Before(s.handoverUntil):
		s.busy = true
		s.txn.awaitPredecessor(s.handoverUntil, false, func() { s.post(func(time.Time) { s.busy, s.handoverUntil = false, time.Time{} }) })
	case s.producer == nil:
		s.open()
	default:
		s.deliver(log, now)
	}
	return nil
}

// forget drops all that was derived from the log. It is built again from the cursor that the coordinator has then.
func (s *scheduler) forget() {
	s.schedule, s.copies, s.round, s.producer = nil, copies{}, nil, nil
}

// fail pauses the delivery. Failovers cause a few failures in a row, so only later ones are warnings.
func (s *scheduler) fail(err error, now time.Time) {
	backoff := clock.Backoff(firstBackoff, longestBackoff, s.failures)
	s.failures++
	s.notBefore = now.Add(backoff)
	level := zerolog.DebugLevel
	if s.failures%60 == 4 {
		level = zerolog.WarnLevel
	}
	s.log.WithLevel(level).Err(err).Msg("delivering delayed records failed; they stay pending, and the node keeps trying")
}

// open fences other schedulers, and finds out what was delivered.
func (s *scheduler) open() {
	s.busy = true
	s.txn.open(func(p msg.Producer, cursor due.Cursor, err error) {
		s.post(func(now time.Time) {
			if s.busy = false; err != nil {
				s.fail(err, now)
				return
			}
			if s.round != nil && cursor.Equal(s.round.cursor) {
				s.committed()
			} else if !cursor.Equal(s.stored) { // another leader has delivered, or this is the start
				s.forget()
			}
			s.producer, s.stored = &p, cursor
		})
	})
}
