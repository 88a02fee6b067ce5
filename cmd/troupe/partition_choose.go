package main

import (
	"context"
	"strconv"
	"strings"

	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// chosen is a partition that the command's arguments select.
type chosen struct {
	topic     string
	partition int32
}

// choose resolves arguments of the form TOPIC[:PARTITION]. It returns each partition once.
func choose(ctx context.Context, cluster kafkaclient.Cluster, args []string) ([]chosen, error) {
	_, all, err := chooseWithMetadata(ctx, cluster, args)
	return all, err
}

func chooseWithMetadata(ctx context.Context, cluster kafkaclient.Cluster, args []string) (*kafkaclient.Metadata, []chosen, error) {
	names := make([]string, len(args))
	for i, arg := range args {
		names[i], _, _ = strings.Cut(arg, ":")
	}
	m, err := cluster.Metadata(ctx, names...)
	if err != nil {
		return nil, nil, err
	}
	var all []chosen
	seen := map[chosen]bool{}
	for i, arg := range args {
		numbers, err := partitionsIn(m, arg)
		if err != nil {
			return nil, nil, err
		}
		for _, number := range numbers {
			if p := (chosen{names[i], number}); !seen[p] {
				all, seen[p] = append(all, p), true
			}
		}
	}
	return m, all, nil
}

func partitionsIn(m *kafkaclient.Metadata, arg string) ([]int32, error) {
	name, number, one := strings.Cut(arg, ":")
	topic, err := m.Topic(name)
	if err != nil || !one {
		return sortedKeys(topic.Partitions), err
	}
	p, err := strconv.ParseInt(number, 10, 32)
	if err != nil {
		return nil, misusef("invalid partition in %q: got %q, want an integer from 0", arg, number)
	}
	return []int32{int32(p)}, kafkaclient.CheckPartition(name, len(topic.Partitions), int32(p))
}
