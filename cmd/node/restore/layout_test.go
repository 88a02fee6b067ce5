package restore

import (
	"fmt"
	"testing"

	"github.com/troupe/troupe/actors/msg"
)

func TestLayoutFitsTheDisks(t *testing.T) {
	for name, c := range map[string]struct {
		disks, topics []int64
		racks         []string
		factor        int
		original      []msg.NodeID
		want          string
	}{
		"a topic for each disk":                   {disks: []int64{100, 100, 100}, topics: []int64{60, 60, 60}, want: "[[1]][[2]][[3]]"},
		"one disk is larger":                      {disks: []int64{50, 300}, topics: []int64{60, 60, 10}, want: "[[2]][[2]][[1]]"},
		"small topics are left to the controller": {disks: []int64{1000, 1000}, topics: []int64{600, 4, 0}, want: "[[1]][][]"},
		"racks come first": {disks: []int64{100, 100, 50}, racks: []string{"a", "a", "b"}, factor: 2, topics: []int64{20, 20},
			want: "[[1 3]][[2 3]]"},
		"only the original's layout fits": {disks: []int64{65, 65}, topics: []int64{30, 30, 20, 20, 20},
			original: []msg.NodeID{2, 2, 1, 1, 1}, want: "[[2]][[2]][[1]][[1]][[1]]"},
	} {
		var disks []disk
		var demands []demand
		for i, size := range c.disks {
			disks = append(disks, disk{node: msg.NodeID(i + 1), size: size})
		}
		for i, rack := range c.racks {
			disks[i].rack = rack
		}
		for i, size := range c.topics {
			demands = append(demands, demand{msg.TopicID{byte(i)}, max(c.factor, 1), []int64{size}, [][]msg.NodeID{{9}}, false})
		}
		for i, node := range c.original {
			demands[i].nodes[0][0] = node
		}
		for created := range demands {
			l, got := chooseLayout(disks, demands), ""
			for _, d := range demands {
				got += fmt.Sprint(l.placed[d.topic])
			}
			if got != c.want {
				t.Errorf("%s, with %d topics created: got %s, want %s", name, created, got, c.want)
			}
			demands[created].nodes, demands[created].created = l.placed[demands[created].topic], true
		}
	}
}
