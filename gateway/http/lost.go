package http

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/ops/adminapi"
)

func lostPartitions(c *admin.Client, _ *http.Request) (any, error) {
	image, all := c.Image(), []adminapi.LostPartition{}
	for _, t := range image.Topics() {
		for number := range t.Partitions {
			if p := &t.Partitions[number]; image.Lost(p) {
				all = append(all, adminapi.LostPartition{Topic: t.Name, Partition: int32(number), Nodes: replicaNodes(p)})
			}
		}
	}
	return all, nil
}

func replicaNodes(p *metadata.Partition) (nodes []msg.NodeID) {
	for _, at := range p.Replicas {
		nodes = append(nodes, at.Node)
	}
	return nodes
}

// recoverLost starts a lost partition empty. But a replica that a move was adding may have some or all of its records, so the partition
// continues with that one if it has joined the group.
func recoverLost(c *admin.Client, q *http.Request) (any, error) {
	topic, id, err := named(c, q)
	if err != nil {
		return nil, err
	}
	image, p := c.Image(), &topic.Partitions[id.Partition]
	if err := image.CheckLost(topic, id.Partition); err != nil {
		return nil, err
	}
	r := adminapi.Recovered{Topic: topic.Name, Partition: id.Partition, Left: replicaNodes(p)}
	for _, node := range image.Survivors(p) {
		err := askPartition(c, node, id, &msg.RecoverUnsafe{})
		if err == nil {
			r.Node = node
			return r, nil
		}
		if !errors.Is(err, kerr.InvalidRequest) { // which means that it never joined
			return nil, fmt.Errorf("partition %d of %s was moving to node %d, which may have its records; if that node is down, start "+
				"or decommission it: %w", id.Partition, topic.Name, node, err)
		}
	}
	if _, err := admin.Await(c, adminTimeout, func() *msg.RestartPartition { return &msg.RestartPartition{Partition: id} }); err != nil {
		return nil, err
	}
	if restarted, exists := c.Image().TopicByID(id.Topic); exists {
		r.Node = restarted.Partitions[id.Partition].Replicas[0].Node
	}
	r.Empty = true
	return r, nil
}

// checkHasReplica rejects a recovery with a replica that its node has lost.
func checkHasReplica(image *metadata.Image, t *metadata.Topic, number int32, node msg.NodeID) error {
	p := &t.Partitions[number]
	if !image.GoneFrom(p, node) {
		return nil
	}
	remedy := fmt.Sprintf("choose one of the nodes %v", image.Survivors(p))
	if image.Lost(p) {
		remedy = "there is no other one; `troupe partition recover --lost --unsafe` starts the partition empty"
	}
	return msg.Errorf(kerr.InvalidRequest, "recovering partition %d of %s: node %d has lost its replica; %s", number, t.Name, node, remedy)
}
