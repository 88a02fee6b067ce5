package bus

import (
	"strconv"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/bus/presence"
)

const (
	presenceSubject = "troupe.presence."
	// beatInterval is the interval at which a node publishes its presence.
	beatInterval = 250 * time.Millisecond
	// shortBeatInterval is the interval while there are more routes than nodes heard, and for the first shortBeatCount
	// beats after SetPeers has changed the peers.
	shortBeatInterval = 20 * time.Millisecond
	shortBeatCount    = 25
)

// Announce starts publishing this node's presence. Call it after the node's own subscriptions have been made, so that a
// node that hears this one can rely on an answer. Until then the other nodes don't see this one on the bus.
func (b *Bus) Announce() {
	b.mu.Lock()
	first := !b.announced
	b.announced = true
	b.mu.Unlock()
	if first {
		b.beat()
	}
}

// beat publishes this node's presence and schedules the next beat.
func (b *Bus) beat() {
	heard := b.publishPresence()
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed {
		return
	}
	pause := beatInterval
	if b.shortBeatsLeft > 0 || b.server.NumRoutes() > heard {
		pause = shortBeatInterval
	}
	b.shortBeatsLeft = max(0, b.shortBeatsLeft-1)
	b.nextBeat = b.clock.AfterFunc(clock.Period(b.clock, pause), b.beat)
}

// speedUpBeats shortens the interval of the next beats, as a route is about to be established.
func (b *Bus) speedUpBeats() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.shortBeatsLeft = shortBeatCount
	if b.nextBeat != nil && b.nextBeat.Stop() && !b.closed {
		b.nextBeat = b.clock.AfterFunc(shortBeatInterval, b.beat)
	}
}

// publishPresence publishes one beat and returns the number of nodes heard. An error is only logged: the effect is that
// of a lost beat.
func (b *Bus) publishPresence() int {
	b.mu.Lock()
	hears := b.presence.Live(b.clock.Now())
	b.mu.Unlock()
	if err := b.Publish(b.presenceSubject, presence.Encode(hears)); err != nil {
		b.options.Log.Debug().Err(err).Msg("this node's presence could not be published")
	}
	return len(hears)
}

func (b *Bus) receiveBeat(subject string, data []byte) {
	from, err := strconv.ParseInt(strings.TrimPrefix(subject, presenceSubject), 10, 32)
	hears, ok := presence.Decode(data)
	if err != nil || !ok {
		b.options.Log.Debug().Str("subject", subject).Int("bytes", len(data)).
			Msg("a beat that this node can't read; does another version run there?")
		return
	}
	b.mu.Lock()
	reply := b.presence.Beat(msg.NodeID(from), hears, b.clock.Now()) && b.announced
	b.mu.Unlock()
	if reply {
		b.publishPresence()
	}
}

// Forget makes a node count as not heard until its next beat. Call it when the node's process may have ended: beats stay
// valid for a second, and a process that has taken its place by then may not have joined the bus yet.
func (b *Bus) Forget(node msg.NodeID) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.presence.Forget(node)
}

// Heard reports whether this node and the other one have received each other's beats within the last second. It is not
// meant for the node's own id.
func (b *Bus) Heard(node msg.NodeID) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.presence.Heard(node, b.clock.Now())
}
