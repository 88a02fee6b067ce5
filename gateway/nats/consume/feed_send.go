package consume

import (
	"errors"
	"math"
	"time"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/gateway/broker/expand"
	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/broker/member"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
	"github.com/troupe/troupe/wal/record"
)

// All feeds of a node share a connection. Each sends a portion, and then waits until the server has copied that to the subscribers, so
// the record of a quiet topic waits for one portion of a busy one at most. A feed never waits before it sends.

const (
	// portionCopies is the size of a portion times the number of its subscribers.
	portionCopies = 64 << 20
	// From crowdSize subscribers on, their writes wait until the server has copied all records that were sent together.
	crowdSize = 100
	// While more than maxAudienceQueued is queued for a feed's subscribers, and none of them has got all that was sent, the feed checks
	// again after audiencePause. So a crowd does not exhaust the server's buffers, and no slow client holds back one that keeps up.
	maxAudienceQueued = 32 << 20
	audiencePause     = 2 * time.Millisecond
)

// Logins serves the clients that authenticate, which get their tails from one subscriber of the node's server.
type Logins interface {
	// TailAudience returns those that subscribe to a topic.
	TailAudience(topic string) bus.Audience
	// FlushTail calls done when their server has copied to them all that the node's server has passed on.
	FlushTail(topic string, done func())
}

// Messages to a feed.
type (
	// portionSent means that the server has copied all messages so far.
	portionSent struct{}
	// largePaused means that a batch in the background has sent a portion, and waits for feed.resumeLarge.
	largePaused struct{ large *expand.Large }
)

func (portionSent) Bytes() int { return 0 }
func (largePaused) Bytes() int { return 0 }

// gather makes the feed's messages reach the present subscribers, and returns these.
func (f *feed) gather() bus.Audience {
	o := &f.c.o
	all := o.Bus.GatherSubscribers(protocol.TailSubject(f.topic)).Plus(o.Bus.GatherSubscribers(protocol.ASCIITailSubject(f.topic)))
	if logins := o.Logins(); logins != nil {
		return logins.TailAudience(f.topic)
	}
	return all
}

// sendPortion sends records of a read until the portion is full.
func (f *feed) sendPortion(c *actors.Context, r *feedRead) {
	if !r.of.isAt(r.next) {
		f.endRead(r)
		return
	}
	audience, from := f.gather(), r.next
	f.out.portion = min(paceBytes, portionCopies/max(1, audience.Subscribers))
	if f.out.isFull() || f.c.local.Pending() > maxPending {
		f.pace(audience)
		return
	}
	o := f.c.tailMessage(member.Place{Topic: f.topic, Partition: r.of.id.Partition}, &r.of.gap, f.c.o.Bus.HasLocalSubscribers)
	o.end = r.of.owed[0].end
	err := f.sendRuns(r, o)
	r.of.advance(r.next)
	switch large := asLarge(err); {
	case !r.of.isAt(r.next) || r.next >= r.Status.Next:
		f.endRead(r)
	case large != nil:
		f.sendLarge(c, r, large, o)
	case err != nil:
		f.skip(c, r, r.Status.Next, err)
	}
	if f.large == nil && (f.out.isFull() || audience.Subscribers >= crowdSize && r.next > from+1) {
		f.pace(audience)
	}
}

// sendRuns sends from r.next on, and advances that.
func (f *feed) sendRuns(r *feedRead, o outgoing) error {
	step := f.c.o.Broker.Decoder().Step(tailsClient.Principal)
	defer step.Release()
	decoding, subject := member.Decoding{Reserve: step.Reserve}, protocol.TailSubject(f.topic)
	for run, err := range r.Runs() {
		if err == nil && run.Next > r.next {
			_, r.next, err = f.out.sendRecords(&run, &decoding, r.next, math.MaxInt, o, subject)
		}
		if err != nil || r.next < run.Next {
			return err
		}
	}
	return nil
}

// pace posts portionSent when the messages so far have reached the queues of the subscribers. The writes to a crowd wait until then.
func (f *feed) pace(audience bus.Audience) {
	f.paced, f.out.unpaced = true, 0
	copied := make(chan struct{})
	if audience.Subscribers >= crowdSize {
		audience.HoldWrites(copied)
	}
	sent := func() {
		close(copied)
		_ = f.ref.Post(portionSent{}) // an error means that the feed has stopped
	}
	f.c.local.Flush(func() {
		if logins := f.c.o.Logins(); logins != nil {
			logins.FlushTail(f.topic, sent)
		} else {
			sent()
		}
	})
}

// checkAudience ends the pause after a portion, unless all subscribers are behind.
func (f *feed) checkAudience(c *actors.Context) {
	if !f.paced { // it was meant for the feed before a panic
		return
	}
	if a := f.gather(); a.Queued > maxAudienceQueued && a.LeastQueued > 0 {
		c.After(audiencePause, portionSent{})
		return
	}
	f.paced = false
	if f.large != nil {
		f.resumeLarge <- struct{}{}
	}
}

// sendLarge sends the rest of a batch in the background.
func (f *feed) sendLarge(c *actors.Context, r *feedRead, b record.Batch, o outgoing) {
	from, portion, resume := r.next, f.out.portion, make(chan struct{}, 1)
	f.resumeLarge = resume
	f.large = f.c.o.Broker.Decoder().Go(tailsClient.Principal, nil, b, func(l *expand.Large) {
		out := &sender{conn: f.c.local, portion: portion, pace: func(*wire.Conn) {
			if f.ref.Post(largePaused{l}) == nil {
				<-resume
			}
		}}
		next, err := sendLargeTail(l, out, from, o)
		_ = f.ref.Post(tailDecoded{l, next, err}) // an error means that the feed has stopped
	})
	if f.large == nil {
		f.retry(c, r)
		return
	}
	r.Release() // it may hold the memory for which the decoding waits
}

// largeSent continues after a large batch.
func (f *feed) largeSent(c *actors.Context, d tailDecoded) {
	if f.large != d.large {
		return
	}
	r := f.ready[0]
	f.large = nil
	switch {
	case !r.of.isAt(r.next):
		f.endRead(r)
	case d.err != nil && !errors.Is(d.err, fetch.ErrNoMemory):
		f.skip(c, r, d.next, d.err)
	default:
		r.of.advance(d.next)
		f.endRead(r)
	}
	f.pace(f.gather())
}
