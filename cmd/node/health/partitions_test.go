package health

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

func TestHealthCountsPartitions(t *testing.T) {
	leader := &msg.State{Role: msg.Leader, Leader: 1, Size: 10}
	follower := &msg.State{Leader: 2, Size: 5}
	leaderless := &msg.State{Leader: msg.NoNode}
	opening := &msg.State{Leader: msg.NoNode, Err: msg.Errorf(kerr.NotLeaderForPartition, "it is being opened")}
	rotten := &msg.State{Leader: msg.NoNode, Err: msg.Errorf(kerr.KafkaStorageError, "a bit has flipped")}
	for _, c := range []struct {
		name   string
		states []*msg.State
		want   Summary
		says   string
	}{
		{"all is well", []*msg.State{leader, follower}, Summary{Hosted: 2, Led: 1, Size: 15}, ""},
		{"some are coming", []*msg.State{leader, leaderless, opening}, Summary{Hosted: 3, Led: 1, Leaderless: 2, Size: 10},
			"2 of 3 partitions have no leader yet"},
		{"one has failed", []*msg.State{leader, rotten, opening}, Summary{Hosted: 3, Led: 1, Leaderless: 1, Failed: 1, Size: 10},
			"1 of 3 partitions can't be served, such as"},
	} {
		var h Summary
		for _, s := range c.states {
			h.Add(msg.TopicPartition{Topic: msg.TopicID{1}}, s)
		}
		err := h.Err()
		if (err == nil) != (c.says == "") || err != nil && !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: says %v, want %q", c.name, err, c.says)
		}
		h.failure = nil
		if h != c.want {
			t.Errorf("%s: %+v, want %+v", c.name, h, c.want)
		}
	}
}

// Otherwise a new node would only be ready once all its partitions are copied. A node that gets back a lost replica
// does wait.
func TestArrivingPartitionsDoNotDelayReadiness(t *testing.T) {
	on := func(nodes ...msg.NodeID) (all []metadata.Replica) {
		for _, n := range nodes {
			all = append(all, metadata.Replica{Node: n})
		}
		return all
	}
	for _, c := range []struct {
		name string
		p    metadata.Partition
		want bool
	}{
		{"it stays", metadata.Partition{Replicas: on(4, 2, 3)}, false},
		{"it comes", metadata.Partition{Replicas: on(1, 2, 3), Target: on(4, 2, 3)}, true},
		{"it was to come", metadata.Partition{Replicas: on(1, 2, 3), Dropped: on(4)}, true},
		{"it goes", metadata.Partition{Replicas: on(4, 2, 3), Target: on(1, 2, 3)}, false},
		{"it is replaced", metadata.Partition{Replicas: on(4, 2, 3), Target: on(4, 2, 3)}, false},
	} {
		if got := isArriving(&c.p, 4); got != c.want {
			t.Errorf("%s: %v", c.name, got)
		}
	}
}
