package consume

import (
	"slices"
	"sync"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/gateway/nats/wire"
)

// A message reaches all queue groups on its subject. So while a group at this node has only a part of the records (tail_shares.go), a feed
// sends each portion several times, each time to chosen subscribers: first to those that get all records, then each part to its groups.

// chosenConn is the connection whose messages reach chosen subscribers. A subscription with a wildcard belongs to several feeds, so the
// node has one choice at a time, and feeds take turns. It is safe for concurrent use.
type chosenConn struct {
	conn *wire.Conn
	bus  Bus

	mu      sync.Mutex
	taken   bool
	waiting []actors.Ref
}

// turnBegun lets a feed choose subscribers and send to them, until it calls endTurn.
type turnBegun struct{ of *chosenConn }

func (turnBegun) Bytes() int     { return 0 }
func (t turnBegun) Refuse(error) { t.of.endTurn() }

// await posts turnBegun when the feeds before have had their turns.
func (c *chosenConn) await(feed actors.Ref) {
	c.mu.Lock()
	wasTaken := c.taken
	c.taken, c.waiting = true, append(c.waiting, feed)
	c.mu.Unlock()
	if !wasTaken {
		c.beginTurn()
	}
}

// endTurn begins the next turn when the server has processed the messages of this one.
func (c *chosenConn) endTurn() { c.conn.Flush(c.beginTurn) }

func (c *chosenConn) beginTurn() {
	for {
		feed, waits := c.takeWaiting()
		if !waits || feed.Post(turnBegun{c}) == nil {
			return
		}
	}
}

func (c *chosenConn) takeWaiting() (feed actors.Ref, waits bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.taken = len(c.waiting) > 0; !c.taken {
		c.bus.ChooseSubscribers(nil, nil) // lets go of those that leave
		return feed, false
	}
	feed, c.waiting = c.waiting[0], c.waiting[1:]
	return feed, true
}

// sharing is a feed's state for sending to chosen subscribers.
type sharing struct {
	// chosenFor is the span of the latest portion, or nil if that was for all subscribers.
	chosenFor           *span
	awaitsTurn, hasTurn bool
	// unconfirmed has the parts that were sent since the last pause. They are lost if their last member here has left meanwhile.
	unconfirmed []sentPart
}

type sentPart struct {
	id msg.TopicPartition
	span
}

// address makes the feed's messages reach the subscribers of a partition's first span, and returns these. It returns false if the feed
// has to wait.
func (f *feed) address(p *position) (_ bus.Audience, ready bool) {
	s, partial := &p.owed[0], p.owed[0].isForGroups()
	if len(s.shares) > 0 {
		groups := f.c.queueGroups(f.topic)
		s.shares = f.c.handOver(f.topic, p.id, *s, groups)
		partial = partial || slices.ContainsFunc(s.shares, func(one groupShare) bool {
			return one.Part != wholePart && groups.isAt(one.Group, f.c.o.Node)
		})
	}
	switch {
	case !partial:
		f.chosenFor, f.out.conn = nil, f.c.local
		return f.gather(), true
	case f.out.unpaced > 0: // the messages on the other connection must not be overtaken
		f.pace(bus.Audience{})
	case !f.hasTurn:
		f.awaitTurn()
	default:
		f.chosenFor, f.out.conn = new(*s), f.c.chosen.conn
		return f.choose(), true
	}
	return bus.Audience{}, false
}

func (f *feed) choose() bus.Audience {
	return f.c.o.Bus.ChooseSubscribers(tailSubjects(f.topic), f.chosenFor.isFor)
}

func (f *feed) awaitTurn() {
	f.paced, f.awaitsTurn = true, true
	f.c.chosen.await(f.ref)
}

func (f *feed) beginTurn() {
	if !f.awaitsTurn { // it was meant for the feed before a panic
		f.c.chosen.endTurn()
		return
	}
	f.paced, f.awaitsTurn, f.hasTurn = false, false, true
	if f.large != nil {
		f.choose()
		f.resumeLarge <- struct{}{}
	}
}

func (f *feed) endTurn() {
	if f.hasTurn {
		f.hasTurn = false
		f.c.chosen.endTurn()
	}
}

// advance is position.advance for records that were sent.
func (f *feed) advance(p *position, next int64) (sameSpan bool) {
	if sent := p.owed[0]; sent.isForGroups() && next > sent.next {
		sent.end = min(sent.end, next)
		f.unconfirmed = append(f.unconfirmed, sentPart{p.id, sent})
	}
	return p.advance(next)
}

// confirmParts hands over the parts that may have come too late for their members. The server must have processed them.
func (f *feed) confirmParts() {
	for _, sent := range f.unconfirmed {
		f.c.handOver(f.topic, sent.id, sent.span, f.c.queueGroups(f.topic))
	}
	f.unconfirmed = nil
}

// abandonShares hands over what a feed that stops still owes to queue groups.
func (f *feed) abandonShares() {
	f.confirmParts()
	for _, p := range f.inOrder {
		for _, s := range p.owed {
			f.c.abandon(f.topic, p.id, s)
		}
	}
}
