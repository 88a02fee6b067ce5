package brokersim

import (
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/long"
)

func TestNodeThatKeepsRelapsingGetsItsLeadersBackMoreAndMoreRarely(t *testing.T) {
	long.Test(t)
	const lasts = 15 * time.Minute
	dropsOut := func(length time.Duration) func(*Cluster, int) {
		return func(c *Cluster, id int) {
			c.Isolate(id)
			c.Run(length)
			c.Heal()
			c.Run(22 * time.Second)
		}
	}
	losesEntries := func(c *Cluster, id int) {
		linkDefects["losing entries"].begin(c, id, id%3+1)
		linkDefects["losing entries"].begin(c, id, (id+1)%3+1)
		c.Run(brokenFor / 2)
	}
	for name, fault := range map[string]struct {
		once func(c *Cluster, id int)
		// returns is how often the node may get its leader back. named means that it must have a defect all the time.
		returns int32
		named   bool
	}{
		"drops out":             {dropsOut(3 * time.Second), 2, false},
		"drops out, and fenced": {dropsOut(9 * time.Second), 2, false},
		"resigns":               {losesEntries, 4, true},
	} {
		t.Run(name, func(t *testing.T) {
			c := ward(t, false, nil, nil)
			c.ProduceEvery("orders", 3, time.Second)
			id, before := c.Leader("orders", 0), c.electionsWon("orders", 0)
			for begun := c.Now(); c.Now() < begun+lasts; {
				fault.once(c, id)
				s, _ := c.node(id%3 + 1).inside.Monitor().Status(msg.NodeID(id))
				if fault.named && (s.Defects == 0 || s.Sick != 0) {
					t.Fatalf("after %v: got the status %+v, want a defect and no sickness", c.Now()-begun, s)
				}
			}
			if got := c.electionsWon("orders", 0) - before; got > 2*fault.returns+1 {
				t.Errorf("got %d changes of the leader in %v, want at most %d", got, lasts, 2*fault.returns+1)
			}
			c.Heal()
			runUntil(c, msg.LongestProbation+time.Minute, func() bool { return c.Leader("orders", 0) == id })
			if got := c.Leader("orders", 0); got != id {
				t.Errorf("after the repair: got the leader %d, want %d", got, id)
			}
			c.Check()
		})
	}
}

// electionsWon counts the epochs in which a partition has had a leader. An election may use up an epoch without one.
func (c *Cluster) electionsWon(topic string, partition int) (n int32) {
	for term := range c.checks.oneLeader.leaders {
		if term.id == c.topicNamed(topic).partitions[partition] {
			n++
		}
	}
	return n
}

func TestNodeThatSendsLessThanItGetsIsNamedAndKeepsItsLeaders(t *testing.T) {
	long.Test(t)
	c := ward(t, false, nil, nil)
	c.knobs.records = 1
	id := c.Leader(msg.MetadataTopic, 0)%3 + 1
	partition := slices.Index(c.orderLeaders(), id)
	c.ProduceEvery("orders", 60, 200*time.Millisecond)
	c.Run(3 * time.Second)
	before := c.epochsOf("orders")[partition]
	c.SetBandwidth(id, id%3+1, 1000)
	c.SetBandwidth(id, (id+1)%3+1, 1000)
	c.Run(15 * time.Second)
	for _, n := range c.nodes {
		if got, want := n.inside.Monitor().LeadersStall(), int(n.id) == id; got != want {
			t.Errorf("node %d is named: got %t, want %t", n.id, got, want)
		}
	}
	if got := c.epochsOf("orders")[partition]; got != before {
		t.Errorf("got the epoch %d, want still %d", got, before)
	}
	c.Kill(id) // its links still have minutes of entries
	c.SetBandwidth(id, id%3+1, 0)
	c.SetBandwidth(id, (id+1)%3+1, 0)
	c.Check()
}
