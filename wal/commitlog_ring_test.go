package wal

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// ringModel lists the cycles that a ring must keep.
type ringModel struct {
	commitRing
	t       *testing.T
	live    []liveCycle
	skipped uint64 // the number of the last failed write
}

type liveCycle struct {
	cyclePlace
	size int64
}

func TestRingNeverPlacesACycleOverOneThatIsNeeded(t *testing.T) {
	for seed := range uint64(200) {
		rng := rand.New(rand.NewPCG(seed, 3))
		m := &ringModel{commitRing: newCommitRing(rng.Int64N(12)), t: t}
		end := m.head // of the running checkpoint
		for range 300 {
			switch n := rng.IntN(40); {
			case n == 0:
				m.size += rng.Int64N(4)
			case n < 6:
				m.release(end)
				m.live = slices.DeleteFunc(m.live, func(c liveCycle) bool { return c.number < end.number })
			case n < 12:
				end = m.head
			default:
				m.write(1+rng.Int64N(4), n == 12)
			}
			if m.used() < 0 || m.used() > m.size || m.free() < 0 || m.free() > m.size-m.used() {
				t.Fatalf("seed %d: got %d used and %d free bytes in %+v", seed, m.used(), m.free(), m.commitRing)
			}
		}
	}
}

func (m *ringModel) write(size int64, fails bool) {
	at, ok := m.place(size)
	blocked := m.tail.number <= m.skipped
	if !ok {
		if !blocked && m.free() >= 2*size { // one of at most two parts has room
			m.t.Fatalf("no room for %d bytes in %+v", size, m.commitRing)
		}
		return
	}
	if blocked || at.number != m.head.number || at.offset != m.head.offset && at.offset != 0 || at.offset+size > m.size {
		m.t.Fatalf("%d bytes go to %+v in %+v, where replay doesn't find them", size, at, m.commitRing)
	}
	for _, c := range m.live {
		if at.offset < c.offset+c.size && c.offset < at.offset+size {
			m.t.Fatalf("%d bytes go to %+v, over %+v", size, at, c)
		}
	}
	if fails {
		m.skipped = at.number
		m.skip()
		return
	}
	m.advance(at, size)
	m.live = append(m.live, liveCycle{at, size})
}
