package controller

import (
	"maps"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// load is the estimated memory of replicas, in bytes.
type load struct {
	byNode map[msg.NodeID]int64
	// unplaced is that of the replicas which a raised replication factor calls for, and whose nodes the balancer has yet to choose.
	unplaced int64
}

// addPartition adds a partition that is to grow to wanted replicas, or with a sign of -1 subtracts it.
func (l *load) addPartition(nodes []msg.NodeID, wanted int, sign int64) {
	if l.byNode == nil {
		l.byNode = map[msg.NodeID]int64{}
	}
	factor := max(len(nodes), wanted)
	each := sign * configs.ReplicaMemory(factor)
	for _, node := range nodes {
		l.byNode[node] += each
	}
	l.unplaced += each * int64(factor-len(nodes))
}

// addTopic is addPartition for all partitions of a topic.
func (l *load) addTopic(t *metadata.Topic, wanted int16, sign int64) {
	for i := range t.Partitions {
		l.addPartition(nodesOf(t.Partitions[i].Members()), int(wanted), sign)
	}
}

func nodesOf(replicas []metadata.Replica) []msg.NodeID {
	nodes := make([]msg.NodeID, len(replicas))
	for i, r := range replicas {
		nodes[i] = r.Node
	}
	return nodes
}

// on returns a node's part, if the unplaced replicas are spread evenly over some nodes.
func (l *load) on(node msg.NodeID, nodes int) int64 {
	return l.byNode[node] + l.unplaced/int64(max(nodes, 1))
}

// growth is what a change of one topic adds. A change that removes something has negative numbers.
type growth struct {
	topic      string
	partitions int
	load
}

// newPartitions returns the growth by partitions on these nodes.
func newPartitions(topic string, assignment [][]msg.NodeID, wanted int16) growth {
	g := growth{topic: topic, partitions: len(assignment)}
	for _, nodes := range assignment {
		g.addPartition(nodes, int(wanted), 1)
	}
	return g
}

// usage is what the topics take of the nodes' memory and of their prefixes' bounds.
type usage struct {
	load
	// partitions has the count for each prefix that was asked for.
	partitions map[string]int
}

func (u *usage) add(g growth) {
	for node, bytes := range g.byNode {
		u.byNode[node] += bytes
	}
	u.unplaced += g.unplaced
	for prefix := range u.partitions {
		if configs.Covers(prefix, g.topic) {
			u.partitions[prefix] += g.partitions
		}
	}
}

// partitionsOf returns the partitions of a prefix. Only the first call for a prefix looks at the image, which must be that of the usage.
func (u *usage) partitionsOf(prefix string, image *metadata.Image) int {
	count, known := u.partitions[prefix]
	if known {
		return count
	}
	for _, t := range image.Topics() {
		if configs.Covers(prefix, t.Name) {
			count += len(t.Partitions)
		}
	}
	u.partitions[prefix] = count
	return count
}

func (u *usage) clone() *usage {
	return &usage{load{maps.Clone(u.byNode), u.unplaced}, maps.Clone(u.partitions)}
}

// tally keeps the usage of the committed image. It catches up when a round needs it, at a cost that follows the topics which have changed.
type tally struct {
	usage
	image *metadata.Image
}

func (t *tally) follow(image *metadata.Image, bounds map[string]configs.Bounds) {
	if t.image == nil {
		t.usage = usage{load{byNode: map[msg.NodeID]int64{}}, map[string]int{}}
	}
	maps.DeleteFunc(t.partitions, func(prefix string, _ int) bool { return bounds[prefix] == nil })
	for before, after := range image.ChangedTopics(t.image) {
		t.count(before, -1)
		t.count(after, 1)
	}
	t.image = image
	for prefix := range bounds {
		t.partitionsOf(prefix, image)
	}
}

func (t *tally) count(topic *metadata.Topic, sign int) {
	if topic != nil {
		g := growth{topic: topic.Name, partitions: sign * len(topic.Partitions)}
		g.addTopic(topic, topic.WantedFactor, int64(sign))
		t.add(g)
	}
}

// usage returns that of the committed image, with what the round has added. What the round frees may count only in the next one.
func (r *round) usage() *usage {
	if r.used == nil {
		r.core.tally.follow(r.core.image, r.bounds())
		r.used = r.core.tally.clone()
	}
	return r.used
}

// grow writes the changes of a topic, if its prefixes and its nodes have room for what they add.
func (r *round) grow(g growth, changes []metadata.Record, validateOnly bool) error {
	var warning string
	if !r.isExempt(g.topic, validateOnly) {
		err := r.checkPartitionBounds(g)
		if err == nil {
			warning, err = r.checkMemory(g)
		}
		if err != nil {
			return err
		}
	}
	if err := r.write(changes, validateOnly); err != nil {
		return err
	}
	r.usage().add(g)
	r.warn(warning, validateOnly)
	return nil
}

// validating returns a function that takes back the growth of a request which only validates. Its topics count against each other.
func (r *round) validating() (undo func()) {
	before := r.usage().clone()
	return func() { r.used = before }
}
