package node

import (
	"cmp"
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/scratch"
)

// Each disk is replaced as soon as any probe allows it.
func TestDisksThatAreReplacedInTurnLoseNoQuorum(t *testing.T) {
	long.Test(t)
	t.Parallel()
	for name, tt := range map[string]struct {
		partitions map[int16]int32 // by replication factor
		jbod       bool
	}{
		"more replicas than move at once": {partitions: map[int16]int32{1: 3, 3: 50}},
		"pairs":                           {partitions: map[int16]int32{2: 6}},
		"only the metadata":               {},
		"one disk of two":                 {partitions: map[int16]int32{3: 12}, jbod: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodes, all := startVoters(t, tt.jbod)
			first := nodes[0]
			writeToAll(t, first, tt.partitions)
			awaitReason(t, "the cluster", func() error { return first.ClusterInSync(0) }, "")
			for _, i := range []int{2, 1} {
				stop(t, nodes[i])
				if tt.jbod {
					all[i].OtherDirs = []string{scratch.Dir(t)}
				} else {
					all[i].Dir = scratch.Dir(t)
				}
				n := start(t, all[i])
				cluster := func() error { return n.ClusterInSync(0) }
				awaitReason(t, "any probe", func() error {
					if n.CaughtUp() == nil || cluster() == nil {
						return nil
					}
					return n.InSync()
				}, "")
				wantRestored(t, n)
				awaitReason(t, "all probes", func() error { return cmp.Or(n.CaughtUp(), n.InSync(), cluster()) }, "")
			}
		})
	}
}

// startVoters returns three voters of the metadata log, and their options.
func startVoters(t *testing.T, jbod bool) (nodes []*Node, all []Options) {
	nodes = startThree(t, func(o *Options) {
		o.NATS, o.Routes, o.Static = "", "", map[string]string{configs.BalancerEnable: "false"}
		if jbod {
			o.OtherDirs = []string{scratch.Dir(t)}
		}
		all = append(all, *o)
	})
	for _, n := range nodes {
		awaitReason(t, "the voters", func() error { return hasVoters(n, metadataPartition, 3) }, "")
	}
	return nodes, all
}

// writeToAll creates a topic for each replication factor, which is also its name, with a record in each partition.
func writeToAll(t *testing.T, n *Node, partitions map[int16]int32) {
	c := client(t, n, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	var records []*kgo.Record
	for factor, count := range partitions {
		if _, err := kadm.NewClient(c).CreateTopic(t.Context(), count, factor, nil, fmt.Sprint(factor)); err != nil {
			t.Fatal(err)
		}
		for p := range count {
			records = append(records, &kgo.Record{Topic: fmt.Sprint(factor), Partition: p})
		}
	}
	if err := c.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

// hasVoters returns an error unless a node's replica has records, and knows that many members, which all vote.
func hasVoters(n *Node, id msg.TopicPartition, want int) error {
	p, here := n.actors.host.Partition(id)
	if !here {
		return fmt.Errorf("node %d: got no replica of %s, want one", n.o.ID, id)
	}
	got, end := p.View().Members(), p.View().State().HighWatermark
	if end == 0 || len(got) != want || slices.ContainsFunc(got, func(m msg.Member) bool { return m.Learner }) {
		return fmt.Errorf("node %d, partition %s: got %d records and the members %v, want some and %d voters", n.o.ID, id, end, got, want)
	}
	return nil
}

// wantRestored checks a node's replicas, except for those that had no other copy.
func wantRestored(t *testing.T, n *Node) {
	t.Helper()
	err := hasVoters(n, metadataPartition, 3)
	for _, topic := range n.Image().Topics() {
		for i, p := range topic.Partitions {
			for _, r := range p.Members() {
				if r.Node == n.o.ID && len(p.Founders) > 1 {
					err = cmp.Or(err, hasVoters(n, msg.TopicPartition{Topic: topic.ID, Partition: int32(i)}, len(p.Founders)))
				}
			}
		}
	}
	if err != nil {
		t.Fatalf("a probe has passed too early: %v", err)
	}
}
