//go:build !race

package node

import (
	"context"
	"runtime/debug"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/poll"
)

// replicatedLimits holds the maximum cost of one Produce request for three replicas together, about 25 % above what was measured.
// Small allocations have 50 %: on a busy machine, more heartbeats fall into each request.
// No memory is allocated for the records.
var replicatedLimits = []struct {
	name    string
	records int // in each request, of 100 bytes
	produce cost
}{
	{"batches of 1000 records", 1000,
		cost{allocations: 340, allocatedBytes: 19_500, logWrites: 3.75, logBytes: 413_000, otherWrites: 4, syncs: 3.75, fileSyncs: 3.75,
			reads: 0.25}},
	{"single records", 1,
		cost{allocations: 325, allocatedBytes: 18_000, logWrites: 3.75, logBytes: 800, otherWrites: 0.5, syncs: 3.75, fileSyncs: 0.5,
			reads: 0.25}},
}

func TestCostOfReplicationIsLimited(t *testing.T) {
	for _, c := range replicatedLimits {
		t.Run(c.name, func(t *testing.T) {
			m := newCostMeter()
			first := m.start(t, withPeers(options(t, t.TempDir())))
			for _, id := range []msg.NodeID{2, 3} {
				o := withPeers(options(t, t.TempDir()), first.PeerAddr())
				o.ID = id
				m.start(t, o)
			}
			cl := client(t, first)
			topic, err := kadm.NewClient(cl).CreateTopic(t.Context(), 1, 3, nil, "orders")
			if err != nil {
				t.Fatal(err)
			}

			defer debug.SetGCPercent(debug.SetGCPercent(-1))
			for range 3 { // a machine that stalls can cost the leader its lease
				m.connect(t, m.nodes[awaitLeader(t, cl, topic.ID)-1])
				var produced kmsg.ProduceResponse
				got := m.measure(t, newProduceRequest(topic.ID, c.records), &produced)
				if err = kerr.ErrorForCode(produced.Topics[0].Partitions[0].ErrorCode); err == nil {
					checkCost(t, "Produce", got, c.produce, c.records)
					return
				}
			}
			t.Errorf("the last batch got %v, want no error", err)
		})
	}
}

// awaitLeader returns the leader of a topic's only partition once three replicas are in sync.
func awaitLeader(t *testing.T, cl *kgo.Client, id kadm.TopicID) int32 {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var leader int32
	poll.Until(t, "three replicas in sync", func() bool {
		resp, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, cl)
		if err != nil {
			t.Fatalf("waiting for three replicas in sync: %v", err)
		}
		for _, topic := range resp.Topics {
			if p := topic.Partitions; topic.TopicID == id && len(p) == 1 && len(p[0].ISR) == 3 {
				leader = p[0].Leader
			}
		}
		return leader > 0
	})
	return leader
}
