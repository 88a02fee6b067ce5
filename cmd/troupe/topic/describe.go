package topic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sort"
	"strings"
	"sync"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// describedTopic is a topic in the output of topic describe.
type describedTopic struct {
	Topic      string               `json:"topic"`
	ID         string               `json:"id"`
	Internal   bool                 `json:"internal,omitempty"`
	Partitions []describedPartition `json:"partitions"`
	Configs    []describedConfig    `json:"configs"` // nil if the user may not see them
}

// describedPartition describes one partition. Start, End and Bytes are -1 if the broker did not report them.
type describedPartition struct {
	Partition int32   `json:"partition"`
	Leader    int32   `json:"leader"`
	Epoch     int32   `json:"epoch"`
	Replicas  []int32 `json:"replicas"`
	InSync    []int32 `json:"in_sync"`
	Start     int64   `json:"start"`
	End       int64   `json:"end"`
	Bytes     int64   `json:"bytes"`
	Error     string  `json:"error,omitempty"`
	// Tier is set for a tiered partition, whose Bytes are the local ones.
	Tier *model.TierSizes `json:"tier,omitempty"`
}

// describedConfig is a config of a topic, and its source as Kafka names it.
type describedConfig struct {
	Key    string `json:"key"`
	Value  string `json:"value"`
	Source string `json:"source"`
}

func describeCommand(s cli.Shell) *cobra.Command {
	var r cli.Remote
	var configs bool
	c := &cobra.Command{
		Use:   "describe [TOPIC…]",
		Short: "Show topics with their partitions, offsets and configs",
		Long:  "Without a TOPIC, describes all topics that `troupe topic list` shows.",
	}
	c.ValidArgsFunction = cli.CompleteTopics(&r)
	c.RunE = func(c *cobra.Command, names []string) error {
		cl, err := r.Connect(c.Context())
		if err != nil {
			return err
		}
		defer cl.Close()
		all, failed := describeTopics(c.Context(), c.ErrOrStderr(), r.AsCluster(cl), names, configs)
		if len(all) == 0 && failed != nil {
			return failed
		}
		if r.AsJSON {
			return errors.Join(cli.PrintJSON(c.OutOrStdout(), all), failed)
		}
		cli.NoteIfNone(c, len(all) == 0, "topics")
		for _, t := range all {
			if err := t.print(c.OutOrStdout()); err != nil {
				return err
			}
		}
		return failed
	}
	s.RemoteFlags(c, &r)
	c.Flags().BoolVar(&configs, "configs", false, "show all configs, not only those set on the topic")
	return c
}

// topicFacts is what the nodes report about some topics, besides their metadata.
type topicFacts struct {
	starts, ends map[kafkaclient.Partition]kafkaclient.Offset
	sizes        map[kafkaclient.Partition]kafkaclient.Size
	configs      map[string]kafkaclient.Configs
}

// describeTopics describes the named topics, or else all. With an error, it returns the others.
func describeTopics(ctx context.Context, says io.Writer, cluster kafkaclient.Cluster, names []string, allConfigs bool) (
	[]describedTopic, error,
) {
	m, err := cluster.Metadata(ctx, names...)
	if err != nil {
		return nil, err
	}
	if len(names) == 0 {
		m.Topics.FilterInternal()
		names = m.Topics.Names()
	}
	facts := requestTopicFacts(ctx, cluster, m)
	all := []describedTopic{}
	var failed error
	for _, name := range names {
		topic, err := m.Topic(name)
		if err != nil {
			failed = errors.Join(failed, err)
			continue
		}
		if err := facts.configs[name].Err; cli.LacksRight(err) && !allConfigs {
			fmt.Fprintf(says, "warning: the configs of %s are not shown: that needs the DescribeConfigs permission\n", name)
		} else if err != nil {
			failed = errors.Join(failed, fmt.Errorf("requesting the configs of %s: %w", name, err))
		}
		all = append(all, facts.describe(topic, allConfigs))
	}
	return all, failed
}

// requestTopicFacts sends all requests at once, and none for the offsets of partitions without a leader.
func requestTopicFacts(ctx context.Context, cluster kafkaclient.Cluster, m *kafkaclient.Metadata) (f topicFacts) {
	var all, led []kafkaclient.Partition
	m.Topics.EachPartition(func(p kadm.PartitionDetail) {
		id := kafkaclient.Partition{Topic: p.Topic, Number: p.Partition}
		all = append(all, id)
		if p.Leader >= 0 {
			led = append(led, id)
		}
	})
	var requests sync.WaitGroup
	requests.Go(func() { f.configs = cluster.TopicConfigs(ctx, m.Responder, m.Topics.Names()) })
	requests.Go(func() { f.starts = cluster.OffsetsAt(ctx, m, led, kafkaclient.LogStart) })
	requests.Go(func() { f.ends = cluster.OffsetsAt(ctx, m, led, kafkaclient.LogEnd) })
	requests.Go(func() { f.sizes = cluster.Sizes(ctx, m, all) })
	requests.Wait()
	return f
}

func (f topicFacts) describe(topic kadm.TopicDetail, allConfigs bool) describedTopic {
	d := describedTopic{Topic: topic.Topic, ID: cli.TopicID(topic.ID), Internal: topic.IsInternal}
	for _, p := range sortedPartitions(topic) {
		id := kafkaclient.Partition{Topic: topic.Topic, Number: p.Partition}
		one := describedPartition{Partition: p.Partition, Leader: p.Leader, Epoch: p.LeaderEpoch, Replicas: p.Replicas, InSync: p.ISR,
			Start: -1, End: -1, Bytes: -1}
		if p.Leader >= 0 {
			one.Start, one.End = f.starts[id].At, f.ends[id].At
		}
		if size, reported := f.sizes[id]; reported {
			one.Bytes, one.Tier = size.Bytes, size.Tier
		}
		if err := cmp.Or(p.Err, f.starts[id].Err, f.ends[id].Err); err != nil {
			one.Error = err.Error()
		}
		d.Partitions = append(d.Partitions, one)
	}
	if f.configs[topic.Topic].Err != nil {
		return d
	}
	d.Configs = []describedConfig{}
	for _, c := range f.configs[topic.Topic].List {
		if allConfigs || c.Source == kmsg.ConfigSourceDynamicTopicConfig {
			d.Configs = append(d.Configs, describedConfig{c.Name, *cmp.Or(c.Value, new("")), c.Source.String()})
		}
	}
	sort.Slice(d.Configs, func(i, j int) bool { return d.Configs[i].Key < d.Configs[j].Key })
	return d
}

func (t describedTopic) print(w io.Writer) error {
	fmt.Fprintf(w, "topic %s, %s, id %s\n", t.Topic, wording.Counted(len(t.Partitions), "partition"), t.ID)
	for _, c := range t.Configs {
		fmt.Fprintf(w, "  %s=%s (%s)\n", c.Key, cli.Printable(c.Value, ""), c.Source)
	}
	rows := [][]string{strings.Fields("PARTITION LEADER EPOCH REPLICAS IN-SYNC START END BYTES")}
	for _, p := range t.Partitions {
		rows = append(rows, []string{
			fmt.Sprint(p.Partition), cli.Known(int64(p.Leader)), fmt.Sprint(p.Epoch), cli.Joined(p.Replicas), cli.Joined(p.InSync),
			cli.Known(p.Start), cli.Known(p.End), cli.Known(p.Bytes) + withSpace(p.Error),
		})
	}
	if err := cli.Table(w, rows); err != nil {
		return err
	}
	return t.printTiers(w)
}

func (t describedTopic) printTiers(w io.Writer) error {
	rows := [][]string{strings.Fields("PARTITION LOCAL-START REMOTE-END LOCAL-BYTES REMOTE-BYTES BACKLOG-BYTES")}
	for _, p := range t.Partitions {
		if s := p.Tier; s != nil {
			rows = append(rows, []string{
				fmt.Sprint(p.Partition), cli.Known(s.LocalStart), cli.Known(s.RemoteEnd),
				cli.Known(p.Bytes), cli.Known(s.RemoteBytes), cli.Known(s.BacklogBytes),
			})
		}
	}
	if len(rows) == 1 {
		return nil
	}
	fmt.Fprintln(w, "tiered storage:")
	return cli.Table(w, rows)
}

func withSpace(s string) string {
	if s == "" {
		return ""
	}
	return "  " + s
}
