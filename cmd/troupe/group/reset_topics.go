package group

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/cmd/troupe/cli"
)

// topicLists is the value of --topic. It keeps the items of each occurrence apart, as a number continues only its own list.
type topicLists struct {
	pflag.Value // appends to items
	items       []string
	lists       [][]string
}

// Set implements pflag.Value.
func (l *topicLists) Set(text string) error {
	before := len(l.items)
	err := l.Value.Set(text)
	l.lists = append(l.lists, slices.Clone(l.items[before:]))
	return err
}

// chosen returns the partitions of --topic by topic. No partitions for a topic mean all of them.
func (q *resetting) chosen(ctx context.Context, admin *kadm.Client, warnings io.Writer) (map[string][]int32, error) {
	chosen := map[string][]int32{}
	for _, list := range q.topics.lists {
		items, err := qualifyPartitions(ctx, admin, list, warnings)
		if err != nil {
			return nil, err
		}
		for _, text := range items {
			topic, number, one := strings.Cut(text, ":")
			if !one {
				chosen[topic] = nil
				continue
			}
			p, err := strconv.ParseInt(number, 10, 32)
			if err != nil || p < 0 {
				return nil, cli.Misusef("--topic %s: want TOPIC or TOPIC:PARTITION", text)
			}
			if partitions, named := chosen[topic]; !named || partitions != nil {
				chosen[topic] = append(partitions, int32(p))
			}
		}
	}
	return chosen, nil
}

// qualifyPartitions rewrites Kafka's orders:0,1 as orders:0,orders:1. A number that is the name of a topic remains that topic.
func qualifyPartitions(ctx context.Context, admin *kadm.Client, items []string, warnings io.Writer) ([]string, error) {
	for i := 1; i < len(items); i++ {
		topic, _, afterPartition := strings.Cut(items[i-1], ":")
		if _, err := strconv.ParseUint(items[i], 10, 31); err != nil || !afterPartition {
			continue
		}
		// All topics are listed, because a request for one name is rejected without a permission for it, even if it does not exist.
		topics, err := admin.ListTopics(ctx)
		if err != nil {
			return nil, fmt.Errorf("looking up topic %s: %w", items[i], err)
		}
		if t, listed := topics[items[i]]; listed && !errors.Is(t.Err, kerr.UnknownTopicOrPartition) {
			fmt.Fprintf(warnings, "warning: %s means the topic of that name; for the partition, write %s:%[1]s\n", items[i],
				cli.Printable(topic, ""))
			continue
		}
		items[i] = topic + ":" + items[i]
	}
	return items, nil
}
