package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
)

// listedTopic is a line of topic list.
type listedTopic struct {
	Topic             string `json:"topic"`
	ID                string `json:"id"`
	Partitions        int    `json:"partitions"`
	ReplicationFactor int    `json:"replication_factor"`
	Internal          bool   `json:"internal,omitempty"`
	// Bytes is the size of one replica of each partition, or -1 if it is not known.
	Bytes int64 `json:"bytes"`
}

func (s shell) topicList() *cobra.Command {
	var r remote
	var internal bool
	sizing := details{name: "sizes"}
	c := &cobra.Command{
		Use:   "list",
		Short: "List topics with their sizes",
		Long: "REPLICAS is the least replication factor among a topic's partitions.\n" +
			"SIZE is the disk space of one replica of each partition, as its leader reports it. It is - if you lack the Describe\n" +
			"permission on the cluster, or if a leader does not respond within --detail-timeout.",
		Args: arguments(cobra.NoArgs),
	}
	c.RunE = func(c *cobra.Command, _ []string) error {
		cl, err := r.connect(c.Context())
		if err != nil {
			return err
		}
		defer cl.Close()
		m, err := r.asCluster(cl).Metadata(c.Context())
		if err != nil {
			return err
		}
		topics := m.Topics
		if !internal {
			topics.FilterInternal()
		}
		all := []listedTopic{}
		for _, t := range topics.Sorted() {
			all = append(all, listedTopic{t.Topic, topicID(t.ID), len(t.Partitions), leastFactor(t), t.IsInternal, -1})
		}
		sizing.request(c, cl, func(ctx context.Context, admin *kadm.Client) error {
			sizes, err := topicSizes(ctx, admin, topics)
			for i, t := range all {
				all[i].Bytes = sizes[t.Topic]
			}
			return err
		})
		if r.asJSON {
			return printJSON(c.OutOrStdout(), all)
		}
		noteIfNone(c, len(all) == 0, "topics")
		rows := [][]string{{"TOPIC", "PARTITIONS", "REPLICAS", "ID", "SIZE"}}
		for _, t := range all {
			rows = append(rows, []string{t.Topic, fmt.Sprint(t.Partitions), fmt.Sprint(t.ReplicationFactor), t.ID, bytesOrDash(t.Bytes)})
		}
		return table(c.OutOrStdout(), rows)
	}
	s.remoteFlags(c, &r)
	sizing.addFlag(c)
	c.Flags().BoolVar(&internal, "internal", false, "also list internal topics")
	return c
}
