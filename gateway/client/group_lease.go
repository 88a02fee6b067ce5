package client

import "time"

// lease is the time for which a member knows that no other one has its partitions. It counts from the sending of a request that has
// confirmed the membership, and by the machine's clock, as the session does at the cluster.
type lease struct {
	// until is zero where sessions don't expire.
	until time.Time
	// lapsed is set while handlers wait for a renewal.
	lapsed bool
}

// leaseOf returns the length of a lease. The rest of the session is for the handlers that have just begun.
func leaseOf(session time.Duration) time.Duration { return session - session/10 }

func (m *member) renewLease(until time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.lease.until = until
	if m.lease.lapsed && time.Until(until) > 0 {
		m.lease.lapsed = false
		m.changed.Broadcast()
	}
}

// leaseCheckInterval is how often a retry that waits for a renewal looks at the lease.
const leaseCheckInterval = 100 * time.Millisecond

func (m *member) leased() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.checkLease()
}

// checkLease reports whether a handler may look for work. It reads the clock each time, because after a pause of the process a timer
// would race with the handlers. The caller holds mu.
func (m *member) checkLease() bool {
	if m.lease.until.IsZero() || m.queue.Held() == 0 || time.Until(m.lease.until) > 0 {
		return true
	}
	if !m.lease.lapsed {
		m.lease.lapsed = true
		m.calls.warn("the session may have expired; no handler begins until the group's coordinator confirms it")
	}
	return false
}
