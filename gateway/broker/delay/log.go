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

// readBytes is about how much one step reads, and decodes, for each of its purposes.
const readBytes = 512 << 10

// stagedLog is a staging partition that this node leads.
type stagedLog struct {
	partition msg.Partition
	view      msg.View
}

// visit passes on the committed records from an offset on, until f returns false, and returns where to continue. It ends with the batch
// that reaches size bytes. If it has not advanced, the log is closed or has no more records. A record is only valid during the call.
func (l stagedLog) visit(from int64, size int, f func(*record.Record) bool) (next int64, _ error) {
	read, err := l.view.Read(msg.ReadRequest{Offset: from, MaxBytes: size, AtLeastOne: true, Isolation: msg.ReadCommitted, Later: true})
	if err != nil {
		return from, fmt.Errorf("reading offset %d: %w", from, err)
	}
	defer read.Release()
	if state := l.view.State(); read.Bytes == 0 && !state.Idle { // the topic was compacted before it became a staging topic
		return state.LastStable, nil
	}
	read.Counter, next = nil, from // no consumer gets these bytes
	var current record.Record      // one for all, as there can be millions
	for run, err := range msg.Runs(&read, from, 0) {
		if err == nil && len(run.Bytes) > 0 {
			for current, err = range record.Batch(run.Bytes).Records() {
				if size -= len(current.Key) + len(current.Value) + len(current.Headers); err != nil {
					break
				}
				if current.Offset >= from && !f(&current) {
					return current.Offset + 1, nil
				}
			}
		}
		if err != nil {
			return from, fmt.Errorf("reading offset %d: %w", next, err)
		}
		if next = run.Next; size < 0 {
			break
		}
	}
	return next, nil
}

// await asks for a step when the partition can be read at an offset. That opens it, if it is idle and has records there.
func (s *scheduler) await(log stagedLog, offset int64) {
	if s.alarm != nil && !s.alarm.Expired() && s.alarmAt <= offset {
		return
	}
	if s.alarm != nil {
		s.alarm.PutOff()
	}
	s.alarm, s.alarmAt = &msg.Alarm{To: s.self, With: event{to: s}}, offset
	wait := &msg.Wait{Offset: offset, Isolation: msg.ReadCommitted, Epoch: log.view.State().Epoch, Waiter: s.alarm}
	if log.partition.Post(wait) != nil {
		s.alarm.PutOff()
		s.wake(s.all.o.System.Clock().Now().Add(pollInterval))
	}
}

// read adds new records to the schedule, refills it, and reads the copies of those that are due soon.
func (s *scheduler) read(log stagedLog, now time.Time) error {
	if s.copies.stale(s.schedule, now) {
		s.copies.plan(s.schedule, now)
	}
	if tail, wanted := s.schedule.Tail(log.view.State().LastStable); wanted {
		if err := s.scan(log, tail, now); err != nil {
			return err
		}
	} else if tail.From >= tail.To {
		s.await(log, tail.From)
	}
	if refill, wanted := s.schedule.Refill(); wanted {
		if err := s.scan(log, refill, now); err != nil {
			return err
		}
	}
	return s.readCopies(log, now)
}

func (s *scheduler) scan(log stagedLog, scan schedule.Scan, now time.Time) error {
	soon, skipped := now.Add(s.copies.ahead).UnixMilli(), s.schedule.Skipped()
	next, err := log.visit(scan.From, readBytes, func(r *record.Record) bool {
		if r.Offset >= scan.To {
			return false
		}
		at, err := due.Time(r.Headers, r.Timestamp)
		if err != nil {
			s.schedule.Skip(scan, r.Offset)
			return true
		}
		e := schedule.Entry{Position: due.Position{Due: at, Offset: r.Offset}, Size: validate.CopySize(r)}
		pending, more := s.schedule.Add(scan, e)
		if pending && at < soon && s.copies.hasRoom(e) {
			s.copies.add(r)
		}
		return more
	})
	if err != nil {
		return err
	}
	if skipped == 0 && s.schedule.Skipped() > 0 {
		s.log.Warn().Int64("from_offset", scan.From).
			Msg("a staging topic has records without a due time; they are not delivered, and keep later ones on disk: delete them")
	}
	s.schedule.Scanned(scan, min(next, scan.To))
	s.untidy = true
	s.proceed(log, scan.From, next, now)
	return nil
}

// readCopies reads the next of the copies that are planned.
func (s *scheduler) readCopies(log stagedLog, now time.Time) error {
	c := &s.copies
	for budget := readBytes; len(c.missing) > 0 && budget > 0; budget -= leastRead {
		from, size := c.missing[0].Offset, c.nextRead()
		next, err := log.visit(from, size, func(r *record.Record) bool {
			if r.Offset == c.missing[0].Offset {
				c.add(r)
				c.missing = c.missing[1:]
			}
			budget -= len(r.Key) + len(r.Value) + len(r.Headers)
			return len(c.missing) > 0
		})
		switch {
		case err != nil:
			return err
		case len(c.missing) > 0 && c.missing[0].Offset < next:
			return fmt.Errorf("reading offset %d: the pending record is no longer in the log", c.missing[0].Offset)
		}
		if len(c.missing) == 0 {
			c.planRead(now)
		}
		if s.proceed(log, from, next, now); next == from {
			break
		}
	}
	return nil
}

// proceed asks for the step after a read: at once, or when the log is open if the read got nothing.
func (s *scheduler) proceed(log stagedLog, from, next int64, now time.Time) {
	if next > from {
		s.wake(now)
	} else {
		s.await(log, from)
	}
}
