package brokersim_test

import (
	"testing"
	"time"

	"github.com/troupe/troupe/test/brokersim"
	"github.com/troupe/troupe/test/long"
)

// A group that loses three members at once continues, in either group protocol. Check waits until each partition has
// one owner and everything is read and committed.
func TestGroupsOfBothProtocolsSurviveLostMembers(t *testing.T) {
	long.Test(t)
	for name, speak := range map[string]brokersim.GroupOption{
		"eager": brokersim.Eager(), "cooperative": brokersim.Cooperative(), "consumer": brokersim.Consumer(), "mixed": brokersim.Mixed(),
	} {
		t.Run(name, func(t *testing.T) {
			c := brokersim.New(t, brokersim.Seed(7), brokersim.Nodes(3))
			c.CreateTopic("invoices", 12, 3)
			c.Produce("invoices", 4)
			grp := c.Group("billing", brokersim.Members(6), speak)
			c.Run(15 * time.Second)
			for _, place := range []int{1, 3, 4} {
				grp.Kill(place)
			}
			c.Run(15 * time.Second)
			c.Check()
			c.Close()
		})
	}
}

// An example for applications: three of a group's twelve members die at once. Cooperative rebalancing must leave the
// others' partitions where they are.
func TestRebalanceExample(t *testing.T) {
	c := brokersim.New(t, brokersim.Seed(7), brokersim.Nodes(3))
	c.CreateTopic("invoices", 24, 3)
	c.Produce("invoices", 6)
	grp := c.Group("billing", brokersim.Members(12), brokersim.Cooperative())
	grp.Settle()
	c.Run(5 * time.Second)

	before := c.Now()
	for _, place := range []int{1, 5, 9} {
		grp.Kill(place)
	}
	grp.Settle()
	c.Run(time.Second)

	if moved := grp.Moved(before); moved != 6 {
		t.Errorf("three members of twelve had six of 24 partitions, and %d moved", moved)
	}
	if pause := grp.Paused(before); pause > 12*time.Second { // a session, and a rebalance
		t.Errorf("a partition was not read for %v", pause)
	}
	for p := range 24 {
		if owner := grp.Owner(p, c.Now()); owner == 1 || owner == 5 || owner == 9 || owner == 0 {
			t.Errorf("partition %d went from member %d to %d, which is dead", p, grp.Owner(p, before), owner)
		}
	}
	c.Check()
}

func TestCommitsGoOnWithinThreeSecondsOfTheCoordinatorsEnd(t *testing.T) {
	long.Test(t)
	for _, sync := range []time.Duration{0, 100 * time.Millisecond, 300 * time.Millisecond} {
		for seed := range uint64(5) {
			c := brokersim.New(t, brokersim.Seed(seed), brokersim.Nodes(3))
			c.CreateTopic("invoices", 3, 3)
			c.Produce("invoices", 2)
			grp := c.Group("billing", brokersim.Members(3), brokersim.Consumer())
			grp.Settle()
			slowDisks(c, sync)
			c.Run(2 * time.Second)
			c.Kill(grp.Coordinator())
			c.Run(10 * time.Millisecond) // answers that were on their way
			before := grp.Commits()
			if c.Run(3 * time.Second); grp.Commits() == before {
				t.Errorf("seed %d, syncs of %v: nothing was committed for three seconds", seed, sync)
			}
			c.Check()
			c.Close()
		}
	}
}
