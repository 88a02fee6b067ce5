//go:build e2e

package transactions

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/internal/franz"
)

// faultTime is how long faults are injected in all; TROUPE_FAULT_MINUTES makes it longer.
func faultTime() time.Duration {
	if n, err := strconv.Atoi(os.Getenv("TROUPE_FAULT_MINUTES")); err == nil {
		return time.Duration(n) * time.Minute
	}
	return 20 * time.Second
}

// fault breaks something, and mends it after a while.
type fault struct {
	name string
	run  func(t *testing.T, c *cluster.Cluster)
}

var faults = []fault{
	{"kill a node", func(_ *testing.T, c *cluster.Cluster) {
		n := anyOf(c)
		n.Kill()
		last(500, 3000)
		n.Start()
	}},
	{"kill all nodes", func(_ *testing.T, c *cluster.Cluster) {
		c.KillAll()
		last(0, 500)
		c.StartAll()
	}},
	{"pause a node", func(_ *testing.T, c *cluster.Cluster) {
		n := anyOf(c)
		n.Pause()
		last(2000, 8000)
		n.Resume()
	}},
	{"restart all nodes, one after the other", func(t *testing.T, c *cluster.Cluster) {
		for _, n := range c.All() {
			if err := n.Stop(); err != nil {
				t.Error(err)
			}
			n.Start()
			last(500, 1000)
		}
	}},
	{"cut two nodes from each other", func(_ *testing.T, c *cluster.Cluster) {
		c.Cut(twoOf(c))
		last(1000, 5000)
		c.Heal()
	}},
	{"cut one way", func(_ *testing.T, c *cluster.Cluster) {
		c.CutOneWay(twoOf(c))
		last(1000, 5000)
		c.Heal()
	}},
	{"leave a link half open", func(_ *testing.T, c *cluster.Cluster) {
		c.HalfOpen(twoOf(c))
		last(1000, 5000)
		c.Heal()
	}},
	{"slow a disk", func(_ *testing.T, c *cluster.Cluster) {
		n := anyOf(c)
		n.SlowDisk(200 * time.Millisecond)
		last(1000, 4000)
		n.SlowDisk(0)
	}},
	{"isolate a node", func(_ *testing.T, c *cluster.Cluster) {
		c.Isolate(anyOf(c).ID)
		last(1000, 8000)
		c.Heal()
	}},
	{"fill a disk", func(_ *testing.T, c *cluster.Cluster) {
		n := anyOf(c)
		n.FillDisk()
		last(1000, 5000)
		n.FreeDisk()
	}},
	{"move all leaders", func(t *testing.T, c *cluster.Cluster) {
		if err := moveLeaders(t.Context(), c); err != nil {
			t.Log("some leaders were not moved: ", err)
		}
	}},
}

func anyOf(c *cluster.Cluster) *cluster.Node { return c.All()[rand.IntN(len(c.All()))] }

func twoOf(c *cluster.Cluster) (a, b msg.NodeID) {
	order := rand.Perm(len(c.All()))
	return c.All()[order[0]].ID, c.All()[order[1]].ID
}

// last lets a fault last for some milliseconds.
func last(least, most int) {
	time.Sleep(time.Duration(least+rand.IntN(most-least+1)) * time.Millisecond)
}

// moveLeaders makes the second replica of each partition the preferred one, and elects it.
func moveLeaders(ctx context.Context, c *cluster.Cluster) error {
	cl, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...))
	if err != nil {
		return err
	}
	defer cl.Close()
	adm := kadm.NewClient(cl)
	topics, err := adm.ListTopicsWithInternal(ctx)
	if err != nil {
		return err
	}
	var order kadm.AlterPartitionAssignmentsReq
	topics.EachPartition(func(p kadm.PartitionDetail) {
		order.Assign(p.Topic, p.Partition, append(p.Replicas[1:len(p.Replicas):len(p.Replicas)], p.Replicas[0]))
	})
	changed, err := adm.AlterPartitionAssignments(ctx, order)
	if err == nil {
		err = changed.Error()
	}
	if err != nil {
		return err
	}
	elected, err := adm.ElectLeaders(ctx, kadm.ElectPreferredReplica, topics.TopicsSet())
	for _, partitions := range elected {
		for _, p := range partitions {
			if p.Err != nil && err == nil {
				err = fmt.Errorf("%s/%d: %w", p.Topic, p.Partition, p.Err)
			}
		}
	}
	return err
}
