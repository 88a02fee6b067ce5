package delay

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/delay/schedule"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/due"
	"github.com/troupe/troupe/gateway/validate"
	"github.com/troupe/troupe/gateway/validate/rules"
	"github.com/troupe/troupe/wal/record"
)

const (
	// roundBytes ends a round. Its first record may be larger.
	roundBytes = 1 << 20
	// roundInterval is the least time between the beginnings of two rounds, unless the first was full. It bounds the transactions of a
	// partition.
	roundInterval = 10 * time.Millisecond
)

// target is where copies go, and all that decides how a round is divided into batches.
type target struct {
	id   msg.TopicID
	name string
	// partitions are the target's. parallel means that the staging topic has as many, and byKey that misplaced keys are rejected.
	partitions      int
	parallel, byKey bool
	batchBytes      int
}

// round is what one transaction delivers: a batch for each of some partitions of the target, and the cursor after them.
type round struct {
	target  target
	batches map[int32][]record.Record
	cursor  due.Cursor
	count   int
	// firstDue is the due time of the first record.
	firstDue int64
	// large is the only record, if it was not read ahead. Then batches is only set while an attempt begins.
	large *schedule.Entry
	// failed is the write that has failed in the last attempt, if any: a partition, or cursorWrite.
	failed *int32
}

// findTarget returns the target and its config, as the metadata has them now.
func (s *scheduler) findTarget() (target, *msg.TopicConfig, error) {
	image := s.all.o.Image()
	t, err := validate.DelayTarget(image, s.topic)
	if err != nil {
		return target{}, nil, err
	}
	config := s.all.o.Configs.Topic(image, t)
	staging, exists := image.TopicByID(s.id.Topic)
	n := len(t.Partitions)
	return target{t.ID, t.Name, n, exists && len(staging.Partitions) == n, config.Placement.Rejects, config.MaxMessageBytes}, config, nil
}

// partitionOf returns the partition for the copy of a record from a staging partition.
func (r target) partitionOf(staged int32, offset int64, key []byte) int32 {
	if r.parallel && (key == nil || !r.byKey) { // the producer's choice
		return staged
	}
	return model.SpreadPartition(key, offset+int64(staged), r.partitions)
}

// deliver begins the transaction of the next round, or of one that has failed, or else asks for a step when there may be one.
func (s *scheduler) deliver(log stagedLog, now time.Time) {
	if lifts := s.schedule.Releases() && s.schedule.Empty(); s.round == nil && !lifts && !s.isDue(now) {
		return
	}
	if trusts := s.all.o.TrustsClock; trusts != nil && !trusts() {
		s.wake(now.Add(pollInterval))
		return
	}
	ready, err := s.prepare(log, now)
	if err != nil {
		s.fail(err, now)
		s.wake(s.notBefore)
	} else if ready && s.all.rounds.begin() {
		s.commit(now)
	}
	if r := s.round; r != nil && r.large != nil {
		r.batches = nil
	}
}

// prepare makes sure that there is a round which the target should accept, since each failed transaction leaves duplicates for
// read_uncommitted consumers. If it returns false without an error, it has arranged for another step.
func (s *scheduler) prepare(log stagedLog, now time.Time) (ready bool, _ error) {
	if err := s.all.o.Configs.Node().CheckDelivers(s.all.o.Image()); err != nil {
		return false, err
	}
	to, config, err := s.findTarget()
	if err != nil || !s.knowsSchemas(config, now) {
		return false, err
	}
	var large *record.Record
	if e := s.nextLarge(); e != nil {
		if large, err = s.readLarge(log, *e, now); large == nil {
			return false, err
		}
	}
	check := func(r record.Record) error { return s.broker.CheckDelayed(r, to.name, config, now) }
	if s.round == nil {
		if err := s.take(to, large, check, now); err != nil {
			return false, err
		}
	} else if !s.canRepeat(to, large, check) {
		s.forget()
		s.wake(now)
		return false, nil
	}
	for _, p := range s.round.partitions() {
		if s.broker.Leadership(msg.TopicPartition{Topic: to.id, Partition: p}).Leader == msg.NoNode {
			return false, fmt.Errorf("partition %d of %s has no leader", p, to.name)
		}
	}
	return true, nil
}

// canRepeat gives a round that has failed its large record again, and reports whether it still suits the target.
func (s *scheduler) canRepeat(to target, large *record.Record, check func(record.Record) error) bool {
	r := s.round
	if large != nil {
		r.batches = map[int32][]record.Record{to.partitionOf(s.id.Partition, r.large.Offset, large.Key): {*large}}
	}
	for _, batch := range r.batches {
		if slices.ContainsFunc(batch, func(one record.Record) bool { return check(one) != nil }) {
			return false
		}
	}
	return r.target == to
}

func (s *scheduler) commit(now time.Time) {
	r := s.round
	s.busy = true
	s.txn.commit(*s.producer, r, now, func(next msg.Producer, err error) {
		s.all.rounds.end()
		s.post(func(now time.Time) {
			s.busy = false
			s.sending.Release()
			switch {
			case s.round != r: // it was forgotten meanwhile
			case err != nil:
				s.producer, s.schemasAt = nil, time.Time{}
				s.fail(err, now)
			default:
				s.producer = &next
				s.committed()
			}
		})
	})
}

// isDue reports whether the next record can be delivered now. Otherwise it arranges for a step.
func (s *scheduler) isDue(now time.Time) bool {
	next, found := s.schedule.Next()
	ready := s.copies.isReady(next)
	wait := time.Duration(min(next.Due+1-now.UnixMilli(), (longestSleep+ahead).Milliseconds())) * time.Millisecond
	if found && wait > 0 || s.schedule.Empty() { // nothing is held up
		s.failures = 0
	}
	switch {
	case !found: // reading the log causes the next step
	case wait > ahead:
		s.wake(now.Add(wait - ahead))
	case !ready && len(s.copies.missing) == 0:
		s.wake(now) // for a plan
	case wait > 0:
		s.wake(now.Add(min(wait, ahead/4))) // for the next plan, too
	}
	return found && ready && wait <= 0
}

// take makes a round of the records that are due. The first one must be ready, or be given as large. It fails if that one can be neither
// delivered nor held back.
func (s *scheduler) take(to target, large *record.Record, check func(record.Record) error, now time.Time) (stuck error) {
	r := &round{target: to, batches: map[int32][]record.Record{}}
	first, _ := s.schedule.Next()
	sizes, total, full := map[int32]int{}, 0, false
	taken, cursor := s.schedule.Take(now.UnixMilli(), func(e schedule.Entry) bool {
		one, ready := s.copies.byOffset[e.Offset]
		if large != nil {
			one, ready = *large, e == first
		}
		p, size := to.partitionOf(s.id.Partition, e.Offset, one.Key), rules.CopySize(&one)
		full = !ready || total > 0 && (total+size > roundBytes || record.HeaderSize+sizes[p]+size > to.batchBytes)
		if full {
			return false
		}
		var held bool
		if held, stuck = s.holdBack(one, e, check); stuck != nil {
			return false
		}
		if large == nil {
			s.copies.remove(e)
		}
		if !held {
			r.batches[p], sizes[p], total, r.count = append(r.batches[p], one), sizes[p]+size, total+size, r.count+1
		}
		return true
	})
	if s.schedule.Ended() {
		s.schedule, s.copies = s.schedule.Whole(), copies{}
	} else if len(taken) == 0 {
		return stuck
	}
	if large != nil && r.count > 0 {
		r.large = &first
	}
	s.round, r.cursor, r.firstDue = r, cursor, first.Due
	if !full {
		s.notBefore = now.Add(roundInterval)
	}
	return nil
}

func (r *round) partitions() []int32 { return slices.Sorted(maps.Keys(r.batches)) }

// committed ends the round.
func (s *scheduler) committed() {
	s.totals.delivered.Add(int64(s.round.count))
	s.stored, s.round, s.failures, s.untidy = s.round.cursor, nil, 0, true
}
