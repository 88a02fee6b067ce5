package broker

import (
	"maps"
	"math"
	"sync"
	"time"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
)

// deletionLife is how long a deletion is remembered at least. Coordinators ask within seconds, and store what follows for their groups.
const deletionLife = time.Hour

// deletions remembers the DeleteRecords of this node's clients, so that group coordinators don't take them for retention.
type deletions struct {
	mu     sync.Mutex
	logs   map[msg.TopicPartition]deletion
	pruned time.Time
}

type deletion struct {
	// before is the highest offset that was requested with success.
	before   int64
	inFlight int
	began    time.Time
}

// track notes that a deletion before offset begins, and returns done, preceded by noting its outcome.
func (d *deletions) track(id msg.TopicPartition, offset int64, now time.Time, done func(int64, error)) func(int64, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if now.Sub(d.pruned) >= deletionLife {
		maps.DeleteFunc(d.logs, func(_ msg.TopicPartition, l deletion) bool {
			return l.inFlight == 0 && now.Sub(l.began) >= deletionLife
		})
		d.pruned = now
	}
	l := d.logs[id]
	l.inFlight, l.began = l.inFlight+1, now
	d.logs[id] = l
	return func(logStart int64, err error) {
		if offset < 0 { // the high watermark
			offset = logStart
		}
		d.finish(id, offset, err)
		done(logStart, err)
	}
}

func (d *deletions) finish(id msg.TopicPartition, offset int64, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	l := d.logs[id]
	l.inFlight--
	if err == nil {
		l.before = max(l.before, offset)
	}
	d.logs[id] = l
}

// answer lets a deletion in flight cover its whole log, since the new log start may be visible before the leader's response is here.
func (d *deletions) answer(q *msg.ReadDeletions) {
	q.Before = make([]int64, len(q.Logs))
	d.mu.Lock()
	for i, id := range q.Logs {
		q.Before[i] = d.logs[id].before
		if d.logs[id].inFlight > 0 {
			q.Before[i] = math.MaxInt64
		}
	}
	d.mu.Unlock()
	q.Answer(nil)
}

// DeletionReporter returns the actor msg.DeletionsName.
func (b *Broker) DeletionReporter() actors.Spec {
	return actors.Spec{Name: msg.DeletionsName, New: func() actors.Actor { return deletionReporter{b} }}
}

type deletionReporter struct{ broker *Broker }

func (deletionReporter) Started(*actors.Context) error { return nil }
func (deletionReporter) Idle(*actors.Context)          {}
func (deletionReporter) Stopped(*actors.Context)       {}

// Receive implements actors.Actor.
func (r deletionReporter) Receive(c *actors.Context, m msg.Message) {
	switch q := m.(type) {
	case *msg.ReadDeletions:
		r.broker.deletions.answer(q)
	case *msg.ReadFetches:
		for _, id := range q.Logs {
			q.Fetches = append(q.Fetches, r.broker.reader.Fetches(id))
		}
		q.Answer(nil)
	default:
		c.Log().Error().Type("message", m).Msg("unexpected message to the deletions actor")
	}
}
