package replica

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

// transfer is a leadership transfer to another member. Until it has succeeded or failed, nothing is proposed: requests
// wait, so that clients that are refused can learn the new leader.
//
// A transfer ends the lease and the followers' promises, so the leader steps down if they are late, and any member may be elected. That
// would lose records that were acknowledged with acks=1 and are not committed. So a transfer first waits for their commit.
type transfer struct {
	to       uint64 // raft id, 0 if there is no transfer
	waits    bool   // for that commit; neither raft nor the leadership knows of the transfer yet
	ticks    int    // since the wait or the transfer itself began
	hold     hold   // on a draining node, it also waits for the successor (drain.go)
	requests []*msg.Transfer
	// tailDeadline is when the wait for the tail ends (tail.go). It is zero until that has begun.
	tailDeadline time.Time
	// heldRefusals are refusals of requests that were pending when this replica stepped down. They are held back until
	// a new leader is known.
	heldRefusals []answer
}

// Transfer handles a request to transfer leadership.
func (c *Core) Transfer(t *msg.Transfer, now time.Time) {
	c.checkHold(now) // the request may be that of a stop
	to, err := c.successor(t.To, now)
	if err != nil {
		c.answers = append(c.answers, answer{transfer: t, err: err})
		return
	}
	if c.transfer.to == 0 {
		c.transfer = transfer{to: to, waits: true, hold: c.newHold(now)}
		c.beginTransfer(now)
	}
	c.transfer.requests = append(c.transfer.requests, t)
}

// successor returns the raft id of the member on a node that is to take over leadership, or an error if there is none.
// With msg.NoNode, it chooses the caught-up member that has the most entries.
func (c *Core) successor(node msg.NodeID, now time.Time) (uint64, error) {
	if err := c.checkLeads(-1, "transferring leadership"); err != nil {
		return 0, err
	}
	best := uint64(0)
	var maxMatch uint64
	for _, id := range c.members.conf.Voters {
		if at := c.members.node(id); id == c.Self && at == node {
			return 0, msg.Errorf(kerr.ElectionNotNeeded, "transferring leadership of partition %s of %s to node %d: it leads already", c.ID,
				c.Topic, node)
		} else if id == c.Self || !c.leadership.CaughtUpRecently(id, now) || node != msg.NoNode && at != node {
			continue
		}
		if c.leadership.IsWorse(id, node) {
			continue
		}
		if p := c.peers.find(id); p != nil && (best == 0 || p.Match() > maxMatch) {
			best, maxMatch = id, p.Match()
		}
	}
	if best == 0 || c.transfer.to != 0 && c.transfer.to != best {
		return 0, msg.Errorf(kerr.PreferredLeaderNotAvailable,
			"transferring leadership of partition %s of %s to node %d: it has no replica there that is caught up, it is sick or "+
				"stopping, or leadership is on its way elsewhere; try again later",
			c.ID, c.Topic, node)
	}
	return best, nil
}

func (c *Core) transferLeadership(to uint64, now time.Time) {
	c.transfer = transfer{to: to, waits: true}
	c.beginTransfer(now)
}

// beginTransfer begins a transfer that waits, if all records with acks=1 are committed, a hold is over, and the tail is sent.
func (c *Core) beginTransfer(now time.Time) {
	c.checkHold(now)
	if !c.transfer.waits || c.role != msg.Leader || c.proposals.hasAcksOne() || c.holds() && c.successorMatch() < c.last ||
		c.waitsForTail(&c.transfer.tailDeadline, now) {
		return
	}
	c.transfer.waits, c.transfer.ticks = false, 0
	c.leadership.BeginTransfer(now)
	c.rn.TransferLeader(c.transfer.to)
}

// tickTransfer gives up a leadership transfer that takes too long.
func (c *Core) tickTransfer(now time.Time) {
	if c.transfer.to == 0 {
		return
	}
	if c.holds() {
		c.checkHold(now)
		return
	}
	c.transfer.ticks++
	if c.transfer.ticks > msg.TransferTicks {
		c.endTransfer(now)
	}
}

// holdRefusals holds back all answers after the first n during a leadership transfer.
func (c *Core) holdRefusals(n int) {
	if c.transfer.to != 0 {
		c.transfer.heldRefusals = append(c.transfer.heldRefusals, c.answers[n:]...)
		clear(c.answers[n:])
		c.answers = c.answers[:n]
	}
}

// endTransfer answers the requests for the transfer, and releases the refusals that were held back. A replica that
// still leads begins its lease anew.
func (c *Core) endTransfer(now time.Time) {
	c.answers = append(c.answers, c.transfer.heldRefusals...)
	for _, t := range c.transfer.requests {
		var err error
		if c.lead != c.transfer.to {
			err = msg.Errorf(kerr.PreferredLeaderNotAvailable,
				"transferring leadership of partition %s of %s to node %d: it did not take it in time; try again later", c.ID, c.Topic,
				t.To)
		}
		c.answers = append(c.answers, answer{transfer: t, err: err})
	}
	if !c.transfer.waits {
		c.leadership.EndTransfer(now)
	}
	c.endHold(now)
	c.transfer = transfer{}
}

// refuseTransfers fails the requests for a transfer that will not take place, and releases the refusals that were held
// back.
func (c *Core) refuseTransfers(err error) {
	c.answers = append(c.answers, c.transfer.heldRefusals...)
	for _, t := range c.transfer.requests {
		c.answers = append(c.answers, answer{transfer: t, err: err})
	}
	c.transfer = transfer{}
	c.leadership.AbortTransfer()
}
