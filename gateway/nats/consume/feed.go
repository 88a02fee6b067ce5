package consume

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/expand"
	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/reading"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

// Feeds. A NATS server copies a message to its subscribers while it reads the route on which that came. With many subscribers the route
// falls behind, and is closed with all that it has queued. So leaders only announce their records (tail_news.go). Each node with
// subscribers keeps a position of its own, reads from the leaders as any consumer does, and sends at the pace of its own server
// (feed_send.go). The log is the only queue, so no node waits for another, and no leader for any.

const (
	// feedBytes is how much a feed reads of a partition at a time.
	feedBytes = 512 << 10
	// maxFeedReads limits the reads of a feed that are in flight or wait to be sent. It applies to each leader, so that a frozen one
	// delays only its own partitions.
	maxFeedReads = 8
	// After reading.Retries, a failed read is repeated every slowRetryDelay. One that is not expected to succeed is given up after
	// maxFeedFailures, which outlast a failover and late metadata.
	slowRetryDelay  = time.Second
	maxFeedFailures = reading.Retries + 30
)

// feed is the actor that sends the tail of one topic to this node's subscribers.
type feed struct {
	c         *Consumers
	topic     string
	ref       actors.Ref
	positions map[msg.TopicPartition]*position
	leaders   map[msg.NodeID]*leaderReads
	// ready has the results to send, in the order of their arrival.
	ready []*feedRead
	out   sender
	// paced means that sending waits for portionSent. large sends a batch of ready[0] in the background, and resumeLarge ends its pause.
	paced       bool
	large       *expand.Large
	resumeLarge chan struct{}
}

// leaderReads counts a feed's reads at one leader, and has the partitions that wait for their turn there.
type leaderReads struct {
	active int
	queued []*position
}

// feedRead is the result of a read. next is the offset up to which it was sent.
type feedRead struct {
	fetch.Result
	of   *position
	at   *leaderReads
	next int64
}

func (*feedRead) Bytes() int { return 0 }

// Refuse releases the result for a feed that has stopped.
func (r *feedRead) Refuse(error) { r.Release() }

// readDue ends the pause after a failed read.
type readDue struct{ of *position }

func (readDue) Bytes() int { return 0 }

func (c *Consumers) isTailedHere(topic string) bool {
	return c.o.Bus.HasLocalSubscribers(protocol.TailSubject(topic)) || c.o.Bus.HasLocalSubscribers(protocol.ASCIITailSubject(topic))
}

// passToFeed starts the feed of a topic if this node has subscribers and no feed.
func (c *Consumers) passToFeed(topic string, news tailNews) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f := c.feeds[topic]
	if f == nil && !news.Sent && !c.closed && c.isTailedHere(topic) {
		f = c.spawnFeed(topic)
	}
	if f != nil {
		_ = f.ref.Post(news) // an error means that the feed has stopped
	}
}

// spawnFeed returns nil if it fails. The caller holds mu.
func (c *Consumers) spawnFeed(topic string) *feed {
	c.lastNumber++
	f := &feed{c: c, topic: topic}
	ref, err := c.o.System.Spawn(actors.Spec{Name: fmt.Sprintf("native-feed-%d", c.lastNumber), New: f.reset})
	if err != nil {
		c.o.Log.Warn().Err(err).Str("topic", topic).Msg("starting the tail of a topic failed: this node's NATS clients miss its records")
		return nil
	}
	f.ref, c.feeds[topic] = ref, f
	return f
}

// stopUnusedFeeds stops the feeds without subscribers, so that the next ones don't begin at old positions. It returns the number of feeds.
func (c *Consumers) stopUnusedFeeds() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return 0
	}
	for _, topic := range slices.Sorted(maps.Keys(c.feeds)) { // in a fixed order, for the simulator
		if !c.isTailedHere(topic) {
			c.o.System.Stop(c.feeds[topic].ref, nil)
			delete(c.feeds, topic)
		}
	}
	return len(c.feeds)
}

// reset creates the actor, and recreates it after a panic. Since a record may have caused the panic, the feed then continues with the
// next announcements.
func (f *feed) reset() actors.Actor {
	f.positions, f.leaders = map[msg.TopicPartition]*position{}, map[msg.NodeID]*leaderReads{}
	f.ready, f.paced, f.large, f.out = nil, false, nil, sender{conn: f.c.local}
	return f
}

// Started implements actors.Actor.
func (*feed) Started(*actors.Context) error { return nil }

// Receive implements actors.Actor.
func (f *feed) Receive(c *actors.Context, m msg.Message) {
	switch m := m.(type) {
	case tailNews:
		f.hear(m)
	case *feedRead:
		f.receiveRead(c, m)
	case readDue:
		m.of.busy = false
		f.queueRead(m.of)
	case portionSent:
		f.checkAudience(c)
	case largePaused:
		if m.large == f.large {
			f.pace(f.gather())
		}
	case tailDecoded:
		f.largeSent(c, m)
	}
}

// Idle implements actors.Actor.
func (f *feed) Idle(c *actors.Context) {
	for len(f.ready) > 0 && !f.paced && f.large == nil {
		f.sendPortion(c, f.ready[0])
	}
}

// Stopped implements actors.Actor.
func (f *feed) Stopped(*actors.Context) {
	if f.large != nil {
		f.large.Cancel(nil)
		close(f.resumeLarge)
	}
	for _, r := range f.ready {
		r.Release()
	}
	f.gather() // lets go of the subscribers that have left
}

func (f *feed) hear(news tailNews) {
	p := f.positions[news.Partition]
	if p == nil && news.Sent {
		return
	}
	if p == nil {
		p = newPosition(news)
		f.positions[p.id] = p
	}
	p.hear(news)
	f.queueRead(p)
}

// queueRead reads a partition as soon as it is its turn, if it has records to send.
func (f *feed) queueRead(p *position) {
	if p.busy || len(p.owed) == 0 || f.positions[p.id] != p {
		return
	}
	at := f.leaders[p.leader]
	if at == nil {
		at = &leaderReads{}
		f.leaders[p.leader] = at
	}
	p.busy, at.queued = true, append(at.queued, p)
	f.startReads(at)
}

func (f *feed) startReads(at *leaderReads) {
	for len(at.queued) > 0 && at.active < maxFeedReads {
		p := at.queued[0]
		at.queued = at.queued[1:]
		if p.busy = len(p.owed) > 0; p.busy {
			at.active++
			f.read(&feedRead{of: p, at: at, next: p.owed[0].next})
		}
	}
}

func (f *feed) read(r *feedRead) {
	reader, id := f.c.o.Broker.Reader(), r.of.id
	q := fetch.Request{Topic: f.topic, TopicID: id.Topic, Partition: id.Partition, Start: model.Start{Offset: new(r.next)},
		Isolation: msg.ReadCommitted, MaxBytes: feedBytes, MaxRecords: math.MaxInt32, Trails: true, Admitted: reader.Admit()}
	reader.Read(tailsClient, q, func(result fetch.Result) {
		r.Result = result
		if f.ref.Post(r) != nil {
			r.Release()
		}
	})
}

func (f *feed) receiveRead(c *actors.Context, r *feedRead) {
	p := r.of
	action, _ := reading.Judge(r.Err)
	switch {
	case !p.isAt(r.next) || f.positions[p.id] != p:
		f.endRead(r)
	case r.Err == nil && r.Status.Next > r.next:
		p.failures, f.ready = 0, append(f.ready, r)
	case action == reading.Reset && r.next < r.Status.LogStart:
		f.skip(c, r, r.Status.LogStart, r.Err)
	case action == reading.Reset:
		p.cutAt(r.Status.LastStable)
		f.endRead(r)
	case p.failures >= maxFeedFailures && (action == reading.End || isUnreadable(r.Err)):
		f.skip(c, r, p.owed[0].end, r.Err)
	default:
		f.retry(c, r)
	}
}

// isUnreadable reports whether a leader can't read its log. Clients retry that, since another replica may take over.
func isUnreadable(err error) bool {
	return (errors.Is(err, kerr.CorruptMessage) || errors.Is(err, kerr.KafkaStorageError)) && !errors.Is(err, msg.ErrNotReadable)
}

// skip continues at a later offset. The next record tells the subscribers.
func (f *feed) skip(c *actors.Context, r *feedRead, next int64, cause error) {
	if _, exists := f.c.o.Image().TopicByID(r.of.id.Topic); exists {
		c.Log().Warn().Err(cause).Str("topic", f.topic).Int32("partition", r.of.id.Partition).Int64("from", r.next).Int64("next", next).
			Msg("a tail skips records that can't be read")
	}
	r.of.failures = 0
	r.of.gap.open(r.next)
	r.of.advance(next)
	f.endRead(r)
}

// retry reads again after a pause, in which others have the turn.
func (f *feed) retry(c *actors.Context, r *feedRead) {
	delay := reading.RetryDelay
	r.of.failures++
	if r.of.failures > reading.Retries {
		delay = slowRetryDelay
	}
	c.After(delay, readDue{r.of})
	f.release(r)
}

// endRead lets a partition queue for its next read.
func (f *feed) endRead(r *feedRead) {
	f.release(r)
	r.of.busy = false
	f.queueRead(r.of)
}

func (f *feed) release(r *feedRead) {
	if len(f.ready) > 0 && f.ready[0] == r {
		f.ready = slices.Delete(f.ready, 0, 1)
	}
	r.Release()
	r.at.active--
	f.startReads(r.at)
}
