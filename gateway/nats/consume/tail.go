package consume

import (
	"errors"
	"math"
	"time"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/expand"
	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/broker/member"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/wal/record"
)

// Tails. Subscribers to the TailSubject of a topic receive its records as they are committed. The leaders of its
// partitions announce them to the feeds of the nodes with subscribers (feed.go), and do nothing while there are none. Every
// tailCheckInterval, each leader checks for subscribers and remembers its high watermark, so that a new tail begins with the records since
// the previous check. Where feeds won't do (sendsItself), leaders publish the records, which are lost with a route or with the leader.
// tail_moves.go covers leaders that change on purpose.

const (
	// tailCheckInterval is the interval at which leaders check for subscribers.
	tailCheckInterval = 250 * time.Millisecond
	// feedsHeadStart is how long after its last announcement a leader begins to send records itself. These would overtake the announced
	// ones, which the feeds have yet to read.
	feedsHeadStart = 250 * time.Millisecond
	// tailBytes is how much is read at a time.
	tailBytes = 256 << 10
	// maxChecksPerInterval is the maximum number of partitions to check per tailCheckInterval, on average. Without it,
	// an idle node with ten thousand partitions would spend a tenth of a processor on these checks.
	maxChecksPerInterval = 1000
	// maxTailRecords is how many records of one batch a tail sends. It skips the others.
	maxTailRecords = 1 << 20
)

// tailsClient has the share of memory for all tails, as one may serve many principals.
var tailsClient = &auth.Client{Principal: auth.Principal{Type: "Node", Name: "tails"}}

// tailCheck is the result of a check: whether the tail had subscribers, and the high watermark.
type tailCheck struct {
	on            bool
	highWatermark int64
}

// tail is a reader's state of its tail.
type tail struct {
	on    bool
	next  int64 // the offset to send next
	atEnd bool  // continue at the current end of the log
	// seen is the high watermark at which there was nothing more to send, and seenStable the last stable offset.
	seen, seenStable int64
	more             bool // there may be more to send immediately
	// large sends the batch at next in the background, or is nil.
	large *expand.Large
	// quiet counts the reminderIntervals since records were announced.
	quiet int
	// begun means that the feeds were told where the tail is, and announced is when they were last told of records.
	begun     bool
	announced time.Time
	// gap is used only while the leader sendsItself.
	gap *gap
}

// catchUp notes the state of the log, and reports whether that has records for the tail.
func (t *tail) catchUp(state *msg.State) bool {
	t.seen, t.seenStable = state.HighWatermark, state.LastStable
	t.next = max(t.next, state.LogStart)
	if t.atEnd {
		t.next, t.atEnd = state.LastStable, false
	}
	return t.next < state.LastStable
}

// tailDecoded is the end of a large batch.
type tailDecoded struct {
	large *expand.Large
	next  int64
	err   error
}

func (tailDecoded) Bytes() int { return 0 }

// switchTail starts or stops the tail of a partition.
type switchTail struct {
	on   bool
	from int64
}

func (switchTail) Bytes() int { return 0 }

// runChecks regularly checks for changes without notifications: tail subscribers, and partitions that came or went.
func (c *Consumers) runChecks() {
	if c.checksToSkip--; c.checksToSkip < 0 { // only this function uses it, and it never runs concurrently
		inUse := c.startReaders()
		c.checksToSkip = (c.startTails() + c.checkTails(inUse) + c.stopUnusedFeeds()) / maxChecksPerInterval
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		c.checkTimer = c.o.Clock.AfterFunc(clock.Period(c.o.Clock, tailCheckInterval), c.runChecks)
	}
}

func (c *Consumers) isTailed(topic string) bool {
	return c.o.HasSubscribers(protocol.TailSubject(topic)) || c.o.HasSubscribers(protocol.ASCIITailSubject(topic))
}

// startTails starts readers for the idle partitions of topics whose tails have subscribers. It returns the number of topics
// checked.
func (c *Consumers) startTails() (checked int) {
	var idle []msg.TopicPartition
	c.led.Topics(func(t *metadata.Topic, led map[int32]bool) {
		checked++
		if c.isTailed(t.Name) {
			for p := range led {
				idle = append(idle, msg.TopicPartition{Topic: t.ID, Partition: p})
			}
		}
	})
	for _, id := range idle {
		c.localReader(id)
	}
	return checked
}

// checkTails checks for tail subscribers, and stops readers of partitions that this node no longer leads, or that nobody uses.
// It returns the number of partitions checked.
func (c *Consumers) checkTails(inUse map[msg.TopicPartition]bool) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return 0
	}
	subscribed := map[string]bool{}
	for id, r := range c.readers {
		p, here := c.o.Directory.Partition(id)
		if !here || !p.View().State().Leads(c.o.Node) {
			c.o.Clock.AfterFunc(0, func() { c.stopReader(id) })
			continue
		}
		on, known := subscribed[r.at.Topic]
		if !known {
			on = c.isTailed(r.at.Topic)
			subscribed[r.at.Topic] = on
		}
		state := p.View().State()
		r.checkTail(on, state)
		delete(c.unusedEnds, id)
		if !on && !inUse[id] {
			if !state.Idle { // LeadershipChanged reports an idle partition before its next write
				c.unusedEnds[id] = state.LogEnd
			}
			_ = r.ref.Post(partitionIdle{})
		}
	}
	return len(c.readers)
}

// checkTail passes the result of a check to the reader. The caller holds mu.
func (r *reader) checkTail(on bool, state *msg.State) {
	if on != r.lastCheck.on {
		r.tailSent.Store(r.lastCheck.highWatermark)
		_ = r.ref.Post(switchTail{on, r.lastCheck.highWatermark}) // an error means that the reader has stopped
	} else if on && r.tailSent.Load() < state.LastStable {
		// If the leader could not serve reads yet when its reader last checked, nothing else wakes the reader.
		_ = r.ref.Post(moreToRead{})
	}
	r.lastCheck = tailCheck{on, state.HighWatermark}
}

// noteUnusedEnd adds a partition that this node leads to unusedEnds if it has no reader, since checks see only those with one.
func (c *Consumers) noteUnusedEnd(id msg.TopicPartition, s *msg.State) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, noted := c.unusedEnds[id]; !noted && c.readers[id] == nil && !s.Idle && s.Leads(c.o.Node) {
		c.unusedEnds[id] = c.o.Starts.take(id, s.LogEnd)
	}
}

// forgetDeletedEnds removes the partitions of deleted topics from unusedEnds, since no change of leadership reports them.
func (c *Consumers) forgetDeletedEnds() {
	c.mu.Lock()
	defer c.mu.Unlock()
	image := c.o.Image()
	for before, after := range image.ChangedTopics(c.image) {
		if before == nil || after != nil && after.ID == before.ID {
			continue
		}
		for p := range before.Partitions {
			delete(c.unusedEnds, msg.TopicPartition{Topic: before.ID, Partition: int32(p)})
		}
	}
	c.image = image
}

// switchTail starts or stops sending.
func (r *reader) switchTail(t switchTail) {
	r.endLargeTail()
	r.tail = tail{on: t.on, next: t.from, more: t.on, gap: new(gap)}
}

// sendTails announces the new records. Or it sends some, and schedules itself if there are more.
func (r *reader) sendTails(c *actors.Context) {
	if !r.tail.on || r.tail.large != nil {
		return
	}
	p, view := r.c.o.Broker.Reader().Led(r.id)
	if p == nil {
		return
	}
	if !r.c.sendsItself(r.at.Topic) {
		r.announceTail(c, view.State())
		return
	}
	if wait := r.tail.announced.Add(feedsHeadStart).Sub(c.Now()); wait > 0 || r.c.tails.Pending() > maxPending {
		r.tail.more = true
		r.retryTail(c, max(wait, time.Millisecond))
		return
	}
	if r.tail.more = r.sendTail(c, view); r.tail.more && r.tail.large == nil {
		_ = r.ref.Post(moreToRead{}) // an actor's own mailbox accepts this while the actor runs
	}
}

// tailRetry ends the delay of retryTail.
type tailRetry struct{}

func (tailRetry) Bytes() int { return 0 }

// retryTail makes the reader try again after a delay. Every other message does that, too, and must not add a timer.
func (r *reader) retryTail(c *actors.Context, delay time.Duration) {
	if !r.tailRetries {
		r.tailRetries = true
		c.After(delay, tailRetry{})
	}
}

// sendTail sends some records of the tail, and reports whether there are more.
func (r *reader) sendTail(c *actors.Context, view msg.View) (more bool) {
	state := view.State()
	if !r.tail.atEnd && r.tail.next < state.LogStart {
		r.tail.gap.open(r.tail.next)
	}
	if !r.tail.catchUp(state) {
		return false
	}
	defer r.announceSent()
	read, led := r.c.o.Broker.Reader().Here(tailsClient, &fetch.Request{Topic: r.at.Topic, TopicID: r.id.Topic, Partition: r.id.Partition,
		Start: model.Start{Offset: &r.tail.next}, Isolation: msg.ReadCommitted, MaxBytes: tailBytes, Trails: true})
	if !led {
		return false
	}
	if read.Err == fetch.ErrNoMemory || errors.Is(read.Err, msg.ErrNotReadable) || fetch.IsLeaderChange(read.Err) {
		r.retryTail(c, fetch.MemoryRetryDelay)
		return false
	}
	if read.Err != nil {
		r.skipTail(c, state, read.Err)
		return false
	}
	defer read.Release()
	decoding := r.beginStep(tailsClient.Principal)
	defer r.step.Release()
	o, subject := r.c.tailMessage(r.at, r.tail.gap, r.c.o.HasSubscribers), protocol.TailSubject(r.at.Topic)
	for run, err := range read.Runs() {
		if err == nil && len(run.Bytes) > 0 {
			_, r.tail.next, err = r.tailOut.sendRecords(&run, &decoding, r.tail.next, math.MaxInt, o, subject)
		}
		if err != nil {
			if large := asLarge(err); large != nil {
				return r.sendLargeTail(c, large, o)
			}
			r.skipTail(c, state, err)
			return false
		}
		r.tail.next = run.Next
	}
	return r.tail.next < state.LastStable
}

func (r *reader) skipTail(c *actors.Context, state *msg.State, cause error) {
	c.Log().Warn().Err(cause).Msg("a tail can't be read, and continues at its end")
	r.tail.gap.open(r.tail.next)
	r.tail.next = state.LastStable
}

func (c *Consumers) tailMessage(at member.Place, skipped *gap, hasSubscribers func(subject string) bool) outgoing {
	o := outgoing{place: at, tail: true, gap: skipped, ascii: c.wantsASCII("")}
	if subject := protocol.ASCIITailSubject(at.Topic); hasSubscribers(subject) {
		o.asciiCopyTo = subject
	}
	return o
}

// sendLargeTail sends the rest of a batch in the background. It returns false if that has to be tried again later.
func (r *reader) sendLargeTail(c *actors.Context, b record.Batch, o outgoing) (started bool) {
	from := r.tail.next
	r.tail.large = r.c.o.Broker.Decoder().Go(tailsClient.Principal, nil, b, func(l *expand.Large) {
		next, err := sendLargeTail(l, &sender{conn: r.c.tails, pace: r.c.pace}, from, o)
		_ = r.ref.Post(tailDecoded{l, next, err}) // an error means that the reader has stopped
	})
	if r.tail.large == nil {
		r.retryTail(c, fetch.MemoryRetryDelay)
	}
	return r.tail.large != nil
}

// sendLargeTail sends the rest of a batch, and returns the offset to continue at.
func sendLargeTail(l *expand.Large, out *sender, from int64, o outgoing) (next int64, err error) {
	_, next, err = sendLarge(l, out, from, maxTailRecords, o, protocol.TailSubject(o.place.Topic))
	if errors.Is(err, fetch.ErrNoMemory) {
		return next, err
	}
	if next <= l.Batch.LastOffset() && (o.end == 0 || next < o.end) {
		o.gap.open(next)
	}
	return l.Batch.LastOffset() + 1, err
}

// tailDecoded continues the tail after a large batch.
func (r *reader) tailDecoded(c *actors.Context, d tailDecoded) {
	if r.tail.large != d.large {
		return
	}
	if r.tail.large, r.tail.next = nil, d.next; d.err != nil {
		c.Log().Warn().Err(d.err).Int64("next", d.next).Msg("a tail could not read a large batch")
	}
	r.announceSent()
}

func (r *reader) endLargeTail() {
	if r.tail.large != nil {
		r.tail.large.Cancel(nil)
	}
}
