package queue

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

var seeds = flag.Uint64("queue.seeds", 200, "how many random histories each model test checks")

func randomBench(t *testing.T, seed uint64) (*bench, *rand.Rand) {
	r := rand.New(rand.NewPCG(seed, 0))
	log, keys := make([]Key, 60), 2+r.IntN(12)
	if seed%32 == 1 {
		log, keys = make([]Key, 3*blockEntries), 60
	}
	for i := range log {
		log[i] = Key(r.IntN(keys))
	}
	b := newBench(t, Settings{Lock: time.Hour, MaxLocks: 1 + r.IntN(len(log)/2), DeliveryLimit: 200, Ordered: seed%3 > 0, Renews: true,
		DeadLetters: r.IntN(2) == 0, Backoff: time.Duration(r.IntN(3)*10) * time.Millisecond}, log)
	b.shallow, b.compacted = 1+r.IntN(6), map[int64]bool{}
	b.depth = b.shallow
	return b, r
}

// model is the simplest statement of what may be delivered.
type model struct {
	*bench
	seed                         uint64
	holder                       map[int64]string
	done, donePending, doneSaved map[int64]bool
	pending                      State
}

func TestRandomMembersFailoversAndDeletionsKeepAllPromises(t *testing.T) {
	for seed := range *seeds {
		b, r := randomBench(t, seed)
		m := &model{bench: b, seed: seed, holder: map[int64]string{}, done: map[int64]bool{}, doneSaved: map[int64]bool{}}
		for step := 0; b.stored.Start < int64(len(b.log)); step++ {
			if step > 100_000 {
				t.Fatalf("seed %d: got stuck at %+v, want all records finished", seed, b.stored)
			}
			b.now = b.now.Add(time.Millisecond)
			m.work(r)
			m.suffer(r)
		}
		for offset := b.first; offset < int64(len(b.log)); offset++ {
			if !m.doneSaved[offset] && !b.compacted[offset] {
				t.Fatalf("seed %d: got offset %d skipped, want it acknowledged", seed, offset)
			}
		}
		if want := len(b.log) - len(m.doneSaved); len(b.compacted) == 0 && b.stored.Lost != int64(want) {
			t.Fatalf("seed %d: got %d records lost, want %d", seed, b.stored.Lost, want)
		}
	}
}

func (m *model) work(r *rand.Rand) {
	switch member, n := fmt.Sprint(r.IntN(3)), r.IntN(100); {
	case n < 25:
		for _, taken := range m.acquire(Demand{Member: member, Max: 1 + r.IntN(len(m.log)/8), Waiting: r.IntN(3)}) {
			for offset := taken.First; offset <= taken.Last; offset++ {
				m.deliver(member, offset)
			}
		}
	case n < 60:
		for _, offset := range slices.Sorted(maps.Keys(m.holder)) {
			if outcome := Accept + Outcome(r.IntN(5)); m.holder[offset] == member && r.IntN(2) == 0 {
				m.ack(member, offset, offset, outcome)
				if outcome != Renew {
					delete(m.holder, offset)
				}
				if outcome == Accept || outcome == Reject {
					m.done[offset] = true
				}
			}
		}
	case n < 65:
		m.Archive(m.Dying(len(m.log) / 30))
	case n < 75:
		m.readAgain(1 + r.IntN(len(m.log)/20))
	case n < 85:
		m.pending, m.donePending = m.SaveChanges(), maps.Clone(m.done)
	case m.donePending != nil:
		m.store(m.pending)
		m.doneSaved, m.donePending = m.donePending, nil
		if n < 98 { // or else the response is lost
			m.Saved()
		}
	}
}

func (m *model) suffer(r *rand.Rand) {
	switch n := r.IntN(400); {
	case n < 4:
		s := m.settings
		s.Ordered = s.Ordered != (m.seed%5 == 0 && n < 2)
		m.restore(s, m.stored)
		m.holder, m.done, m.donePending = map[int64]string{}, maps.Clone(m.doneSaved), nil
	case n < 6 && m.seed%4 > 1:
		m.first = min(m.first+r.Int64N(20), int64(len(m.log)))
		m.Trim(m.first)
	case n < 16 && m.seed%7 == 0:
		m.compacted[r.Int64N(int64(len(m.log)))] = true
		m.CheckRetries(m.check)
	}
}

func (m *model) deliver(member string, offset int64) {
	if m.done[offset] || m.holder[offset] != "" || len(m.holder) >= m.settings.MaxLocks || offset < m.first {
		m.t.Fatalf("seed %d: got offset %d, which is deleted, done (%v) or held (%q), beside %d locks", m.seed, offset, m.done[offset],
			m.holder[offset], len(m.holder))
	}
	for before := range offset {
		if key := m.log[before]; m.settings.Ordered && key != 0 && key == m.log[offset] &&
			(m.holder[before] != "" || !m.doneSaved[before] && before >= m.first && !m.compacted[before]) {
			m.t.Fatalf("seed %d: got offset %d, want it only after %d with the same key is saved", m.seed, offset, before)
		}
	}
	m.holder[offset] = member
}

// The queue that stays loaded has no backlogs, so this also shows that they change nothing.
func TestQueueBehavesTheSameIfItIsUnloadedAtEveryStep(t *testing.T) {
	for seed := range *seeds {
		steady, r := randomBench(t, seed)
		reloaded, _ := randomBench(t, seed)
		steady.depth, steady.settings.Lock, steady.settings.DeliveryLimit = len(steady.log), 40*time.Millisecond, 3
		for step := range 200 {
			if reloaded.Counts().Locked > 0 {
				reloaded.store(reloaded.HandOver(everybody, reloaded.now))
			}
			reloaded.restore(steady.settings, reloaded.stored)
			event := r.Uint64()
			if got, want := reloaded.undergo(event), steady.undergo(event); got != want {
				t.Fatalf("seed %d, step %d\n got %s\nwant %s", seed, step, got, want)
			}
		}
	}
}

// undergo returns all that members and operators see of a random event.
func (b *bench) undergo(event uint64) string {
	r, end := rand.New(rand.NewPCG(event, 0)), int64(len(b.log))
	b.now = b.now.Add(time.Millisecond)
	b.commit()
	var seen []any
	switch member, n := fmt.Sprint(r.IntN(3)), r.IntN(500); {
	case n < 170:
		seen = append(seen, b.acquire(Demand{Member: member, Max: 1 + r.IntN(8), Waiting: r.IntN(3)}))
	case n < 400:
		var acks []Ack
		for e := range b.all(1 << locked) {
			if b.holders.byNumber[e.holder].member == member && r.IntN(2) == 0 {
				acks = append(acks, Ack{First: e.offset, Last: e.offset, Outcome: Accept + Outcome(r.IntN(5))})
			}
		}
		seen = append(seen, len(acks), b.Acknowledge(member, acks, false, b.now))
	case n < 430:
		b.Archive(b.Dying(2))
	case n < 440:
		b.Leave(member, b.now)
	case n < 492:
		if offset := b.first + r.Int64N(30); offset < end && b.CanReopen([]int64{offset}) {
			for b.settings.Ordered && b.Next() < end { // its place depends on what has been read
				b.read()
			}
			b.Reopen(offset, b.log[offset])
		}
	case n < 499:
		b.first = min(b.first+r.Int64N(20), end)
	default:
		seen = append(seen, b.Purge(end))
	}
	b.commit()
	return fmt.Sprint(seen, b.Counts().Locked, b.Counts().Delayed, b.Dying(5), b.stored.Start, b.stored.Finished, b.stored.Totals)
}
