package client

import (
	"context"
	"slices"
	"time"
)

// With a share session a worker takes jobs in rounds, as a poll of franz-go accepts the records of the previous one. So that a slow job
// does not keep the other handlers idle, the worker sets that job's membership aside, and continues as another member.

const (
	// roundPatience is how long handlers are idle before that.
	roundPatience = time.Second
	// maxAside limits the memberships that are set aside, since they count towards group.share.max.size.
	maxAside = 3
)

// membership is a session, and the number of its jobs that the worker holds.
type membership struct {
	workerSession
	held    int
	leaving bool
}

// beginRound reports whether a worker over Kafka's protocol may take jobs now.
func (w *worker) beginRound() bool {
	now := w.client.clock.Now()
	switch {
	case w.acks.inFlight:
		return false
	case w.session.held == 0:
		return true
	case w.running == w.concurrency:
		return false
	case w.idleSince.IsZero():
		w.idleSince = now
		return false
	case now.Sub(w.idleSince) < roundPatience || len(w.aside) == maxAside:
		return false
	}
	next, err := w.session.workerSession.(*kafkaWorker).successor()
	if err != nil {
		w.failure = err
		w.stop()
		return false
	}
	w.aside, w.session = append(w.aside, w.session), &membership{workerSession: next}
	return true
}

// leaveFinished ends the memberships that were set aside, and have no jobs left.
func (w *worker) leaveFinished() {
	for _, m := range w.aside {
		if m.held > 0 || m.leaving || w.acks.inFlight {
			continue
		}
		m.leaving = true
		go func() {
			w.leave(m)
			w.events <- func() { w.aside = slices.DeleteFunc(w.aside, func(other *membership) bool { return other == m }) }
		}()
	}
}

func (w *worker) leave(m *membership) {
	ctx, cancel := w.client.withTimeout(context.Background())
	defer cancel()
	if err := m.leave(ctx); err != nil { // it holds nothing any more, and the group forgets it soon
		w.client.log.Warn("a worker could not leave its share group", "group", w.group, "error", err)
	}
}
