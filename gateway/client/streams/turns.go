package streams

import (
	"container/heap"
	"slices"
	"time"
)

// recordsPerTurn is how many records are processed before other tasks have their turn, and bytesPerTurn how many bytes of their values.
const recordsPerTurn, bytesPerTurn = 500, 1 << 20

// teams returns the tasks that run, in the groups that take a turn together. Those that write to a repartition topic are one group, and go
// by event time. Otherwise the records of one would be late for the windows that those of another have closed. For the same
// reason, such a group takes no records while one of its tasks does not run yet.
func (s *session) teams() (teams []team) {
	for _, p := range s.parts {
		all := team{complete: true}
		for _, t := range s.tasks {
			switch {
			case t.part != p:
			case t.phase != running:
				all.complete = false
			case p.repartitions:
				all.tasks = append(all.tasks, t)
			default:
				teams = append(teams, team{[]*ownedTask{t}, true})
			}
		}
		if all.tasks != nil {
			teams = append(teams, all)
		}
	}
	return teams
}

type team struct {
	tasks    []*ownedTask
	complete bool
}

// takeTurn processes the earliest records of some tasks until they have none, have had their share, or a commit is due.
func (s *session) takeTurn(team team, ticks bool) (busy bool, _ error) {
	defer s.watchdog.rest()
	var queue byNextRecord
	complete := team.complete
	for _, t := range team.tasks {
		if ticks {
			t.followClock()
		}
		if ticks || t.unsettled {
			if err := s.settle(t); err != nil {
				return false, err
			}
		}
		if t.next = t.nextInput(s.reader); t.err != nil {
			return false, t.err
		}
		if busy, complete = busy || t.unsettled, complete && (t.next != nil || !t.awaitsFetch()); t.next != nil {
			queue = append(queue, t)
		}
	}
	if busy || !complete {
		return busy, nil
	}
	heap.Init(&queue)
	for records, bytes := 0, 0; records < recordsPerTurn && bytes < bytesPerTurn; records++ {
		if len(queue) == 0 {
			return false, nil
		}
		t := queue[0]
		if len(t.next.queue) > 0 {
			bytes += len(t.next.queue[0].Value)
		}
		if s.processNext(t); t.err != nil || t.unsettled || s.commitIsDue(true) || s.base.Err() != nil {
			return true, t.err
		}
		switch t.next = t.nextInput(s.reader); {
		case t.next != nil:
			heap.Fix(&queue, 0)
		case t.err != nil || t.awaitsFetch():
			return false, t.err
		default:
			heap.Pop(&queue)
		}
	}
	return true, nil
}

// settle commits if that is due, since the next task of the team may be as slow.
func (s *session) settle(t *ownedTask) error {
	t.settle()
	if t.err == nil && t.budget <= 0 && s.commitIsDue(true) {
		return s.commit()
	}
	return t.err
}

func (s *session) turnIsOver() bool {
	s.readClock()
	return s.commitIsDue(true) || s.base.Err() != nil
}

// readClock follows each record or swept entry. It reads only the monotonic clock, at half the cost, since each round reads both.
func (s *session) readClock() {
	s.now = s.now.Add(time.Since(s.now))
	s.output.queue.handOverIfOld(s.now)
}

func (s *session) processNext(t *ownedTask) {
	began, in := s.now, t.next
	offset := in.nextOffset()
	if o := s.overrun; o.offset == offset && o.input == in.TopicPartition {
		t.states[o.step.index].advance(o.time)
		*o, t.unsettled = overrun{}, true
		return
	}
	in.process(t)
	s.readClock()
	if !s.atLeastOnce && s.now.Sub(began) > s.txnTimeout/2 {
		s.lossLog.Warn("a record has taken so long that its transaction may be aborted, again and again: raise TransactionTimeout",
			"partition", in.TopicPartition, "offset", offset, "took", s.now.Sub(began))
	}
}

// awaitsFetch reports whether records are on their way to a task. A partition that can't be reached does not hold up the others.
func (t *ownedTask) awaitsFetch() bool {
	return slices.ContainsFunc(t.inputs, func(in *input) bool {
		return in.channels == nil && len(in.queue) == 0 && in.isBehind() &&
			min(t.now.Sub(in.answered), t.now.Sub(in.drained)) < unansweredAfter
	})
}

// byNextRecord is a heap of tasks that have a record.
type byNextRecord []*ownedTask

func (q byNextRecord) Len() int           { return len(q) }
func (q byNextRecord) Less(a, b int) bool { return q[a].next.time < q[b].next.time }
func (q byNextRecord) Swap(a, b int)      { q[a], q[b] = q[b], q[a] }
func (q *byNextRecord) Push(t any)        { *q = append(*q, t.(*ownedTask)) }

func (q *byNextRecord) Pop() any {
	last := (*q)[len(*q)-1]
	*q = (*q)[:len(*q)-1]
	return last
}
