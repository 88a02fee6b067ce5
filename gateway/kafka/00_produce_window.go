package kafka

import (
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/broker/produce"
)

// A request for tens of thousands of partitions may take longer than its timeout. If all its appends began at once, few would end in time,
// and the client would repeat the others while they still run. So they begin as earlier ones end, and a timeout sheds those that have not.
// Each response then reports the work that was done. Other requests are not held up, so appends still gather in the mailboxes.
const (
	// windowAppends is how many appends of one request are in flight. That many share their syncs and frames. A request with more begins
	// with firstWindow, which doubles whenever as many results have come within a round. So many clients together get small windows.
	windowAppends, firstWindow = 512, 64
	// windowRefill is how many places have to be free before more appends begin.
	windowRefill = 32
	// A round lasts a part of the request's timeout, within limits. After one without a refill the window doubles, also beyond
	// windowAppends, since its partitions may have lost their majority.
	roundsPerTimeout            = 16
	shortestRound, longestRound = 10 * time.Millisecond, time.Second
	// overloadedStalls is how many of those double the window on an overloaded node, where results are late anyway.
	overloadedStalls = 8
)

// appendWindow is the part of a produceRequest that bounds its appends in flight. The request's mutex guards it.
type appendWindow struct {
	size int
	// posted counts the batches that were posted, and ended their results.
	posted, ended int
	// isDone means that all batches are in their mailboxes.
	isDone bool

	round time.Duration
	// The current round began at roundBegan, after endedBefore results.
	roundBegan  time.Time
	endedBefore int
	stalls      int
	// pause is set while the request waits for free places.
	pause clock.Timer
}

func newAppendWindow(appends int, acks int16, timeout time.Duration, now time.Time) appendWindow {
	w := appendWindow{size: windowAppends, round: min(max(timeout/roundsPerTimeout, shortestRound), longestRound), roundBegan: now}
	switch {
	case acks == 0: // its client waits for nothing, so it forms no larger batches, and only the mailboxes can
		w.size = max(windowAppends, appends)
	case appends > windowAppends:
		w.size = firstWindow
	}
	return w
}

func (w *appendWindow) free() int { return w.size - w.posted + w.ended }

// noteResult counts the result of an append, and reports whether post has to be resumed.
func (w *appendWindow) noteResult(c clock.Clock) bool {
	w.ended++
	if w.size < windowAppends && w.ended-w.endedBefore >= w.size {
		now := c.Now()
		if now.Sub(w.roundBegan) < w.round {
			w.size *= 2
		}
		w.roundBegan, w.endedBefore = now, w.ended
	}
	return w.free() >= windowRefill && w.endPause()
}

// endPause reports whether there was a pause.
func (w *appendWindow) endPause() bool {
	if w.pause == nil {
		return false
	}
	w.pause.Stop()
	w.pause = nil
	return true
}

// post posts the batches to their partitions, in order. If a mailbox or the window is full, it stops and is resumed later.
// Meanwhile the connection reads no further requests, which slows its client down.
func (p *produceRequest) post() {
	w := &p.window
	p.mu.Lock()
	for w.posted < len(p.appends) && w.free() > 0 && !p.finished {
		a := &p.appends[w.posted]
		w.posted++
		p.frame.Retain() // until Appended; under the lock, as the response to a timeout releases the frame for reuse
		p.mu.Unlock()
		yieldInBulk(a.Slot)
		a.Bulk, a.Large = len(p.appends) >= bulkPartitions, len(p.frame.Bytes()) >= largeRequestBytes
		p.countProduced(a)
		if again := produce.Post(&p.reposter, a.target, &a.Append); again > 0 {
			p.repostAfter(again)
			return
		}
		p.mu.Lock()
	}
	w.isDone = w.posted == len(p.appends)
	isDone, pauses := w.isDone, !w.isDone && !p.finished
	if posted := w.posted; pauses {
		w.pause = p.server.Clock.AfterFunc(w.round, func() { p.checkStall(posted) })
	}
	p.mu.Unlock()
	if pauses {
		p.expireIfAbandoned()
	} else if isDone {
		p.call.Started()
	}
}

// repostAfter takes back the batch whose mailbox is full, and continues with it after a delay.
func (p *produceRequest) repostAfter(delay time.Duration) {
	p.mu.Lock()
	p.window.posted--
	p.mu.Unlock()
	p.frame.Release()
	p.expireIfAbandoned()
	p.server.Clock.AfterFunc(delay, func() { p.call.Resume(p.post) })
}

// checkStall ends the pause that began after that many batches, unless it is over, and widens the window.
func (p *produceRequest) checkStall(posted int) {
	w, isOverloaded := &p.window, p.server.Overloaded != nil && p.server.Overloaded(p.server.Node)
	p.mu.Lock()
	isStalled := w.posted == posted && w.endPause()
	if isStalled {
		w.stalls++
		if !isOverloaded || w.stalls%overloadedStalls == 0 {
			w.size = min(2*w.size, maxProduceElements)
		}
	}
	p.mu.Unlock()
	if isStalled {
		p.call.Resume(p.post)
	}
}

// expireIfAbandoned ends a request that waits when its connection is closed, since nothing resumes it then.
func (p *produceRequest) expireIfAbandoned() {
	p.call.Interrupt(func() {
		if p.call.Abandoned() {
			p.expire()
		}
	})
}
