package peerlink

import (
	"math/rand/v2"
	"time"
)

const (
	minPause = 20 * time.Millisecond
	maxPause = time.Second
)

// backoff computes the pauses between attempts to dial a peer.
type backoff struct {
	pause time.Duration
	// first means that the next attempt is made at once.
	first bool
}

// newBackoff returns the backoff for a link that has just gone down. The node with the lower id dials at once. The
// other node first waits for DeadAfter, in which a dead link is noticed, and then dials as well: the lower node may not
// know the address, or may be unable to reach it.
func (p *peer) newBackoff() *backoff {
	if p.links.o.Self.Node < p.node {
		return &backoff{pause: minPause, first: true}
	}
	return &backoff{pause: p.links.o.DeadAfter}
}

// wait returns the next pause, with a random quarter more or less, so that two nodes don't dial each other in step for
// ever.
func (b *backoff) wait() time.Duration {
	if b.first {
		return 0
	}
	return b.pause*3/4 + rand.N(b.pause/2)
}

// grow doubles the pause after a failed attempt, up to maxPause.
func (b *backoff) grow() {
	if b.first {
		b.first = false
		return
	}
	b.pause = max(b.pause, min(2*b.pause, maxPause))
}
