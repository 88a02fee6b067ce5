package actors

import (
	"sync"
	"time"

	"github.com/troupe/troupe/actors/clock"
)

const (
	// startsTogether is how many actors start at the same time. That many partitions share their syncs.
	startsTogether = 256
	// startsStalled is after how long without the end of a start another startsTogether begin, since the others may hang on a disk.
	startsStalled = 200 * time.Millisecond
)

// startGate holds the first steps of actors that start in bulk (Spec.StartsInBulk). They mostly wait for the disk and for each other, so
// stepLimit would take them for blocked and give each a goroutine. Behind tens of thousands of those, pings wait so long that links break.
type startGate struct {
	clock    clock.Clock
	schedule func(step func())

	mu       sync.Mutex
	admitted int // and not ended
	held     []func()
	// progress is true if a start has ended since the last check, and checking while one is scheduled.
	progress, checking bool
}

func (g *startGate) add(step func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.held = append(g.held, step)
	g.admit(startsTogether)
}

func (g *startGate) ended() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.admitted, g.progress = g.admitted-1, true
	g.admit(startsTogether)
}

func (g *startGate) check() {
	g.mu.Lock()
	defer g.mu.Unlock()
	limit := startsTogether
	if !g.progress {
		limit += g.admitted
	}
	g.progress, g.checking = false, false
	g.admit(limit)
}

// admit schedules held steps up to a limit, and a check if any are left. The caller holds mu.
func (g *startGate) admit(limit int) {
	for ; len(g.held) > 0 && g.admitted < limit; g.admitted++ {
		step := g.held[0]
		g.held[0], g.held = nil, g.held[1:]
		g.schedule(func() {
			defer g.ended()
			step()
		})
	}
	if len(g.held) == 0 {
		g.held = nil // releases the memory
	} else if !g.checking {
		g.checking = true
		g.clock.AfterFunc(startsStalled, g.check)
	}
}
