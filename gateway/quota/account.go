package quota

import (
	"sync"
	"time"

	"github.com/troupe/troupe/gateway/auth"
)

// accounts has what clients have used. An account is the time up to which its quota is used up. It advances with each charge, by
// the amount divided by the rate. It may lie in the past, but not by more than the window. So a client can use the quota of a
// whole window at once, and after that must not use more than its rate on average.
type accounts struct {
	mu     sync.Mutex
	usedUp map[account]time.Time
	// lines has those of the accounts for reading that have been overdrawn (turns.go).
	lines map[account]*line
	// sweepAt is the number of accounts at which those that have not been used for a window are removed. They are like new
	// ones.
	sweepAt int
}

const minSweep = 1000

// maxPause bounds for how long a client pauses after one charge.
const maxPause = time.Hour

// charge returns by how much the account is overdrawn. If strict is set, nothing is charged to an account that was overdrawn
// before. by is the client if it reads, and otherwise nil.
func (a *accounts) charge(of account, by *auth.Client, amount, rate float64, window time.Duration, now time.Time,
	strict bool) time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	usedUp, ok := a.usedUp[of]
	if oldest := now.Add(-window); !ok || usedUp.Before(oldest) {
		usedUp = oldest
	}
	if strict {
		if pause := a.pause(of, by, window, now); pause > 0 {
			return pause
		}
	}
	usedUp = usedUp.Add(time.Duration(min(amount/rate, maxPause.Seconds()) * float64(time.Second)))
	if latest := now.Add(maxPause); usedUp.After(latest) {
		usedUp = latest
	}
	if !ok {
		a.sweep(now.Add(-window))
	}
	a.usedUp[of] = usedUp
	if by != nil && amount > 0 {
		a.lines[of].endTurn(readerOf(by), usedUp)
	}
	if strict {
		return 0
	}
	return max(usedUp.Sub(now), 0)
}

// overdrawn returns by how much the account is overdrawn or, for a reader, how long it has to wait for its turn.
func (a *accounts) overdrawn(of account, by *auth.Client, window time.Duration, now time.Time) time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.pause(of, by, window, now)
}

// pause is overdrawn for a caller that holds mu.
func (a *accounts) pause(of account, by *auth.Client, window time.Duration, now time.Time) time.Duration {
	debt := max(a.usedUp[of].Sub(now), 0)
	if debt == 0 || by == nil {
		return debt
	}
	if a.lines[of].countReaders(window, now) == 0 {
		a.lines[of] = &line{places: map[reader]*place{}, sweptAt: now}
	}
	return a.lines[of].wait(readerOf(by), debt, now)
}

// countReaders returns how many readers take turns at an account.
func (a *accounts) countReaders(of account, window time.Duration, now time.Time) int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.lines[of].countReaders(window, now)
}

// sweep removes unused accounts when there are many, since clients choose their ids.
func (a *accounts) sweep(oldest time.Time) {
	if len(a.usedUp) < max(a.sweepAt, minSweep) {
		return
	}
	for of, usedUp := range a.usedUp {
		if usedUp.Before(oldest) {
			delete(a.usedUp, of)
			delete(a.lines, of)
		}
	}
	a.sweepAt = 2 * len(a.usedUp)
}
