package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sort"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/overview"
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

func (s shell) topicDescribe() *cobra.Command {
	var r remote
	var configs bool
	c := &cobra.Command{
		Use:   "describe TOPIC…",
		Short: "Show topics with their partitions, offsets and configs",
		Args:  arguments(cobra.MinimumNArgs(1)),
	}
	c.ValidArgsFunction = completeTopics(&r)
	c.RunE = func(c *cobra.Command, names []string) error {
		cl, err := r.connect(c.Context())
		if err != nil {
			return err
		}
		defer cl.Close()
		all := []describedTopic{}
		for _, name := range names {
			t, err := retried(c.Context(), r.timeout, func() (describedTopic, error) { return describe(c.Context(), cl, name, configs) })
			if err != nil {
				return err
			}
			if t.Configs == nil {
				fmt.Fprintf(c.ErrOrStderr(), "warning: the configs of %s are not shown: that needs the DescribeConfigs permission\n", name)
			}
			all = append(all, t)
		}
		if r.asJSON {
			return printJSON(c.OutOrStdout(), all)
		}
		for _, t := range all {
			if err := t.print(c.OutOrStdout()); err != nil {
				return err
			}
		}
		return nil
	}
	s.remoteFlags(c, &r)
	c.Flags().BoolVar(&configs, "configs", false, "show all configs, not only those set on the topic")
	return c
}

// describe collects what the cluster knows about a topic.
func describe(ctx context.Context, cl *kgo.Client, name string, allConfigs bool) (describedTopic, error) {
	admin := kadm.NewClient(cl)
	topic, err := kafkaclient.TopicNamed(ctx, admin, name)
	if err != nil {
		return describedTopic{}, err
	}
	starts, err := admin.ListStartOffsets(ctx, name)
	if err != nil && !ofParts(err) {
		return describedTopic{}, fmt.Errorf("requesting the start offsets of %s: %w", name, err)
	}
	ends, err := admin.ListEndOffsets(ctx, name)
	if err != nil && !ofParts(err) {
		return describedTopic{}, fmt.Errorf("requesting the end offsets of %s: %w", name, err)
	}
	sizes, tiers := partitionSizes(ctx, cl, topic)
	d := describedTopic{Topic: name, ID: topicID(topic.ID), Internal: topic.IsInternal}
	for _, p := range sortedPartitions(topic) {
		one := describedPartition{
			Partition: p.Partition, Leader: p.Leader, Epoch: p.LeaderEpoch, Replicas: p.Replicas, InSync: p.ISR,
			Start: overview.OffsetIn(starts, name, p.Partition), End: overview.OffsetIn(ends, name, p.Partition),
			Bytes: sizes[p.Partition], Tier: tiers[p.Partition],
		}
		if p.Err != nil {
			one.Error = p.Err.Error()
		}
		d.Partitions = append(d.Partitions, one)
	}
	d.Configs, err = topicConfigs(ctx, admin, name, allConfigs)
	if lacksRight(err) && !allConfigs {
		return d, nil
	}
	return d, err
}

// ofParts reports whether only some partitions or nodes failed to respond, so that the result is incomplete.
func ofParts(err error) bool {
	var parts *kadm.ShardErrors
	return errors.As(err, &parts)
}

// partitionSizes returns the size of the largest replica of each partition, or -1 if it is not known, and what tiered ones have uploaded.
func partitionSizes(ctx context.Context, cl *kgo.Client, topic kadm.TopicDetail) (map[int32]int64, map[int32]*model.TierSizes) {
	sizes, tiers := map[int32]int64{}, map[int32]*model.TierSizes{}
	for p := range topic.Partitions {
		sizes[p] = -1
	}
	req := kmsg.NewPtrDescribeLogDirsRequest()
	req.Topics = []kmsg.DescribeLogDirsRequestTopic{{Topic: topic.Topic, Partitions: topic.Partitions.Numbers()}}
	for _, node := range cl.RequestSharded(ctx, req) {
		if node.Err != nil {
			continue
		}
		for _, dir := range node.Resp.(*kmsg.DescribeLogDirsResponse).Dirs {
			for _, t := range dir.Topics {
				for _, p := range t.Partitions {
					sizes[p.Partition] = max(sizes[p.Partition], p.Size)
					tiers[p.Partition] = cmp.Or(tiers[p.Partition], model.FindTierSizes(p.UnknownTags.Each))
				}
			}
		}
	}
	return sizes, tiers
}

func topicConfigs(ctx context.Context, admin *kadm.Client, name string, all bool) ([]describedConfig, error) {
	resources, err := admin.DescribeTopicConfigs(ctx, name)
	if err != nil {
		return nil, fmt.Errorf("requesting the configs of %s: %w", name, err)
	}
	configs := []describedConfig{}
	for _, r := range resources {
		if r.Err != nil {
			return nil, fmt.Errorf("requesting the configs of %s: %w", name, kafkaclient.SayWhy(r.Err, r.ErrMessage))
		}
		for _, c := range r.Configs {
			if all || c.Source == kmsg.ConfigSourceDynamicTopicConfig {
				configs = append(configs, describedConfig{c.Key, c.MaybeValue(), c.Source.String()})
			}
		}
	}
	sort.Slice(configs, func(i, j int) bool { return configs[i].Key < configs[j].Key })
	return configs, nil
}

func (t describedTopic) print(w io.Writer) error {
	fmt.Fprintf(w, "topic %s, %s, id %s\n", t.Topic, counted(int64(len(t.Partitions)), "partition"), t.ID)
	for _, c := range t.Configs {
		fmt.Fprintf(w, "  %s=%s (%s)\n", c.Key, printable(c.Value, ""), c.Source)
	}
	rows := [][]string{strings.Fields("PARTITION LEADER EPOCH REPLICAS IN-SYNC START END BYTES")}
	for _, p := range t.Partitions {
		rows = append(rows, []string{
			fmt.Sprint(p.Partition), known(int64(p.Leader)), fmt.Sprint(p.Epoch), joined(p.Replicas), joined(p.InSync),
			known(p.Start), known(p.End), known(p.Bytes) + withSpace(p.Error),
		})
	}
	if err := table(w, rows); err != nil {
		return err
	}
	return t.printTiers(w)
}

func (t describedTopic) printTiers(w io.Writer) error {
	rows := [][]string{strings.Fields("PARTITION LOCAL-START REMOTE-END LOCAL-BYTES REMOTE-BYTES BACKLOG-BYTES")}
	for _, p := range t.Partitions {
		if s := p.Tier; s != nil {
			rows = append(rows, []string{
				fmt.Sprint(p.Partition), known(s.LocalStart), known(s.RemoteEnd),
				known(p.Bytes), known(s.RemoteBytes), known(s.BacklogBytes),
			})
		}
	}
	if len(rows) == 1 {
		return nil
	}
	fmt.Fprintln(w, "tiered storage:")
	return table(w, rows)
}

func withSpace(s string) string {
	if s == "" {
		return ""
	}
	return "  " + s
}
