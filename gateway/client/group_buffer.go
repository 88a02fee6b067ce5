package client

import (
	"cmp"
	"context"
	"maps"
	"time"
)

// A member reads while it holds fewer messages than its capacity, which is MaxBuffered unless they are large. It also reads while a
// handler is idle, and during a round (group_rounds.go). But it never reads a partition that has filled its window, or its share of the
// readAhead. It can avoid such a partition in two ways:
//
//   - It waits until the partition has room. That holds up the other partitions.
//   - It throttles the partition: it pauses it, and reads the others. If they are empty, a fetch is then waiting at the cluster when the
//     partition is resumed, which holds this partition up, unless the protocol can cancel the fetch.
//
// So a partition is throttled as long as its messages will outlast such a fetch, and waited for otherwise.

const (
	// throttleInterval is how often the pace of full partitions is measured.
	throttleInterval = 25 * time.Millisecond
	// concurrentFetchWait is how long a fetch waits for messages if there are several handlers, and so how long it can hold up a resumed
	// partition.
	concurrentFetchWait = 100 * time.Millisecond
)

// fullPartition is a partition whose backlog fills its window or its share.
type fullPartition struct {
	// since is when it last got messages, and backlog how many it had then.
	since   time.Time
	backlog int
	// throttled is set only while the session has it paused.
	throttled bool
}

// outlasts reports whether the messages that are left will take longer than d, at the pace so far.
func (f *fullPartition) outlasts(d time.Duration, now time.Time, left int) bool {
	elapsed := now.Sub(f.since)
	if left == f.backlog { // a batch, or one slow message, shows no pace
		return elapsed >= d/2
	}
	return elapsed >= throttleInterval && elapsed.Seconds()*float64(left) > d.Seconds()*float64(f.backlog-left)
}

// bufferRoom returns how many messages may be read now. If it returns 0, resumeReading ends the poll once there is room
// again.
func (m *member) bufferRoom(cancelPoll context.CancelFunc) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	room := max(0, m.capacity-m.queue.Held())
	switch {
	case m.waitsForPartition():
		room = 0
	case room == 0 && m.starved:
		room = m.capacity
	}
	m.cancelPoll, m.bufferFull = cancelPoll, room == 0
	if m.bufferFull {
		signal(m.blocked)
	}
	return room
}

// buffer adds the messages of a poll to the queue. The caller holds mu.
func (m *member) buffer(got polled) {
	if len(got.messages) == 0 {
		return
	}
	now := m.group.client.cfg.clock.Now()
	awaited := !m.pace.pausedSince.IsZero()
	m.pace.endPause(now)
	m.ahead.update(now, len(m.assignments))
	m.ahead.add(got, m.enqueue)
	m.ahead.sizer.observePoll(len(got.messages)*m.ahead.messageSize, awaited)
	m.ahead.sizer.observeHandled(m.pace.handled-m.pace.unstored, now) // larger pulls would only fill the buffer of a publisher
	m.capacity = m.capacityFor(m.ahead.messageSize)
}

// capacityFor returns how many messages of a size fit into rationingBytes. However large they are, it leaves room for the current and the
// next message of each handler, or for a batch of each handler and each partition. The caller holds mu.
func (m *member) capacityFor(size int) int {
	handlers := m.cfg.concurrency
	least := cmp.Or(m.batchSize*(handlers+len(m.assignments)), 2*handlers)
	return min(max(rationingBytes/size, least), m.cfg.maxBuffered)
}

// enqueue adds messages of one partition.
func (m *member) enqueue(messages []Message) {
	tp := TopicPartition{messages[0].Topic, messages[0].Partition}
	a := &arrival{m.assignments[tp], m.ahead.sizer.takeCompression(tp)}
	m.queue.Add(partitionOf(tp), len(messages), func(i int) (int64, []byte, queued) {
		return messages[i].Offset, messages[i].Key, queued{&messages[i], a}
	})
}

// resumeReading ends the wait for room if at most so many messages are held, or a handler is idle. The caller holds mu.
func (m *member) resumeReading(held int) {
	if m.bufferFull && (m.queue.Held() <= held || m.starved) && !m.waitsForPartition() {
		m.bufferFull = false
		m.cancelPoll()
	}
}

// waitsForPartition reports whether a poll could return messages of a partition that has no room. The caller holds mu.
func (m *member) waitsForPartition() bool {
	for tp, f := range m.full {
		if f.throttled {
			continue
		}
		if _, hard := m.ahead.limits(tp); m.queue.Backlog(partitionOf(tp)) >= hard {
			return true
		}
	}
	return false
}

func (m *member) isFull(tp TopicPartition) bool {
	soft, _ := m.ahead.limits(tp)
	return m.queue.Backlog(partitionOf(tp)) >= soft
}

// unthrottledHeld returns how many messages wait for batches outside throttled partitions. The caller holds mu.
func (m *member) unthrottledHeld() int {
	held := m.queue.Held()
	for tp, f := range m.full {
		if f.throttled {
			held -= m.queue.Backlog(partitionOf(tp))
		}
	}
	return held
}

// noteFull is called when a partition has got messages. The caller holds mu.
func (m *member) noteFull(tp TopicPartition) {
	if m.isFull(tp) {
		m.full[tp] = &fullPartition{since: m.group.client.cfg.clock.Now(), backlog: m.queue.Backlog(partitionOf(tp))}
		signal(m.filled)
	}
}

// noteStarved is called when a handler has found no work. The caller holds mu.
func (m *member) noteStarved() {
	m.starved = true
	m.noteIdleHandler()
	m.resumeReading(0)
}

// setPaused keeps a pause of the application from being followed by the rest of a large fetch. One handler gets at most MaxBuffered
// messages of all paused partitions together, and a transaction none.
func (m *member) setPaused(partitions []TopicPartition, paused bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	rest := m.window / max(1, len(m.assignments))
	if m.cfg.transactional() {
		rest = 0
	}
	for _, tp := range partitions {
		m.queue.SetPaused(partitionOf(tp), paused)
		if m.cfg.concurrency == 1 {
			m.queue.Withhold(partitionOf(tp), rest)
		}
	}
	m.changed.Broadcast()
}

// throttle pauses and resumes full partitions until ctx ends.
func (m *member) throttle(ctx context.Context) {
	for {
		select {
		case <-m.filled:
		case <-ctx.Done():
			return
		}
		if m.group.client.cfg.sleep(ctx, throttleInterval) != nil {
			return
		}
		slow := m.findSlow()
		m.subscription.setThrottled(slow) // without mu, which is locked after the subscription's
		m.markThrottled(slow)
	}
}

// findSlow returns the partitions to throttle, and marks the others as not throttled.
func (m *member) findSlow() map[TopicPartition]bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	now, slow := m.group.client.cfg.clock.Now(), map[TopicPartition]bool{}
	if m.ahead.rationed() { // it must also end if nothing is read
		m.ahead.update(now, len(m.assignments))
	}
	maps.DeleteFunc(m.full, func(tp TopicPartition, _ *fullPartition) bool { return !m.isFull(tp) })
	fetchTime := 2 * m.cfg.maxWait
	busy := m.inRound && m.pace.outlasts(fetchTime, m.queue.Held()) // a round can't wait for the pace of each partition
	for tp, f := range m.full {
		slow[tp] = busy || f.outlasts(fetchTime, now, m.queue.Backlog(partitionOf(tp)))
		f.throttled = f.throttled && slow[tp]
	}
	return slow
}

// markThrottled lets the member read past the partitions that were paused, and has all full ones measured again.
func (m *member) markThrottled(slow map[TopicPartition]bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for tp, f := range m.full {
		f.throttled = slow[tp]
		signal(m.filled)
	}
	m.resumeReading(m.capacity / 2)
}
