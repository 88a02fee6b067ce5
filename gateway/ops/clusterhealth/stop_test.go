package clusterhealth

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
)

func TestStopWarningsNameWhatNeedsTheNode(t *testing.T) {
	create := func(w *world, number byte, name string, nodes ...msg.NodeID) {
		w.Image = metadatatest.From(t, w.Image).Topic(name, msg.TopicID{10 + number}, 1, nodes...).Image()
	}
	pair := func(w *world) { create(w, 0, "pair", 2, 3) }
	minISR := func(n int) func(*world) { return func(w *world) { w.MinISR = func(string) int { return n } } }
	nodes := func(others ...msg.NodeID) func(*world) {
		return func(w *world) {
			w.Image, w.MetadataMembers = metadatatest.New(t).Nodes(others...).Image(), w.MetadataMembers[:1]
			create(w, 0, "alone", 1)
		}
	}
	for name, tt := range map[string]struct {
		change func(*world)
		node   msg.NodeID
		want   []string // a part of each warning
	}{
		"three replicas":           {pair, 1, nil},
		"two replicas":             {pair, 3, []string{"node 3 takes its partitions with fewer than three replicas offline, in pair ("}},
		"one replica":              {pair, 4, []string{"offline, in single (1 partition): `troupe cluster doctor`"}},
		"any node":                 {pair, msg.NoNode, []string{"offline, in pair, single (2 partitions)"}},
		"a minimum of all":         {minISR(3), 1, []string{"acks=all, as min.insync.replicas needs all their replicas, in orders ("}},
		"a capped minimum":         {minISR(5), msg.NoNode, []string{"offline, in single (1", "replicas, in orders (1"}},
		"a hidden topic":           {func(w *world) { create(w, 0, "secret", 1, 2) }, 1, []string{"offline, in 1 topic (1 partition)"}},
		"an internal topic":        {func(w *world) { create(w, 0, msg.TransactionsTopic, 1) }, 1, []string{msg.TransactionsTopic}},
		"two voters":               {func(w *world) { w.MetadataMembers[2].Learner = true }, 1, []string{"fewer than three voters"}},
		"two voters, and not this": {func(w *world) { w.MetadataMembers[2].Learner = true }, 3, nil},
		"a single node":            {nodes(), 1, nil},
		"two nodes":                {nodes(2), 1, []string{"needs a third node", "fewer than three voters"}},
		"a move to two replicas": {func(w *world) {
			w.apply(metadata.PartitionMoving{Topic: orders.Topic, Target: replicasOn(1, 2)})
		}, 1, []string{"offline, in orders ("}},
		"many topics": {func(w *world) {
			for i := range byte(100) {
				create(w, i, fmt.Sprintf("t%02d", i), 1, 2)
			}
		}, 1, []string{"in t00, t01, t02, t03, t04 and 95 more (100 partitions)"}},
	} {
		w := newWorld(t)
		w.MetadataMembers[2].Learner = false
		tt.change(w)
		got := w.StopWarnings(tt.node, func(topic string) bool { return topic != "secret" })
		same := len(got) == len(tt.want)
		for i := range got {
			same = same && strings.Contains(got[i], tt.want[i])
		}
		if !same {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}
