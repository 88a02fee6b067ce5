package topic

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/cmd/troupe/cli"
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

func listCommand(s cli.Shell) *cobra.Command {
	var r cli.Remote
	var internal bool
	sizing := cli.Details{Name: "sizes"}
	c := &cobra.Command{
		Use:   "list",
		Short: "List topics with their sizes",
		Long: "REPLICAS is the least replication factor among a topic's partitions.\n" +
			"SIZE is the disk space of one replica of each partition, as its leader reports it. It is - if you lack the Describe\n" +
			"permission on the cluster, or if a leader does not respond within --detail-timeout.",
		Args: cli.Arguments(cobra.NoArgs),
	}
	c.RunE = func(c *cobra.Command, _ []string) error {
		cl, err := r.Connect(c.Context())
		if err != nil {
			return err
		}
		defer cl.Close()
		m, err := r.AsCluster(cl).Metadata(c.Context())
		if err != nil {
			return err
		}
		topics := m.Topics
		if !internal {
			topics.FilterInternal()
		}
		all := []listedTopic{}
		for _, t := range topics.Sorted() {
			all = append(all, listedTopic{t.Topic, cli.TopicID(t.ID), len(t.Partitions), leastFactor(t), t.IsInternal, -1})
		}
		sizing.Request(c, cl, func(ctx context.Context, admin *kadm.Client) error {
			sizes, err := Sizes(ctx, admin, topics)
			for i, t := range all {
				all[i].Bytes = sizes[t.Topic]
			}
			return err
		})
		if r.AsJSON {
			return cli.PrintJSON(c.OutOrStdout(), all)
		}
		cli.NoteIfNone(c, len(all) == 0, "topics")
		rows := [][]string{{"TOPIC", "PARTITIONS", "REPLICAS", "ID", "SIZE"}}
		for _, t := range all {
			rows = append(rows, []string{t.Topic, fmt.Sprint(t.Partitions), fmt.Sprint(t.ReplicationFactor), t.ID,
				cli.BytesOrDash(t.Bytes)})
		}
		return cli.Table(c.OutOrStdout(), rows)
	}
	s.RemoteFlags(c, &r)
	sizing.AddFlag(c)
	c.Flags().BoolVar(&internal, "internal", false, "also list internal topics")
	return c
}
