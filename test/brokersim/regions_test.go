package brokersim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/test/long"
)

// newRegions returns a cluster in the racks r1 to r3, with a round trip between any two of them.
func newRegions(t *testing.T, seed uint64, nodes int, roundTrip time.Duration) *Cluster {
	k := drawKnobs(seed, Stream(seed, streamCluster))
	k.roundTrip, k.racks, k.files = roundTrip, 3, false
	c := New(t, Seed(seed), Nodes(nodes), func(o *options) { o.knobs = &k })
	for id := 4; id <= nodes; id++ {
		c.SetRoundTrip(id, id-3, 0)
	}
	return c
}

// runUntil returns how long it takes until a condition holds, or the limit.
func runUntil(c *Cluster, limit time.Duration, holds func() bool) time.Duration {
	began := c.Now()
	for !holds() && c.Now()-began < limit && c.broken == nil {
		c.Run(10 * time.Millisecond)
	}
	return c.Now() - began
}

// Voters that campaign within a round trip of each other split the vote, again and again.
func TestDistantReplicasElectALeaderSoon(t *testing.T) {
	long.Test(t)
	for _, tt := range []struct {
		name  string
		end   func(c *Cluster, id int)
		limit time.Duration
	}{
		{"killed", (*Cluster).Kill, time.Second},
		{"unplugged", (*Cluster).PowerLoss, 2 * time.Second},
	} {
		for _, replicas := range []int{3, 5} {
			for _, trip := range []time.Duration{30 * time.Millisecond, 100 * time.Millisecond, 150 * time.Millisecond} {
				t.Run(fmt.Sprint(tt.name, "/", replicas, " replicas/", trip), func(t *testing.T) {
					var took []time.Duration
					for seed := range uint64(6) {
						took = append(took, timeElection(newRegions(t, seed, replicas, trip), tt.end))
					}
					slices.Sort(took)
					t.Logf("median %v, worst %v", took[len(took)/2], took[len(took)-1])
					if worst := took[len(took)-1]; worst > tt.limit {
						t.Errorf("got no leader for %v, want at most %v", worst, tt.limit)
					}
				})
			}
		}
	}
}

// timeElection ends the leader of a partition that is being written, and returns when the next one serves.
func timeElection(c *Cluster, end func(c *Cluster, id int)) time.Duration {
	defer c.Close()
	c.CreateTopic(gapTopic, 1, len(c.nodes))
	startWriting(c, writerOptions{pause: 5 * time.Millisecond, backoff: 20 * time.Millisecond})
	c.Run(time.Duration(c.random.IntN(200)) * time.Millisecond)
	end(c, c.Leader(gapTopic, 0))
	took := runUntil(c, 20*time.Second, func() bool { return c.Leader(gapTopic, 0) != 0 })
	if c.broken != nil { // it stops the clock, and would pass for a quick election
		c.t.Fatal(c.broken)
	}
	return took
}
