package brokersim

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/long"
)

// leaderRacks returns the racks of the leaders of a topic, each once. "" stands for partitions without one.
func leaderRacks(c *Cluster, topic string, partitions int) (racks []string) {
	for p := range partitions {
		rack := ""
		if id := c.Leader(topic, p); id != 0 {
			rack = c.node(id).rack()
		}
		racks = append(racks, rack)
	}
	slices.Sort(racks)
	return slices.Compact(racks)
}

func TestPinnedLeadersFallBackAndReturnWithTheirRegion(t *testing.T) {
	const partitions = 6
	for seed := range long.Size[uint64](1, 3) {
		c := newRegions(t, seed, 6, 100*time.Millisecond)
		all := startWriters(c, partitions, "2", writerOptions{pause: 200 * time.Millisecond, backoff: 50 * time.Millisecond})
		expect := func(when, rack string) {
			t.Helper()
			got := func() []string {
				return slices.Concat(leaderRacks(c, gapTopic, partitions), leaderRacks(c, msg.MetadataTopic, 1))
			}
			took := runUntil(c, 15*time.Second, func() bool { return slices.Equal(got(), []string{rack, rack}) })
			if !slices.Equal(got(), []string{rack, rack}) {
				t.Fatalf("seed %d, %s: got the leaders, and then the controller, in %q, want all in %s", seed, when, got(), rack)
			}
			t.Logf("seed %d, %s: %v", seed, when, took)
		}
		q := &msg.AlterConfigs{Resources: []*msg.AlteredResource{{Type: msg.BrokerResource,
			Ops: []msg.ConfigOp{{Kind: msg.ConfigSet, Name: "default.leader.racks", Value: new("r2, r3")}}}}}
		c.ask(q, func(err error) {
			if err = errors.Join(err, q.Resources[0].Err); err != nil {
				t.Error(err)
			}
		})
		expect("pinned", "r2")
		c.PowerLoss(2)
		c.PowerLoss(5)
		expect("without the first region", "r3")
		c.Restart(2)
		c.Restart(5)
		expect("after its return", "r2")
		c.Run(time.Second)
		before := all.epochs(c)
		if c.Run(10 * time.Second); !slices.Equal(all.epochs(c), before) {
			t.Errorf("seed %d: got the leader epochs %v, want them to stay %v", seed, all.epochs(c), before)
		}
		c.Check()
		c.Close()
	}
}
