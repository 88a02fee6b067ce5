package cluster

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/clusterview"
	"github.com/troupe/troupe/gateway/ops/overview"
)

func TestProgressNamesThePartitionsThatShareItsObstacle(t *testing.T) {
	status := msg.Balance{Waits: []msg.Obstacle{
		{Node: 1, Reason: "full"}, {Node: 2, Topic: "a", Reason: "down"}, {Node: 2, Topic: "b", Reason: "other"},
		{Node: 2, Topic: "c", Partition: 3, Reason: "down"},
	}}
	for node, want := range map[int32]string{1: "; waiting: full", 2: "; waiting for a:0, c:3: down", 3: ""} {
		if got := clusterview.WaitingFor(status, func(w msg.Obstacle) bool { return w.Node == node }); got != want {
			t.Errorf("node %d: got %q, want %q", node, got, want)
		}
	}
}

// TestAMoveThatIsCancelledDoesNotArrive has the moves end with the partition where it was.
func TestAMoveThatIsCancelledDoesNotArrive(t *testing.T) {
	topic := kmsg.NewMetadataResponseTopic()
	topic.Topic = kmsg.StringPtr("orders")
	partition := kmsg.NewMetadataResponseTopicPartition()
	partition.Replicas = []int32{1, 2}
	topic.Partitions = append(topic.Partitions, partition)
	moving := &clusterview.View{Cluster: overview.Cluster{Topics: []kmsg.MetadataResponseTopic{topic},
		Moves: []overview.Move{{Topic: "orders"}}}}
	still := &clusterview.View{Cluster: overview.Cluster{Topics: moving.Topics}}
	for _, test := range []struct {
		to      []int32
		arrives bool
	}{{[]int32{2, 1}, true}, {[]int32{2, 3}, false}} {
		look := arrivalOf([]clusterview.Partition{{Topic: "orders", Partition: 0}}, test.to)
		if s := look(moving, moving); s.Finished || s.Err != nil {
			t.Fatalf("to %v: it is over while it moves: %+v", test.to, s)
		}
		s := cli.Step{}
		for range 10 {
			if s = look(still, moving); s.Finished || s.Err != nil {
				break
			}
		}
		if s.Finished != test.arrives || (s.Err == nil) != test.arrives {
			t.Errorf("to %v: %+v", test.to, s)
		}
	}
}
