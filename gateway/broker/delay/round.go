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
	// partitions are the target's. parallel means that the staging topic has as many.
	partitions int
	parallel   bool
	batchBytes int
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
	return target{t.ID, t.Name, n, exists && len(staging.Partitions) == n, config.MaxMessageBytes}, config, nil
}

// partitionOf returns the partition for the copy of a record from a staging partition. Between topics of the same size it keeps the
// producer's choice.
func (r target) partitionOf(staged int32, key []byte) int32 {
	if r.parallel || key == nil {
		return staged % int32(r.partitions)
	}
	return model.PartitionOf(key, r.partitions)
}

// deliver begins the transaction of the next round, or of one that has failed, or else asks for a step when there may be one.
func (s *scheduler) deliver(log stagedLog, now time.Time) {
	if s.round == nil && !s.isDue(now) {
		return
	}
	if trusts := s.all.o.TrustsClock; trusts != nil && !trusts() {
		s.wake(now.Add(pollInterval))
		return
	}
	to, config, err := s.findTarget()
	if err == nil && s.round != nil && s.round.target != to {
		s.forget()
		s.wake(now)
		return
	}
	if err == nil && s.round == nil {
		s.take(to, now)
	}
	r := s.round
	if err == nil && r.large != nil {
		defer func() { r.batches = nil }()
		var found bool
		if found, err = s.readLarge(log, now); !found && err == nil {
			return
		}
	}
	if err == nil {
		err = s.checkRound(config, now)
	}
	if err != nil {
		s.fail(err, now)
		s.wake(s.notBefore)
		return
	}
	s.busy = true
	s.txn.commit(*s.producer, r, now, func(next msg.Producer, err error) {
		s.post(func(now time.Time) {
			s.busy = false
			s.sending.Release()
			switch {
			case s.round != r: // it was forgotten meanwhile
			case err != nil:
				s.producer = nil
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

// take makes a round of the records that are due. The first one must be ready.
func (s *scheduler) take(to target, now time.Time) {
	r := &round{target: to, batches: map[int32][]record.Record{}}
	sizes, total, full := map[int32]int{}, 0, false
	taken, cursor := s.schedule.Take(now.UnixMilli(), func(e schedule.Entry) bool {
		if total == 0 && s.copies.isLarge(e) {
			r.large, total = new(e), roundBytes
			return true
		}
		one, ready := s.copies.byOffset[e.Offset]
		p, size := to.partitionOf(s.id.Partition, one.Key), validate.CopySize(&one)
		if full = !ready || total > 0 && (total+size > roundBytes || record.HeaderSize+sizes[p]+size > to.batchBytes); full {
			return false
		}
		s.copies.remove(e)
		r.batches[p], sizes[p], total = append(r.batches[p], one), sizes[p]+size, total+size
		return true
	})
	r.cursor, r.count, r.firstDue = cursor, len(taken), taken[0].Due
	if s.round = r; !full {
		s.notBefore = now.Add(roundInterval)
	}
}

// checkRound returns why the round would fail. Each failed transaction leaves duplicates for read_uncommitted consumers.
func (s *scheduler) checkRound(config *msg.TopicConfig, now time.Time) error {
	to := s.round.target
	for _, p := range s.round.partitions() {
		if s.broker.Leadership(msg.TopicPartition{Topic: to.id, Partition: p}).Leader == msg.NoNode {
			return fmt.Errorf("partition %d of %s has no leader", p, to.name)
		}
		for _, r := range s.round.batches[p] {
			r.Timestamp = now.UnixMilli()
			if bad := validate.CheckRecord(&r, config, now); bad != nil {
				return fmt.Errorf("%s rejects a record: %s; change its configs back, or delete the record", to.name, bad.Message)
			}
			if err := to.checkSize(&r); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r target) checkSize(one *record.Record) error {
	if size := record.HeaderSize + validate.CopySize(one); size > r.batchBytes {
		return fmt.Errorf("a record takes %d bytes, and max.message.bytes of %s is %d: raise that", size, r.name, r.batchBytes)
	}
	return nil
}

func (r *round) partitions() []int32 { return slices.Sorted(maps.Keys(r.batches)) }

// committed ends the round.
func (s *scheduler) committed() {
	s.totals.delivered.Add(int64(s.round.count))
	s.stored, s.round, s.failures, s.untidy = s.round.cursor, nil, 0, true
}
