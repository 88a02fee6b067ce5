package clusterview

import (
	"context"
	"strconv"
	"strings"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// Partition is a partition that the command's arguments select.
type Partition struct {
	Topic     string
	Partition int32
}

// Choose resolves arguments of the form TOPIC[:PARTITION]. It returns each partition once.
func Choose(ctx context.Context, cluster kafkaclient.Cluster, args []string) ([]Partition, error) {
	_, all, err := ChooseWithMetadata(ctx, cluster, args)
	return all, err
}

// ChooseWithMetadata is Choose, and also returns the metadata that it has read.
func ChooseWithMetadata(ctx context.Context, cluster kafkaclient.Cluster, args []string) (*kafkaclient.Metadata, []Partition, error) {
	names := make([]string, len(args))
	for i, arg := range args {
		names[i], _, _ = strings.Cut(arg, ":")
	}
	m, err := cluster.Metadata(ctx, names...)
	if err != nil {
		return nil, nil, err
	}
	var all []Partition
	seen := map[Partition]bool{}
	for i, arg := range args {
		numbers, err := partitionsIn(m, arg)
		if err != nil {
			return nil, nil, err
		}
		for _, number := range numbers {
			if p := (Partition{names[i], number}); !seen[p] {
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
		return cli.SortedKeys(topic.Partitions), err
	}
	p, err := strconv.ParseInt(number, 10, 32)
	if err != nil {
		return nil, cli.Misusef("invalid partition in %q: got %q, want an integer from 0", arg, number)
	}
	return []int32{int32(p)}, kafkaclient.CheckPartition(name, len(topic.Partitions), int32(p))
}
