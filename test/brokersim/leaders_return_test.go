package brokersim

import (
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/test/long"
)

func TestLeadersReturnSoonAfterEveryRollingRestart(t *testing.T) {
	long.Test(t)
	c := New(t, Seed(1), Nodes(3))
	c.CreateTopic("orders", 6, 3)
	led := func() []int {
		counts := make([]int, 4)
		for p := range 6 {
			counts[c.Leader("orders", p)]++
		}
		return counts[1:]
	}
	for round := range 3 {
		for id := 1; id <= 3; id++ {
			c.Run(3 * time.Second)
			c.Kill(id)
			c.Run(3 * time.Second)
			c.Restart(id)
		}
		want := []int{2, 2, 2}
		took := runUntil(c, 30*time.Second, func() bool { return slices.Equal(led(), want) })
		if got := led(); !slices.Equal(got, want) {
			t.Fatalf("round %d: got %v leaders on the nodes after 30 s, want %v", round, got, want)
		}
		t.Logf("round %d: %v", round, took)
	}
	c.Check()
}
