package partitions

import (
	"testing"
	"testing/synctest"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/transfer"
)

// continuesAlone waits until a node leads without the other one, and checks that it has all n batches, and accepts
// more.
func (c *cluster) continuesAlone(id msg.NodeID, n int) {
	c.t.Helper()
	c.eventually("the other node to continue alone", func() bool { s := c.state(id); return s.Role == msg.Leader && len(s.Replicas) == 1 })
	c.fill(n, 5)
	if got := len(c.records(id)); got != n+5 {
		c.t.Errorf("got %d batches, want %d", got, n+5)
	}
}

// The log of one of two voters is damaged, which a reader or the next start finds. No leader can repair it, but the
// other voter has everything that was committed.
func TestHealthyVoterContinuesWithoutDamagedOne(t *testing.T) {
	for name, choose := range map[string]func(c *cluster) msg.NodeID{
		"at the follower": (*cluster).follower,
		"at the leader":   (*cluster).leader,
	} {
		t.Run(name+", found by a reader", func(t *testing.T) {
			withoutPatches(t, 2, func(t *testing.T, c *cluster) {
				c.up(1, 2)
				c.fill(0, 20)
				sick := choose(c)
				c.corrupt(sick, 1)
				c.findDamage(sick)
				c.continuesAlone(3-sick, 20)
			})
		})
		t.Run(name+", found at the start", func(t *testing.T) {
			withoutPatches(t, 2, func(t *testing.T, c *cluster) {
				c.up(1, 2)
				c.fill(0, 20)
				sick := choose(c)
				if sick != c.leader() { // a leader that has not stepped down yet could repair it first
					c.dropFrames(transfer.RepairRequest{})
				}
				c.down(sick)
				c.truncateFile(sick, 1)
				c.up(sick)
				c.continuesAlone(3-sick, 20)
				c.down(sick)
				c.up(sick)
				synctest.Wait() // it has opened its log
				if s := c.state(sick); s.Err == nil || s.Leader != msg.NoNode {
					t.Errorf("the damaged replica takes part again: %+v", s)
				}
			})
		})
	}
}
