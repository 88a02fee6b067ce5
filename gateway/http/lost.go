package http

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/ops/adminapi"
)

// inspection finds out what is left of partitions. The metadata knows neither a node's further disks, nor how far a move has come.
type inspection struct {
	client *admin.Client
	image  *metadata.Image
	// silent has the errors of nodes that have not responded, which are not waited for again.
	silent map[msg.NodeID]error
}

func newInspection(c *admin.Client) inspection {
	return inspection{c, c.Image(), map[msg.NodeID]error{}}
}

func (i inspection) remains(node msg.NodeID, id msg.TopicPartition) (msg.Remains, error) {
	if err := i.silent[node]; err != nil {
		return msg.Remains{}, err
	}
	if n, known := i.image.Node(node); !known || n.Fenced {
		return msg.Remains{}, msg.Errorf(kerr.BrokerNotAvailable, "node %d is down: start or decommission it", node)
	}
	q := &msg.InspectReplica{}
	err := askPartition(i.client, node, id, q)
	if errors.Is(err, kerr.RequestTimedOut) {
		i.silent[node] = err
	}
	if err != nil {
		return msg.Remains{}, err
	}
	return q.Remains, nil
}

// lost reports whether a partition has no leader, and each of its Replicas is gone or has reported that its disk is.
func (i inspection) lost(t *metadata.Topic, number int32) (l adminapi.LostPartition, lost bool) {
	id, p := msg.TopicPartition{Topic: t.ID, Partition: number}, &t.Partitions[number]
	if led, known := i.client.Directory.Leadership(id); known && i.image.Current(id, led).Leader != msg.NoNode {
		return l, false
	}
	l = adminapi.LostPartition{Topic: t.Name, Partition: number, Nodes: replicaNodes(p)}
	for _, r := range p.Replicas {
		if i.image.Gone(p, r) {
			continue
		}
		if has, err := i.remains(r.Node, id); err != nil || !has.Missing {
			return l, false
		}
		l.Placeholders = append(l.Placeholders, r.Node)
	}
	return l, true
}

func lostPartitions(c *admin.Client, _ *http.Request) (any, error) {
	i, all := newInspection(c), []adminapi.LostPartition{}
	for _, t := range i.image.Topics() {
		for number := range t.Partitions {
			if l, lost := i.lost(t, int32(number)); lost {
				all = append(all, l)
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

func recoverLost(c *admin.Client, q *http.Request) (any, error) {
	topic, id, err := named(c, q)
	if err != nil {
		return nil, err
	}
	i := newInspection(c)
	if _, lost := i.lost(topic, id.Partition); !lost {
		return nil, msg.Errorf(kerr.ElectionNotNeeded, "starting partition %d of %s empty: it is not lost, as the nodes %v have replicas; "+
			"nothing was changed", id.Partition, topic.Name, i.image.Survivors(&topic.Partitions[id.Partition]))
	}
	return i.recover(q.Context(), topic, id)
}

// recover continues a lost partition with the most complete replica that a move has added, or starts it empty if there is none.
func (i inspection) recover(ctx context.Context, t *metadata.Topic, id msg.TopicPartition) (adminapi.Recovered, error) {
	p := &t.Partitions[id.Partition]
	r := adminapi.Recovered{Topic: t.Name, Partition: id.Partition, Left: replicaNodes(p)}
	var best msg.Remains
	var empty []uint64
	for _, node := range i.image.Survivors(p) {
		switch has, err := i.remains(node, id); {
		case err != nil:
			return r, fmt.Errorf("recovering partition %d of %s: node %d may have its records: %w", id.Partition, t.Name, node, err)
		case has.Leads:
			return r, msg.Errorf(kerr.ElectionNotNeeded, "recovering partition %d of %s: node %d leads it; it needs no recovery",
				id.Partition, t.Name, node)
		case has.Index == 0:
			empty = append(empty, has.RaftID)
		case slices.Compare([]uint64{has.Term, has.Index}, []uint64{best.Term, best.Index}) > 0:
			best, r.Node = has, node
		}
	}
	if best.Index > 0 {
		return r, askPartition(i.client, r.Node, id, &msg.RecoverUnsafe{})
	}
	restart := func() *msg.RestartPartition { return &msg.RestartPartition{Partition: id, Empty: empty} }
	if _, err := admin.AwaitDuring(ctx, i.client, adminTimeout, restart); err != nil {
		return r, err
	}
	if restarted, exists := i.client.Image().TopicByID(id.Topic); exists {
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
