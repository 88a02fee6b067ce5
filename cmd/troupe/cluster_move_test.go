package main

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/ops/overview"
)

// TestAMoveThatIsCancelledDoesNotArrive has the moves end with the partition where it was.
func TestAMoveThatIsCancelledDoesNotArrive(t *testing.T) {
	topic := kmsg.NewMetadataResponseTopic()
	topic.Topic = kmsg.StringPtr("orders")
	partition := kmsg.NewMetadataResponseTopicPartition()
	partition.Replicas = []int32{1, 2}
	topic.Partitions = append(topic.Partitions, partition)
	moving := &clusterView{overview.Cluster{Topics: []kmsg.MetadataResponseTopic{topic}, Moves: []overview.Move{{Topic: "orders"}}}}
	still := &clusterView{overview.Cluster{Topics: moving.Topics}}
	for _, test := range []struct {
		to      []int32
		arrives bool
	}{{[]int32{2, 1}, true}, {[]int32{2, 3}, false}} {
		look := arrivalOf([]chosen{{"orders", 0}}, test.to)
		if s := look(moving, moving); s.finished || s.err != nil {
			t.Fatalf("to %v: it is over while it moves: %+v", test.to, s)
		}
		s := step{}
		for range 10 {
			if s = look(still, moving); s.finished || s.err != nil {
				break
			}
		}
		if s.finished != test.arrives || (s.err == nil) != test.arrives {
			t.Errorf("to %v: %+v", test.to, s)
		}
	}
}
