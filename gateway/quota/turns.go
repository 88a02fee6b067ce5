package quota

import (
	"net/netip"
	"time"

	"github.com/troupe/troupe/gateway/auth"
)

// Readers get no records while their account is overdrawn. If they all came back when it is balanced, the fastest one would overdraw it
// again each time, and the others would starve. So a reader that was held back gets a turn even if the account is overdrawn, once
//
//   - it has waited for the debt that it found, and
//   - it has waited at least as long as the present debt takes to pay. That bounds the debt, and favours the longest wait.
//
// The turn ends with the reader's next charge. The readers divide the burst among them, so a round of turns takes about one window.

// maxReaders bounds the readers of one line. Further ones get records only while the account is balanced.
const maxReaders = 1024

// reader identifies a consumer by its auth.Client.Reader, or else by its connection.
type reader struct {
	connection *auth.Client
	address    netip.Addr
	number     uint64
}

func readerOf(c *auth.Client) reader {
	if c.Reader != 0 {
		return reader{address: c.Address, number: c.Reader}
	}
	return reader{connection: c}
}

// ifReading returns the client if it takes turns for that kind of quota, and otherwise nil.
func ifReading(c *auth.Client, kind Kind) *auth.Client {
	if kind != Consumed {
		return nil
	}
	return c
}

// line has the readers of one account that were held back lately. A nil one is empty.
type line struct {
	places  map[reader]*place
	sweptAt time.Time
}

// place is a reader's state in a line.
type place struct {
	// since is when the reader was first held back after its last turn, or zero if it is not waiting.
	since time.Time
	// due is when the debt that it found then is paid. If it is not waiting, due is when the debt of its last charge is.
	due time.Time
}

// wait returns for how long a reader must wait while the account is overdrawn by debt. It returns 0 if it is the reader's turn.
func (l *line) wait(r reader, debt time.Duration, now time.Time) time.Duration {
	p := l.places[r]
	if p == nil && len(l.places) >= maxReaders {
		return debt
	}
	if p == nil || p.since.IsZero() {
		l.places[r] = &place{since: now, due: now.Add(debt)}
		return debt
	}
	untilOldEnough := (debt - now.Sub(p.since)) / 2 // the debt shrinks while the wait grows
	if p.due.Before(now) {
		p.due = now // so that a reader that keeps asking keeps its place
	}
	return min(debt, max(p.due.Sub(now), untilOldEnough))
}

// endTurn records a charge, after which the account is used up until that time.
func (l *line) endTurn(r reader, usedUp time.Time) {
	if l != nil && l.places[r] != nil {
		*l.places[r] = place{due: usedUp}
	}
}

// countReaders forgets the readers that have stayed away for a window, and returns the number of the others.
func (l *line) countReaders(window time.Duration, now time.Time) int {
	if l == nil {
		return 0
	}
	if now.Sub(l.sweptAt) >= time.Second {
		l.sweptAt = now
		for r, p := range l.places {
			if now.Sub(p.due) > window {
				delete(l.places, r)
			}
		}
	}
	return len(l.places)
}
