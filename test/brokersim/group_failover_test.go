package brokersim

import (
	"testing"
	"time"
)

// settledGroup returns a classic group of three members that the first one leads. Its sessions are much longer than an election.
func settledGroup(c *Cluster, speak GroupOption, static bool) *Group {
	c.CreateTopic("invoices", 6, 3)
	c.Produce("invoices", 1)
	g := c.Group("billing", Members(1), speak, func(o *groupOptions) {
		o.static, o.session, o.rebalance, o.heartbeat = static, 45*time.Second, 45*time.Second, 300*time.Millisecond
	})
	g.Settle()
	g.Join()
	g.Join()
	g.Settle()
	return g
}

func TestNextCoordinatorDoesNotWaitForAMemberThatHasLeft(t *testing.T) {
	for name, speak := range map[string]GroupOption{"eager": Eager(), "cooperative": Cooperative()} {
		t.Run(name, func(t *testing.T) {
			c := New(t, Seed(7), Nodes(3))
			g := settledGroup(c, speak, false)
			g.Pause(1, 2*time.Second) // so that the rebalance can't end
			g.Leave(2)
			c.Run(time.Second)
			c.Isolate(g.Coordinator())
			isolated := c.Now()
			g.Settle()
			if got, want := c.Now()-isolated, g.o.session/3; got > want {
				t.Errorf("the group settled after %v, want at most %v", got, want)
			}
			c.Check()
		})
	}
}

func TestNextCoordinatorDoesNotFenceAStaticMemberThatHasRestarted(t *testing.T) {
	for name, speak := range map[string]GroupOption{"eager": Eager(), "cooperative": Cooperative()} {
		t.Run(name, func(t *testing.T) {
			c := New(t, Seed(7), Nodes(3))
			g := settledGroup(c, speak, true)
			g.Kill(2)
			g.Join() // starts a rebalance, which waits for the dead member
			c.Run(2 * time.Second)
			g.Pause(1, 2*time.Second) // so that the restarted member learns its id, and no assignment follows
			g.Restart(2)
			c.Run(time.Second)
			restarted := g.places[1]
			if restarted.id == "" {
				t.Fatal("got no member id before the failover, want one")
			}
			c.Isolate(g.Coordinator())
			g.Settle()
			if got := restarted.owned(); len(got) == 0 {
				t.Errorf("got no partitions for the restarted member (fenced: %t), want its share", restarted.life.dead)
			}
			c.Check()
		})
	}
}
