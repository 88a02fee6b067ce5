//troupe:norace

package planner

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

const mib, gib = 1 << 20, 1 << 30

// testCluster is a Cluster that plans can be applied to. Its nodes have the ids from 1, and their disks hold only logs.
type testCluster struct{ Cluster }

// newTestCluster has a node for each letter, in that rack. "-" is none.
func newTestCluster(racks string) *testCluster {
	c := &testCluster{Cluster{MaxMoves: math.MaxInt, Loads: map[msg.TopicPartition]Load{}}}
	for i, rack := range racks {
		n := &metadata.Node{Registration: msg.Registration{ID: msg.NodeID(i + 1), Rack: strings.Trim(string(rack), "-")}}
		c.Nodes = append(c.Nodes, Node{Node: n, Disk: msg.DiskSpace{Total: 100 * gib}})
	}
	return c
}

func (c *testCluster) node(id msg.NodeID) *Node { return &c.Nodes[id-1] }

func (c *testCluster) replicas(nodes ...msg.NodeID) (all []metadata.Replica) {
	for _, id := range nodes {
		all = append(all, metadata.Replica{Node: id, Directory: c.node(id).Directory})
	}
	return all
}

// add adds a topic, t0 and so on. "12 21" are two partitions on the nodes 1 and 2.
func (c *testCluster) add(load Load, partitions string) *Topic {
	n := len(c.Topics)
	c.Topics = append(c.Topics, Topic{Topic: &metadata.Topic{ID: msg.TopicID{byte(n), byte(n >> 8)}, Name: fmt.Sprint("t", n)}})
	for _, digits := range strings.Fields(partitions) {
		var nodes []msg.NodeID
		for _, d := range digits {
			nodes = append(nodes, d-'0')
		}
		c.addPartition(&c.Topics[n], load, nodes)
	}
	return &c.Topics[n]
}

func (c *testCluster) addPartition(t *Topic, load Load, nodes []msg.NodeID) {
	c.Loads[msg.TopicPartition{Topic: t.ID, Partition: int32(len(t.Partitions))}] = load
	t.Partitions = append(t.Partitions, metadata.Partition{Replicas: c.replicas(nodes...)})
}

// usage adds up the load of each node, independently of the model.
func (c *testCluster) usage() []vector {
	all := make([]vector, len(c.Nodes))
	for _, t := range c.Topics {
		for i, p := range t.Partitions {
			load, first := c.Loads[msg.TopicPartition{Topic: t.ID, Partition: int32(i)}], &all[p.Replicas[0].Node-1]
			first[leaders]++
			first[traffic] += load.Out + load.In*float64(len(p.Replicas)-1)
			for _, r := range p.Replicas {
				all[r.Node-1][replicas]++
				all[r.Node-1][bytes] += load.Size
				all[r.Node-1][traffic] += load.In
			}
		}
	}
	return all
}

func (c *testCluster) plan() Plan {
	for i, used := range c.usage() {
		d := &c.Nodes[i].Disk
		d.Logs = min(d.Total, int64(used[bytes]))
		d.Free, d.MaxFree = d.Total-d.Logs, d.Total-d.Logs
	}
	return Make(c.Cluster)
}

func (c *testCluster) apply(plan Plan) {
	byName := map[string]Topic{}
	for _, t := range c.Topics {
		byName[t.Name] = t
	}
	for _, m := range plan.Moves {
		p := &byName[m.Topic].Partitions[m.Partition]
		p.Replicas, p.Target = c.replicas(m.To...), nil
	}
	c.Thorough = plan.Thorough
}

// summary has the replicas of each node after a plan, its moves by the first word of their reasons, and its first obstacle.
func (c *testCluster) summary(plan Plan) string {
	var counts []float64
	for _, used := range c.usage() {
		counts = append(counts, used[replicas])
	}
	reasons := map[string]int{}
	for _, m := range plan.Moves {
		goal, _, _ := strings.Cut(m.Reason, ":")
		if !slices.Equal(slices.Sorted(slices.Values(m.From)), slices.Sorted(slices.Values(m.To))) {
			goal = "copy for " + goal
		}
		reasons[goal]++
	}
	text := fmt.Sprint(counts, " ", strings.TrimPrefix(fmt.Sprint(reasons), "map"))
	if len(plan.Waits) > 0 {
		obstacle, _, _ := strings.Cut(plan.Waits[0].Reason, ";")
		text += fmt.Sprintf(" %s: %s", plan.Waits[0].Topic, obstacle)
	}
	return text
}
