package access

import (
	"bytes"
	"cmp"
	"hash/crc32"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/wire"
)

const (
	// maxFetching is how many bytes the admitted fetches may be expected to return. Further ones wait for their turn.
	maxFetching = 8 << 20
	// smallResponse is the size below which a fetch needs no admission, like that of a reader without a backlog.
	smallResponse = 64 << 10
	// maxHeldBytes limits an account's fetches that wait for their turn.
	maxHeldBytes = 1 << 20
	// maxSources is how many sizes of responses are remembered.
	maxSources = 100_000
	// An admitted fetch may wait for records, or for a leader that has failed. So none counts any more after a lapseInterval in which no
	// large response has arrived, and each counts for maxLapseIntervals at most.
	lapseInterval     = 25 * time.Millisecond
	maxLapseIntervals = 20
)

var errTooManyHeld = msg.Errorf(kerr.ThrottlingQuotaExceeded, "too many fetches of this client wait for their turn: try again")

// admission slows down readers that catch up together. All responses share the relay, which can't slow their leaders down, and breaks
// if they get too far ahead. A fetch is expected to return as much as the last one with its readID.source did.
type admission struct {
	clock clock.Clock
	// arrived means that a large response has made progress since the last lapse.
	arrived atomic.Bool

	mu       sync.Mutex
	sizes    map[uint32]int
	admitted map[uint64]admitted // by readID.number
	expected int                 // the sum of admitted
	// held is sorted by turn, so that accounts alternate. turn is that of the last fetch that has left it.
	held []*heldFetch
	turn uint64
	// lapsing means that the timer is set.
	lapsing bool
}

type admitted struct {
	source uint32
	bytes  int
	at     time.Time
}

type heldFetch struct {
	id          readID
	acc         *account
	turn        uint64
	bytes, cost int
	pass        func()
}

func fetchSource(acc *account, subject []byte) uint32 {
	return max(1, crc32.Update(crc32.ChecksumIEEE([]byte(acc.caller.ID)), crc32.IEEETable, subject))
}

// admit passes a fetch on, now or later.
func (a *admission) admit(acc *account, id readID, m *wire.Message, pass func(*account, *wire.Message)) error {
	a.mu.Lock()
	size, known := a.sizes[id.source]
	if !known {
		size = model.DefaultMaxBytes
	}
	if size >= smallResponse && (len(a.held) > 0 || a.expected >= maxFetching) {
		defer a.mu.Unlock()
		kept := &wire.Message{Subject: bytes.Clone(m.Subject), Reply: bytes.Clone(m.Reply), Header: m.Header, Payload: bytes.Clone(m.Payload)}
		return a.hold(&heldFetch{id: id, acc: acc, bytes: size, cost: len(m.Subject) + len(m.Reply) + len(m.Payload),
			pass: func() { pass(acc, kept) }})
	}
	if size >= smallResponse {
		a.count(id, size)
	}
	a.mu.Unlock()
	pass(acc, m)
	return nil
}

// hold makes a fetch wait for its turn. The caller holds mu.
func (a *admission) hold(f *heldFetch) error {
	if f.acc.heldBytes >= maxHeldBytes {
		return errTooManyHeld
	}
	f.turn = max(f.acc.turn, a.turn) + 1
	f.acc.turn, f.acc.heldBytes = f.turn, f.acc.heldBytes+f.cost
	i, _ := slices.BinarySearchFunc(a.held, f.turn+1, func(f *heldFetch, turn uint64) int { return cmp.Compare(f.turn, turn) })
	a.held = slices.Insert(a.held, i, f)
	if !a.lapsing {
		a.lapsing = true
		a.arrived.Store(false)
		a.clock.AfterFunc(lapseInterval, a.lapse)
	}
	return nil
}

// count adds a fetch to those that are admitted. The caller holds mu.
func (a *admission) count(id readID, bytes int) {
	if a.admitted == nil {
		a.admitted = map[uint64]admitted{}
	}
	a.admitted[id.number] = admitted{id.source, bytes, a.clock.Now()}
	a.expected += bytes
}

// note remembers the size of a response. The caller holds mu.
func (a *admission) note(source uint32, bytes int) {
	if a.sizes == nil || len(a.sizes) >= maxSources {
		a.sizes = map[uint32]int{}
	}
	a.sizes[source] = bytes
}

// end is called at the status of a fetch. That counts until its records have left the account's queue.
func (a *admission) end(acc *account, r *response) {
	a.mu.Lock()
	a.note(r.source, r.bytes)
	_, counts := a.admitted[r.number]
	a.mu.Unlock()
	if conn := acc.connection(); counts && conn != nil {
		conn.Flush(func() {
			a.mu.Lock()
			a.expected -= a.admitted[r.number].bytes
			delete(a.admitted, r.number)
			a.mu.Unlock()
			a.passHeld(false)
		})
	}
}

// lapse runs regularly while fetches are held.
func (a *admission) lapse() {
	a.mu.Lock()
	silent, oldest := !a.arrived.Swap(false), a.clock.Now().Add(-maxLapseIntervals*lapseInterval)
	maps.DeleteFunc(a.admitted, func(_ uint64, f admitted) bool {
		lapsed := silent || f.at.Before(oldest)
		if lapsed {
			a.expected -= f.bytes
			a.note(f.source, 0)
		}
		return lapsed
	})
	if a.lapsing = len(a.held) > 0; a.lapsing {
		a.clock.AfterFunc(lapseInterval, a.lapse)
	}
	a.mu.Unlock()
	a.passHeld(false)
}

// passHeld passes on the held fetches for which there is room, or all.
func (a *admission) passHeld(all bool) {
	a.mu.Lock()
	n := 0
	for ; n < len(a.held) && (all || a.expected < maxFetching); n++ {
		f := a.held[n]
		a.count(f.id, f.bytes)
		a.turn, f.acc.heldBytes = f.turn, f.acc.heldBytes-f.cost
	}
	due := slices.Clone(a.held[:n])
	a.held = slices.Delete(a.held, 0, n)
	a.mu.Unlock()
	for _, f := range due {
		f.pass()
	}
}
