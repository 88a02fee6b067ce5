package client

import (
	"context"
	"slices"
	"time"
)

// Partitions take turns in the queue, but only those that have messages in it. One fetch can occupy the handlers for minutes, in which the
// partitions that it has missed would stand still. So a member whose handlers are busy reads a round: it fetches beyond its capacity until
// it holds messages of each partition, or has used up their shares of its memory. If a partition has no messages, the round lasts until
// the handlers run out of work, and only the limits of each partition bound it.
//
// Handlers that wait for the cluster get no rounds, whose small fetches would slow them down. Their partitions take turns at the nodes.

const (
	// paceInterval is how long the handlers are watched before a round.
	paceInterval = time.Second
	// maxPause is how much of that busy handlers may be without any work.
	maxPause = paceInterval / 10
)

// pace measures the handlers. The member's mu guards it.
type pace struct {
	// handled counts all messages. handledAtAssignment and handledAtStart are its values at the last assignment, and when the measurement
	// began.
	handled, handledAtAssignment, handledAtStart int
	// unstored counts the messages whose results were incomplete when their handler returned.
	unstored int
	// paused is how long all handlers have been without work in this measurement. pausedSince is zero unless they are now.
	paused      time.Duration
	pausedSince time.Time
	// someIdle is set if any handler has found no work in this measurement.
	someIdle bool

	// perInterval is how many messages were handled in the last measurement. It says how long a backlog lasts only if allBusy is set.
	perInterval int
	allBusy     bool
}

func (p *pace) endPause(now time.Time) {
	if !p.pausedSince.IsZero() {
		p.paused += now.Sub(p.pausedSince)
		p.pausedSince = time.Time{}
	}
}

// outlasts reports whether so many messages keep all handlers busy for longer than d.
func (p *pace) outlasts(d time.Duration, messages int) bool {
	return p.allBusy && paceInterval.Seconds()*float64(messages) > d.Seconds()*float64(p.perInterval)
}

// watchPace begins rounds until ctx ends. It rests while the buffer has room.
func (m *member) watchPace(ctx context.Context) {
	for {
		select {
		case <-m.blocked:
		case <-ctx.Done():
			return
		}
		m.beginMeasurement()
		if m.group.client.cfg.sleep(ctx, paceInterval) != nil {
			return
		}
		m.endMeasurement()
	}
}

func (m *member) beginMeasurement() {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := &m.pace
	// Handlers can also have found work without a poll, after a Resume or a BatchWait.
	p.handledAtStart, p.paused, p.pausedSince, p.someIdle = p.handled, 0, time.Time{}, false
}

// endMeasurement begins a round if the handlers have been busy.
func (m *member) endMeasurement() {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := &m.pace
	p.endPause(m.group.client.cfg.clock.Now())
	p.perInterval, p.allBusy = p.handled-p.handledAtStart, !p.someIdle
	m.inRound = p.paused <= maxPause && m.queue.Held() > 0
	m.continueRound()
	m.resumeReading(0)
	if m.bufferFull {
		signal(m.blocked)
	}
}

// continueRound lets the member poll once more, or ends the round. The caller holds mu.
func (m *member) continueRound() {
	m.inRound = m.inRound && slices.ContainsFunc(m.turns, func(tp TopicPartition) bool { return m.queue.Backlog(partitionOf(tp)) == 0 })
	if !m.inRound {
		return
	}
	m.ahead.sharesAll = true
	m.ahead.update(m.group.client.cfg.clock.Now(), len(m.assignments))
	m.inRound = m.ahead.bytes < sharedBytes
	m.starved = m.starved || m.inRound
}

// expectBacklog keeps the first fetches of new partitions small, since the pace is not known yet. Otherwise a few partitions could take
// the memory that a round needs for all. The caller holds mu.
func (m *member) expectBacklog() {
	now := m.group.client.cfg.clock.Now()
	m.pace.handledAtAssignment = m.pace.handled
	m.ahead.sharesAll, m.ahead.sharedUntil = true, now.Add(rationingTime)
	m.ahead.update(now, len(m.assignments))
}

// noteIdleHandler ends the round and its small fetches if the handlers have caught up. The caller holds mu.
func (m *member) noteIdleHandler() {
	p := &m.pace
	p.someIdle, p.allBusy = true, false
	if m.cfg.concurrency > 1 && m.queue.Held() > 0 || !p.pausedSince.IsZero() {
		return
	}
	p.pausedSince, m.inRound = m.group.client.cfg.clock.Now(), false
	if m.ahead.sharesAll && p.handled > p.handledAtAssignment {
		m.ahead.sharesAll = false
		m.ahead.update(p.pausedSince, len(m.assignments))
	}
}
