package partitions

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"syscall"
	"time"

	"golang.org/x/time/rate"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/compaction"
	"github.com/troupe/troupe/wal"
)

// cleaningPass is an actor that compacts one log once: it reads what no pass has covered, and then writes the remaining
// records of the log into new files. It reads and writes by itself, in small steps, and has the partition's actor start
// and place each new file. If it ends early, the log remains as it is, or partly compacted.
//
// If the disk may have no room for a group, the pass rewrites one segment at a time, and frees each before the next. It skips a segment
// for which there is still no room, since the later ones may make some.
type cleaningPass struct {
	*cleaningPlan
	host     *Host
	limit    *rate.Limiter
	mapBytes int64
	cleaner  msg.Target
	// partition is not closed for being idle while the pass runs.
	partition *hosted

	pass    *compaction.Pass
	began   time.Time
	indexed bool // the keys are known, and groups are being rewritten
	groups  []compaction.Group
	file    *wal.Replacement // of the first group, or nil
	short   bool             // of disk space
	skipped error            // why the last group was skipped, or nil if none was
	changed func(c *actors.Context)
	ended   bool
	// next returns the next frame to index or to rewrite, and stop ends that.
	next func() (wal.Frame, error, bool)
	stop func()
}

var _ actors.Actor = (*cleaningPass)(nil)

// nextStep continues a pass.
type nextStep struct{}

func (nextStep) Bytes() int { return 0 }

// stepBytes is about how much of a log one step of a pass reads.
const stepBytes = 1 << 20

// errNoRoom means that the disk has no room for the new file of a group.
var errNoRoom = errors.New("there is no room for the compacted file")

// startPass starts a pass. It returns false if the last one over the same log has not stopped yet.
func (n *cleaner) startPass(p *cleaningPlan) bool {
	s := &cleaningPass{cleaningPlan: p, host: n.host, limit: n.limit, mapBytes: n.MapBytes / int64(n.Threads),
		cleaner: n.host.o.System.Lookup(cleanerName)}
	_, err := n.host.o.System.Spawn(actors.Spec{
		Name:    "clean/" + p.id.String(),
		New:     func() actors.Actor { return s },
		Restart: func(int) (time.Duration, bool) { return 0, false },
	})
	return err == nil
}

func (s *cleaningPass) Started(c *actors.Context) error {
	if p, here := s.host.partitions.Load(s.id); here {
		s.partition = p.(*hosted)
	}
	s.options.MapBytes, s.options.Memory = s.mapBytes, s.host.o.newMemory()
	s.pass, s.began = compaction.NewPass(s.plan, s.options), c.Now()
	s.next, s.stop = iter.Pull2(s.reader.Frames(s.plan.From, s.plan.To))
	return c.Self().Post(nextStep{})
}

func (s *cleaningPass) Idle(*actors.Context) {}

func (s *cleaningPass) Stopped(*actors.Context) { s.end(errStopped) }

func (s *cleaningPass) Receive(c *actors.Context, m msg.Message) {
	switch m := m.(type) {
	case nextStep:
		s.step(c)
	case logChangeDone:
		if m.err != nil {
			s.finish(c, m.err)
			return
		}
		if s.file = m.file; s.file != nil {
			s.file.LeaveRoom()
			s.next, s.stop = iter.Pull2(s.file.Frames())
		}
		s.changed(c)
	}
}

// step reads and writes the next part of the log.
func (s *cleaningPass) step(c *actors.Context) {
	var bytes int
	var end bool
	var err error
	if !s.indexed {
		bytes, end, err = s.index()
	} else {
		s.pass.SetElapsed(c.Now().Sub(s.began))
		bytes, end, err = s.rewrite()
	}
	switch {
	case err != nil:
		s.failGroup(c, err)
	case !end:
		c.After(s.delay(c.Now(), bytes), nextStep{})
	case !s.indexed:
		s.stop()
		s.reader = nil // it would keep all replaced files on the disk until the pass ends
		s.indexed, s.groups = true, slices.Clone(s.pass.Groups())
		if s.pass.FoundID() {
			s.hasIDs.Store(true)
		}
		s.beginGroup(c)
	default:
		s.placeGroup(c)
	}
}

// delay returns how long the node's limit makes the pass wait after it has read and written so many bytes.
func (s *cleaningPass) delay(now time.Time, bytes int) (wait time.Duration) {
	for ; bytes > 0; bytes -= cleaningBurst {
		wait = s.limit.ReserveN(now, min(bytes, cleaningBurst)).DelayFrom(now)
	}
	return wait
}

// index notes the keys in the next frames. end is true after the last one.
func (s *cleaningPass) index() (bytes int, end bool, err error) {
	for bytes < stepBytes {
		f, err, more := s.next()
		if err != nil || !more {
			return bytes, !more, err
		}
		bytes += len(f)
		if full, err := s.pass.Index(f); full || err != nil {
			return bytes, full, err
		}
	}
	return bytes, false, nil
}

// beginGroup has the partition begin the file that replaces the next group. After the last group, the pass is complete.
func (s *cleaningPass) beginGroup(c *actors.Context) {
	if len(s.groups) == 0 {
		s.complete(c)
		return
	}
	s.short = s.short || s.log.LowOnSpace()
	if !s.log.HasRoomToReplace(s.groups[0].Bytes) {
		s.short, s.groups = true, slices.Replace(s.groups, 0, 1, s.plan.Split(s.groups[0])...)
	}
	g, end := s.groups[0], s.pass.End()
	s.change(c, nil, func(l LogFiles) (*wal.Replacement, error) {
		l.StartCompacting(end)
		return l.NewReplacement(g.First, g.Last)
	}, s.step)
}

// complete ends the pass after its last group.
func (s *cleaningPass) complete(c *actors.Context) {
	s.resumeAt.Store(s.pass.ResumeAt())
	switch end := s.pass.End(); {
	case s.skipped != nil:
		s.finish(c, fmt.Errorf("%w: %w", errNoRoom, s.skipped))
	case s.pass.Partial():
		s.finish(c, nil)
	default:
		s.change(c, nil, func(l LogFiles) (*wal.Replacement, error) { return nil, l.SetCompacted(end) },
			func(c *actors.Context) { s.finish(c, nil) })
	}
}

// rewrite copies what remains of the next frames of the group. end is true after the last one.
func (s *cleaningPass) rewrite() (bytes int, end bool, err error) {
	for bytes < stepBytes {
		f, err, more := s.next()
		if err != nil || !more {
			return bytes, !more, err
		}
		bytes += len(f)
		s.host.counters.cleanedBytes.Add(uint64(len(f)))
		kept, err := s.pass.Rewrite(f)
		if err == nil && kept != nil {
			bytes += len(kept)
			s.host.counters.keptBytes.Add(uint64(len(kept)))
			err = s.file.Append(kept)
		}
		if err != nil {
			return bytes, false, err
		}
	}
	return bytes, false, nil
}

// placeGroup completes the group's new file, and has the partition put it in place.
func (s *cleaningPass) placeGroup(c *actors.Context) {
	s.stop()
	s.file.SetAborted(s.pass.Aborted())
	if err := s.file.Finish(); err != nil {
		s.failGroup(c, err)
		return
	}
	file := s.file
	s.file = nil // from now on, it may belong to the log
	s.change(c, file, func(l LogFiles) (*wal.Replacement, error) { return nil, l.Replace(file) }, func(c *actors.Context) {
		s.groups = s.groups[1:]
		s.beginGroup(c)
	})
}

// failGroup continues with the next group if the disk has no room for this one, and else ends the pass.
func (s *cleaningPass) failGroup(c *actors.Context, err error) {
	var noSpace *wal.NoSpaceError
	if !errors.As(err, &noSpace) && !errors.Is(err, syscall.ENOSPC) || s.file == nil {
		s.finish(c, err)
		return
	}
	s.stop()
	s.file.Discard()
	s.pass.Skip()
	s.file, s.groups, s.short, s.skipped = nil, s.groups[1:], true, err
	s.beginGroup(c)
}

// change has the partition's actor change the log, and then calls next. file is one that the change needs, or nil.
func (s *cleaningPass) change(c *actors.Context, file *wal.Replacement, change func(LogFiles) (*wal.Replacement, error),
	next func(*actors.Context)) {
	s.changed = next
	q := &changeLog{log: s.log, change: change, file: file, frees: s.short, pass: c.Self()}
	p, here := s.host.partitions.Load(s.id)
	if !here {
		q.Refuse(errStopped)
	} else if err := p.(*hosted).Post(q); err != nil {
		q.Refuse(err)
	}
}

// finish ends the pass, and stops the actor.
func (s *cleaningPass) finish(c *actors.Context, err error) {
	s.end(err)
	s.host.o.System.Stop(c.Self(), nil)
}

func (s *cleaningPass) end(err error) {
	if s.ended {
		return
	}
	s.ended = true
	if s.partition != nil {
		s.partition.setHoldup(CompactionLacksRoom, errors.Is(err, errNoRoom))
		s.partition.cleaning.Store(false)
	}
	if s.stop != nil {
		s.stop()
	}
	if s.file != nil {
		s.file.Discard()
	}
	if err == nil {
		s.host.counters.cleanings.Add(1)
	}
	_ = s.cleaner.Post(cleaningEnded{s.id, err}) // the cleaner stops with the node
}

var errStopped = errors.New("it was stopped")
