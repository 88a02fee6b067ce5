package fetch

import (
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/wal/record"
)

// maxTransitBytes bounds the batches of a principal that wait for the link to another node, or for an actor. They don't count towards
// the node's budget, so that a large record which has used that up delays no small ones.
const maxTransitBytes = 32 << 20

// ErrNoMemory means that the leader or this node has no memory for the batches now. Exceeded quotas have the same code.
var ErrNoMemory = msg.Errorf(kerr.ThrottlingQuotaExceeded, "the node's memory for large records is in use (--memory): try again")

// memory is what one read reserves. It never waits.
type memory struct {
	reader    *Reader
	principal auth.Principal
	lent      msg.FrameMemory
	held      bool
	// own and transit are of the node's budget and of Reader.transit. Most reads of Here need neither, so open creates them.
	own, transit budget.Reservation
	opened       bool
	// frame is what large frames have reserved, and denied means that the last one could not.
	frame  int
	denied bool
}

func (r *Reader) memoryFor(c *auth.Client, q *Request) *memory {
	if q.Replay {
		return &memory{reader: r, lent: unlimited{}}
	}
	return &memory{reader: r, principal: auth.PrincipalOf(c), lent: q.Lent, held: q.Held}
}

// unlimited is the memory of a replay.
type unlimited struct{}

// ReserveFrame implements msg.FrameMemory.
func (unlimited) ReserveFrame(int) bool { return true }

func (m *memory) open() {
	if !m.opened {
		m.own, m.transit, m.opened = m.reader.o.Memory.For(m.principal), m.reader.transit.For(m.principal), true
	}
}

// ReserveFrame implements msg.FrameMemory.
func (m *memory) ReserveFrame(bytes int) bool {
	if m.open(); m.lent != nil {
		m.denied = !m.lent.ReserveFrame(bytes)
	} else {
		m.denied = !m.own.GrowAtOnce(bytes)
	}
	if !m.denied {
		m.frame += bytes
	}
	return !m.denied
}

// keep reserves the memory for more batches of a result.
func (m *memory) keep(bytes int) bool {
	switch m.open(); {
	case bytes == 0:
		return true
	case m.lent != nil:
		return m.lent.ReserveFrame(bytes)
	case m.held:
		return m.own.TryGrow(bytes)
	case bytes > msg.LargeFrame:
		return m.own.GrowAtOnce(bytes)
	}
	return m.transit.TryGrow(bytes)
}

// keepRead is keep for batches that were read from the log here. It returns what they need if there is no room.
func (m *memory) keepRead(bytes int) (needs int) {
	if m.frame > 0 && (m.lent != nil || !m.held) {
		return 0 // the frame's memory covers them
	}
	if m.frame > 0 {
		if m.own.Release(); bytes >= m.frame/2 { // that may be the overdraft, which must not be held
			bytes = max(bytes, m.frame) // the log copies only smaller batches out of their frame
		}
	}
	if m.keep(bytes) {
		return 0
	}
	return bytes
}

// attach makes the release of a result release the memory, too. Without batches that happens at once.
func (m *memory) attach(r *Result) {
	batches := r.Batches.Release
	r.Batches.Release = func() {
		if batches != nil {
			batches()
		}
		m.own.Release()
		m.transit.Release()
	}
	if r.Batches.Bytes == 0 {
		r.Release()
	}
}

// TryReserve pays for decoding with a reservation that holds nothing else. It fails with ErrNoMemory instead of waiting.
func TryReserve(r *budget.Reservation) record.Reserve {
	return func(total int) error {
		if more := total - r.Held(); more > 0 && !r.TryGrow(more) {
			return ErrNoMemory
		}
		return nil
	}
}

// Loan implements msg.FrameMemory with the reservation of a request, for Request.Lent. Such a request may have the overdraft, for which
// a read with a reservation of its own would ask in vain.
type Loan struct {
	mu   sync.Mutex
	from *budget.Reservation // nil after End
	// credit is what from holds for the borrower and is not used yet, and grown what the loan has added.
	credit, grown int
}

// Lend returns a loan that uses credit, which the reservation holds already, before it grows that.
func Lend(from *budget.Reservation, credit int) *Loan { return &Loan{from: from, credit: credit} }

// ReserveFrame implements msg.FrameMemory.
func (l *Loan) ReserveFrame(bytes int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	more := max(0, bytes-l.credit)
	if l.from == nil || more > 0 && !l.from.GrowAtOnce(more) {
		return false
	}
	l.credit, l.grown = l.credit+more-bytes, l.grown+more
	return true
}

// End returns what the loan has added to the reservation, and lends no more.
func (l *Loan) End() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.from != nil {
		giveBack(l.from, l.grown)
		l.from = nil
	}
}
