package overview

import (
	"context"
	"fmt"
	"slices"
	"sort"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Move describes a partition that is being moved. Copied is how many bytes the added replicas have, Size how many
// they will have.
type Move struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Adding    []int32 `json:"adding"`
	Removing  []int32 `json:"removing"`
	Copied    int64   `json:"copied"`
	Size      int64   `json:"size"`
}

// moves are the partitions that are being moved, by topic.
type moves []kmsg.ListPartitionReassignmentsResponseTopic

func requestMoves(ctx context.Context, node kmsg.Requestor) (moves, error) {
	resp, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(ctx, node)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return nil, fmt.Errorf("requesting the moves in progress: %w", err)
	}
	return resp.Topics, nil
}

// addMoves needs the sizes.
func (v *Cluster) addMoves(all moves) {
	for _, t := range all {
		for _, p := range t.Partitions {
			v.Moves = append(v.Moves, v.move(t.Topic, p))
		}
	}
	sort.Slice(v.Moves, func(i, j int) bool {
		a, b := v.Moves[i], v.Moves[j]
		return a.Topic < b.Topic || a.Topic == b.Topic && a.Partition < b.Partition
	})
}

func (v *Cluster) move(topic string, p kmsg.ListPartitionReassignmentsResponseTopicPartition) Move {
	m := Move{Topic: topic, Partition: p.Partition, Adding: p.AddingReplicas, Removing: p.RemovingReplicas}
	var largest int64
	for _, node := range p.Replicas {
		if !slices.Contains(m.Adding, node) {
			largest = max(largest, v.Sizes[Replica{topic, p.Partition, node}])
		}
	}
	for _, node := range m.Adding {
		m.Size += largest
		m.Copied += min(largest, v.Sizes[Replica{topic, p.Partition, node}])
	}
	return m
}
