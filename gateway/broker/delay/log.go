package delay

import (
	"errors"
	"fmt"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/delay/schedule"
	"github.com/troupe/troupe/gateway/broker/expand"
	"github.com/troupe/troupe/gateway/due"
	"github.com/troupe/troupe/wal/record"
)

// readBytes is about how much one step reads, and decodes, for each of its purposes.
const readBytes = 512 << 10

// stagedLog is a staging partition that this node leads.
type stagedLog struct {
	partition msg.Partition
	view      msg.View
	memory    *expand.Turn
}

// visitMemory reserves the large frames of a read, and on top of them what a batch expands to.
type visitMemory struct {
	turn   *expand.Turn
	frames int
}

// ReserveFrame implements msg.FrameMemory.
func (m *visitMemory) ReserveFrame(bytes int) bool {
	m.frames += bytes
	return m.reserve(0) == nil
}

func (m *visitMemory) reserve(bytes int) error { return m.turn.Reserve(m.frames + bytes) }

// enough ends a visit.
const enough = -1

// visit passes on the first committed record from an offset on. f returns the offset from which it wants the next one, or enough. Records
// in between are not decoded. A record is only valid during the call.
//
// The visit ends with the batch that reaches size bytes. It returns where to continue, and how many bytes it has gone through. If it has
// not advanced, the log is not readable yet or has no more records, or the scheduler is queued for memory.
func (l stagedLog) visit(from int64, size int, f func(*record.Record) int64) (next int64, used int, _ error) {
	if l.memory.Queued() {
		return from, 0, nil
	}
	memory := &visitMemory{turn: l.memory}
	walk := msg.Walk{Offset: from, MaxBytes: size, Isolation: msg.ReadCommitted, Later: true, Memory: memory}
	var current record.Record // one for all, as there can be millions
	next, wanted := from, from
	isWanted := func(offset int64, size int) bool {
		used += size
		return offset >= wanted
	}
	for run, err := range walk.Runs(l.view) {
		if err == nil && len(run.Bytes) > 0 && !l.memory.Queued() {
			for current, err = range record.Batch(run.Bytes).RecordsIf(memory.reserve, isWanted) {
				if err != nil {
					break
				}
				next, wanted = current.Offset+1, f(&current)
				if wanted == enough {
					return next, used, nil
				}
			}
		}
		if l.memory.Queued() || errors.Is(err, msg.ErrNotReadable) {
			break
		}
		if err != nil {
			return from, used, fmt.Errorf("reading offset %d: %w", next, err)
		}
		if next = run.Next; used > size {
			break
		}
	}
	return next, used, nil
}

// await asks for a step when the partition can be read at an offset. That opens it, if it is idle and has records there.
func (s *scheduler) await(log stagedLog, offset int64, now time.Time) {
	if log.memory.Queued() { // the step comes with the memory
		return
	}
	if state := log.view.State(); offset < state.LastStable && !state.Idle { // a Wait would end at once
		s.wake(now.Add(pollInterval))
		return
	}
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
		s.wake(now.Add(pollInterval))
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
		s.await(log, tail.From, now)
	}
	if refill, wanted := s.schedule.Refill(); wanted {
		if err := s.scan(log, refill, now); err != nil {
			return err
		}
	}
	return s.readCopies(log, now)
}

func (s *scheduler) scan(log stagedLog, scan schedule.Scan, now time.Time) error {
	soon, skipped := now.Add(ahead).UnixMilli(), s.schedule.Skipped()
	next, _, err := log.visit(scan.From, readBytes, func(r *record.Record) int64 {
		if r.Offset >= scan.To {
			return enough
		}
		at, err := due.Time(r.Headers, r.Timestamp)
		if err != nil {
			s.schedule.Skip(scan, r.Offset)
			return r.Offset + 1
		}
		e := schedule.Entry{Position: due.Position{Due: at, Offset: r.Offset}, Size: memoryOf(r)}
		if !s.schedule.Covers(r.Key, e.Position) {
			return r.Offset + 1
		}
		pending, more := s.schedule.Add(scan, e)
		if pending && at < soon && s.copies.hasRoom(e) {
			s.copies.add(r)
		}
		if !more {
			return enough
		}
		return r.Offset + 1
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
	for budget := readBytes; len(c.missing) > 0 && budget > 0; {
		from := c.missing[0].Offset
		next, used, err := log.visit(from, c.nextRead(), func(r *record.Record) int64 {
			if r.Offset == c.missing[0].Offset {
				c.add(r)
				c.missing = c.missing[1:]
			}
			if len(c.missing) == 0 {
				return enough
			}
			return c.missing[0].Offset
		})
		switch {
		case err != nil:
			return err
		case len(c.missing) > 0 && c.missing[0].Offset < next:
			return errGone(c.missing[0].Offset)
		}
		budget -= used + leastRead
		if s.proceed(log, from, next, now); next == from {
			break
		}
	}
	return nil
}

func errGone(offset int64) error {
	return fmt.Errorf("reading offset %d: the pending record is no longer in the log", offset)
}

// proceed asks for the step after a read: at once, or when the log may be readable if the read got nothing.
func (s *scheduler) proceed(log stagedLog, from, next int64, now time.Time) {
	if next > from {
		s.wake(now)
	} else {
		s.await(log, from, now)
	}
}
