package controller

import (
	"testing"
	"time"

	"github.com/troupe/troupe/coordinator/metadata"
)

func TestOnlyRoutineChangesOfALargeClusterWaitForAPlan(t *testing.T) {
	s := newLeadingCore("d")
	c := s.core
	commit := func(change func(*round)) {
		r := c.newRound()
		change(r)
		c.propose(r.records, nil, nil)
		s.commitRound()
	}
	wantPlan := func(when string, after time.Duration, want bool) {
		t.Helper()
		c.now = c.now.Add(after)
		c.planMoves(c.newRound())
		if got := c.moves.job != nil; got != want {
			t.Errorf("%s: got a plan: %v, want %v", when, got, want)
		}
		c.moves.job = nil
	}
	commit(func(r *round) { r.decide(topic("large", manyPartitions)) })
	other := c.node
	other.ID, other.Directory = 2, "e"
	commit(func(r *round) { r.must(metadata.NodeRegistered{Registration: other}) })
	wantPlan("after a node has joined", minCheckInterval, true)
	commit(func(r *round) { r.decide(topic("small", 1)) })
	wantPlan("after a new topic", minCheckInterval, false)
	wantPlan("later", manyPartitions*delayPerPartition, true)
	commit(func(r *round) { r.must(metadata.NodeFenced{Node: 2}) })
	commit(func(r *round) { r.decide(topic("next", 1)) })
	wantPlan("after a node was fenced", minCheckInterval, true)
}
