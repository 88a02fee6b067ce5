package access

import (
	"bytes"
	"cmp"
	"encoding/json"
	"hash/crc32"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/consume"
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
	// An admitted fetch may wait for a leader that has failed. So none counts any more after a lapseInterval in which no large response
	// has made progress, and each counts for maxAdmitted at most. It is forgotten after maxRemembered.
	lapseInterval = 250 * time.Millisecond
	maxAdmitted   = 2 * time.Second
	maxRemembered = time.Minute
)

var errTooManyHeld = msg.Errorf(kerr.ThrottlingQuotaExceeded, "too many fetches of this client wait for their turn: try again")

// admission slows down readers that catch up together. All responses share the relay, which can't slow their leaders down, and breaks
// if they get too far ahead. A fetch is expected to return as much as the last one with its readID.source did, and at first as much as it
// may. It is admitted without its wait for records. If it finds none, it is passed on again as it is, and no longer counts.
type admission struct {
	clock clock.Clock
	// arrived means that a large response has made progress since the last lapse.
	arrived atomic.Bool

	mu       sync.Mutex
	sizes    map[uint32]int
	admitted map[uint64]*largeFetch // by readID.number
	expected int                    // the sum of their bytes
	// held is sorted by turn, so that accounts alternate. turn is that of the last fetch that has left it.
	held []*largeFetch
	turn uint64
	// lapsing means that the timer is set.
	lapsing bool
}

func newAdmission(c clock.Clock) *admission {
	return &admission{clock: c, sizes: map[uint32]int{}, admitted: map[uint64]*largeFetch{}}
}

// largeFetch is one that needs admission.
type largeFetch struct {
	id  readID
	acc *account
	// bytes is the size of its expected response while it counts, and cost that of the request.
	bytes, cost int
	turn        uint64
	admittedAt  time.Time
	// pass passes it on. wait, which is nil if it has no wait, does so with that.
	pass, wait func()
}

func fetchSource(acc *account, subject []byte) uint32 {
	return max(1, crc32.Update(crc32.ChecksumIEEE([]byte(acc.caller.ID)), crc32.IEEETable, subject))
}

// admit passes a client's fetch on, now or later.
func (a *admission) admit(acc *account, m *wire.Message, pass func(*account, *wire.Message)) error {
	id := readID{acc.api.reads.Add(1), fetchSource(acc, m.Subject)}
	a.mu.Lock()
	size, known := a.sizes[id.source]
	a.mu.Unlock()
	var q model.FetchRequest
	if known && size < smallResponse {
		m.Reply = id.addTo(acc, m.Reply)
		pass(acc, m)
		return nil
	} else if consume.ReadFetch(m.Payload, &q) != nil || q.MaxRecords < 0 || q.From == model.FromLatest { // it says nothing of a backlog
		m.Reply = readID{number: id.number}.addTo(acc, m.Reply)
		pass(acc, m)
		return nil
	}
	subject, reply := bytes.Clone(m.Subject), id.addTo(acc, bytes.Clone(m.Reply))
	passer := func(q model.FetchRequest) func() {
		return func() {
			payload, _ := json.Marshal(q) // it has nothing that could fail
			pass(acc, &wire.Message{Subject: subject, Reply: reply, Header: acc.fetchHeader, Payload: payload})
		}
	}
	f := &largeFetch{id: id, acc: acc, bytes: cmp.Or(size, fetch.NewRequest("", 0, &q).MaxBytes), cost: len(reply) + len(m.Payload)}
	if q.WaitMillis > 0 {
		f.wait = passer(q)
	}
	q.WaitMillis = 0
	f.pass = passer(q)
	if err := a.hold(f); err != nil {
		return err
	}
	a.passHeld(false)
	return nil
}

// hold makes a fetch wait for its turn.
func (a *admission) hold(f *largeFetch) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if f.acc.heldBytes >= maxHeldBytes {
		return errTooManyHeld
	}
	f.turn = max(f.acc.turn, a.turn) + 1
	f.acc.turn, f.acc.heldBytes = f.turn, f.acc.heldBytes+f.cost
	i, _ := slices.BinarySearchFunc(a.held, f.turn+1, func(f *largeFetch, turn uint64) int { return cmp.Compare(f.turn, turn) })
	a.held = slices.Insert(a.held, i, f)
	return nil
}

// passHeld passes on the held fetches for which there is room, or all.
func (a *admission) passHeld(all bool) {
	a.mu.Lock()
	n := 0
	for ; n < len(a.held) && (all || a.expected < maxFetching); n++ {
		f := a.held[n]
		a.admitted[f.id.number], a.expected, f.admittedAt = f, a.expected+f.bytes, a.clock.Now()
		a.turn, f.acc.heldBytes = f.turn, f.acc.heldBytes-f.cost
	}
	due := slices.Clone(a.held[:n])
	if a.held = slices.Delete(a.held, 0, n); len(a.held) > 0 && !a.lapsing {
		a.lapsing = true
		a.arrived.Store(false)
		a.clock.AfterFunc(lapseInterval, a.lapse)
	}
	a.mu.Unlock()
	for _, f := range due {
		f.pass()
	}
}

// note remembers the size of a response. The caller holds mu.
func (a *admission) note(source uint32, bytes int) {
	if len(a.sizes) >= maxSources {
		clear(a.sizes)
	}
	a.sizes[source] = bytes
}

// end is called at the status of a fetch, which counts until its records have left the account's queue. It reports whether the fetch is
// passed on again, so that this status is not its last.
func (a *admission) end(r *response) (again bool) {
	a.mu.Lock()
	a.note(r.source, r.bytes)
	f := a.admitted[r.number]
	a.mu.Unlock()
	if f == nil {
		return false
	}
	release := func() {
		a.mu.Lock()
		a.expected, f.bytes = a.expected-f.bytes, 0
		delete(a.admitted, r.number)
		a.mu.Unlock()
		a.passHeld(false)
	}
	if conn := f.acc.connection(); r.hasRecords && conn != nil {
		conn.Flush(release)
	} else {
		release()
	}
	if again = f.wait != nil && !r.hasRecords && r.failed == nil; again {
		f.wait()
	}
	return again
}

// lapse runs regularly while fetches are held.
func (a *admission) lapse() {
	a.mu.Lock()
	silent, now := !a.arrived.Swap(false), a.clock.Now()
	maps.DeleteFunc(a.admitted, func(_ uint64, f *largeFetch) bool {
		age := now.Sub(f.admittedAt)
		if f.bytes > 0 && (silent && age >= lapseInterval || age >= maxAdmitted) {
			a.expected, f.bytes = a.expected-f.bytes, 0
			a.note(f.id.source, 0)
		}
		return age >= maxRemembered
	})
	a.lapsing = false
	a.mu.Unlock()
	a.passHeld(false)
}
