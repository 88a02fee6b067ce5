package leadership

import (
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/invariants"
)

// leases are this replica's lease as a leader, and those of other leaders that it has supported.
type leases struct {
	lease     *lease    // of the term in which this replica leads, or has last led
	leaseFrom time.Time // answers to messages sent earlier don't count for the lease
	// leaderHasLease: the leader holds a lease by this replica's answers, and is not transferring leadership.
	leaderHasLease bool
	// priorLeaseEnd is when the last lease ends that this replica's answers can have supported before it was opened. It
	// is zero if there is none.
	priorLeaseEnd time.Time
	// lostLeaderLeaseEnd is when the last lease ends that a leader behind a broken link can have by this replica's
	// answers, and lostLeader is the node of that leader. lostLeaderLeaseEnd is zero once that leader is known to serve
	// no longer.
	lostLeaderLeaseEnd time.Time
	lostLeader         msg.NodeID
}

// Lease returns that of the term in which this replica leads, or has last led, or nil.
func (c *Core) Lease() msg.Lease {
	if c.lease == nil {
		return nil
	}
	return c.lease
}

// recordAck notes that a member has answered a message, and when that message was sent.
func (c *Core) recordAck(p *Follower, sent, now time.Time) {
	if sent.Before(c.leaseFrom) || sent.After(now) || !sent.After(p.acked) {
		return
	}
	p.acked = sent
	c.renewLease(now)
}

// renewLease sets the end of the lease to what the answers of a majority allow.
func (c *Core) renewLease(now time.Time) {
	if c.lease == nil || !c.replica.Elected() {
		return
	}
	if c.isTransferring {
		c.lease.until.Store(0)
		return
	}
	heard, ok := c.replica.Voters().QuorumTime(func(id uint64) time.Time {
		if id == c.Self {
			return now
		}
		if p := c.follower(id); p != nil {
			return p.acked
		}
		return time.Time{}
	})
	if !ok {
		c.lease.until.Store(0)
		return
	}
	c.lease.renew(heard.Add(msg.LeaseTicks * c.TickInterval))
}

// NoteFirstFollowers is called when the only member has got others. It had no ticks to renew its lease, which it needs from now on.
func (c *Core) NoteFirstFollowers(now time.Time) { c.renewLease(now) }

// LeaseExpired reports whether the lease has expired, so that another replica may lead by now.
func (c *Core) LeaseExpired(now time.Time) bool {
	return !c.replica.OnlyMember() && c.lease != nil && !now.Before(c.lease.Until())
}

// EndLease ends the lease and releases the members. The core must get no further events except for closing it.
func (c *Core) EndLease() {
	if c.lease != nil {
		c.lease.end()
	}
}

// AssertLease checks that a leader's lease ends before any member that has answered can time out.
func (c *Core) AssertLease(now time.Time) {
	if !c.replica.Elected() || c.replica.OnlyMember() || c.lease == nil {
		return
	}
	until, heard := c.lease.Until(), now
	byPings := c.lease.backers.Load() != nil
	for i := 0; i < len(c.followers) && byPings; i++ { // pings go on while this runs
		echo := c.Echo(c.followers[i].node)
		if echo.IsZero() {
			return // the link may have broken a moment after a ping
		}
		heard = clock.Later(heard, echo)
	}
	invariants.AtMost(until.Sub(heard), (msg.ElectionTicks-1)*c.TickInterval, "a lease ends before the election timeout")
}
