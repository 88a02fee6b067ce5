package actors

import (
	"runtime"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// Overload must slow the clients that cause it, and nothing else. So their work (msg.Weighted) does not wake an actor at once: it waits
// at a gate, which lets about as many steps through as there are processors. The dispatcher's own queue stays short, and heartbeats, votes
// and light clients pass. Meanwhile messages gather in the mailboxes, so each step does more, and throughput does not suffer.

const (
	// congestedSteps is the number of waiting steps from which on light work is deferred too. It has a gate of its own.
	congestedSteps = 256
	// deferredStalled is after how long without the end of a deferred step more begin, since the others may wait for a slow disk.
	deferredStalled = 20 * time.Millisecond
)

// deferredTogether returns how many deferred steps pass a gate at the same time. It is called before the node adds processors for syncs.
func deferredTogether() int { return max(2, runtime.GOMAXPROCS(0)) }

// largeTogether is deferredTogether for large work. Its responses free the memory of many producers at once, whose next requests then
// come in a burst. The disk is their limit, so they lose nothing by leaving a processor to others. Bulk work would lose a fifth.
func largeTogether() int { return max(1, runtime.GOMAXPROCS(0)-1) }

// Overloaded reports whether the work of clients, or the starts of actors, queue for the processors. A step may then take long although
// nothing hangs.
func (s *System) Overloaded() bool {
	g, hasGates := s.dispatcher.(*goroutines)
	return hasGates && (g.bulk.isBacklogged() || g.light.isBacklogged() || g.starts.isBacklogged())
}

// gateFor returns the gate at which a message waits, or nil if it wakes the actor at once. It is called under mu.
func (m *mailbox) gateFor(message msg.Message) *stepGate {
	g, hasGates := m.dispatcher.(*goroutines)
	w, isWeighted := message.(msg.Weighted)
	if !hasGates || !isWeighted || !m.cell.spec.StartsInBulk {
		return nil
	}
	switch weight := w.Weight(); {
	case weight == msg.Urgent:
		return nil
	case weight == msg.FollowUp:
	case weight == msg.Bulk:
		m.gate = &g.bulk
	case weight == msg.Large:
		m.gate = &g.large
	case weight == msg.Light && g.waiting.len() >= congestedSteps:
		m.gate = &g.light
	default:
		m.gate = nil
	}
	return m.gate
}

// deferAndUnlock is like wakeAndUnlock. Any other message may wake the actor before its turn, which then has nothing to do.
func (m *mailbox) deferAndUnlock(gate *stepGate) {
	needsTurn := !m.scheduled && !m.deferred
	m.deferred = m.deferred || needsTurn
	if m.deferredFunc == nil {
		m.deferredFunc = m.deferredStep
	}
	step := m.deferredFunc
	m.mu.Unlock()
	if needsTurn {
		gate.add(step)
	}
}

func (m *mailbox) deferredStep() {
	m.mu.Lock()
	due := !m.scheduled && len(m.inbox) > 0
	m.deferred, m.scheduled = false, m.scheduled || due
	m.mu.Unlock()
	if due {
		m.step()
	}
}
