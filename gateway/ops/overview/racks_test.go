package overview

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestRackRisksNameWhatHasNoMajorityElsewhere(t *testing.T) {
	for _, c := range []struct {
		name       string
		racks      []string // of the nodes from 1 on
		voters     []int32
		partitions [][]int32
		moves      []Move
		want       string
	}{
		{"three racks", []string{"a", "b", "c"}, []int32{1, 2, 3}, [][]int32{{1, 2, 3}}, nil, "[]"},
		{"two racks", []string{"a", "b", "a"}, []int32{1, 2, 3}, [][]int32{{1, 2, 3}}, nil, "[{a [t] true}]"},
		{"two replicas", []string{"a", "b", "c"}, []int32{1, 2, 3}, [][]int32{{1, 3}}, nil, "[{a [t] false} {c [t] false}]"},
		{"one partition", []string{"a", "b", "c", "b"}, []int32{1, 2, 3}, [][]int32{{1, 2, 3}, {2, 3, 4}}, nil, "[{b [t] false}]"},
		{"only the metadata", []string{"a", "b", "c", "a"}, []int32{1, 2, 4}, [][]int32{{1, 2, 3}}, nil, "[{a [] true}]"},
		{"unknown voters", []string{"a", "b", "c"}, nil, [][]int32{{1, 2, 3}}, nil, "[]"},
		{"a replica that is being added", []string{"a", "b", "c", "a"}, nil, [][]int32{{1, 2, 3, 4}},
			[]Move{{Topic: "t", Adding: []int32{4}}}, "[]"},
		{"nodes without a rack", []string{"", "", "a"}, []int32{1, 2, 3}, [][]int32{{1}, {3}}, nil, "[{a [t] false}]"},
		{"one rack", []string{"a", "a", "a"}, []int32{1, 2, 3}, [][]int32{{1}}, nil, "[]"},
	} {
		v := Cluster{Voters: c.voters, Moves: c.moves, Topics: []kmsg.MetadataResponseTopic{{Topic: new("t")}}}
		for i, rack := range c.racks {
			v.Nodes = append(v.Nodes, Node{ID: int32(i + 1), Rack: rack})
		}
		for i, replicas := range c.partitions {
			p := kmsg.MetadataResponseTopicPartition{Partition: int32(i), Replicas: replicas}
			v.Topics[0].Partitions = append(v.Topics[0].Partitions, p)
		}
		if v.addRackRisks(); fmt.Sprint(v.RackRisks) != c.want {
			t.Errorf("%s: got %v, want %s", c.name, v.RackRisks, c.want)
		}
	}
}
