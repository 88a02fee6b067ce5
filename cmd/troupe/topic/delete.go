package topic

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/configflag"
	"github.com/troupe/troupe/gateway/mirror/importer"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// deletedTopic is the output of topic delete for one topic.
type deletedTopic struct {
	Topic  string `json:"topic"`
	ID     string `json:"id,omitempty"`
	Absent bool   `json:"absent,omitempty"`
}

// internalContents says what is lost with an internal topic.
var internalContents = map[string]string{
	msg.OffsetsTopic:           "the committed offsets of all groups, and the progress of all queues",
	msg.TransactionsTopic:      "the state of all transactions: those that were open may hang",
	msg.SchemasTopic:           "all schemas: the records that use them can't be decoded, and new schemas get other ids",
	msg.LinkLedgerTopic:        "what cluster links remember about their copies",
	importer.ImportLedgerTopic: "what imports and migrations remember about their copies",
}

func deleteCommand(s cli.Shell) *cobra.Command {
	var r cli.Remote
	var ifExists, acceptLoss bool
	c := &cobra.Command{
		Use:   "delete TOPIC…",
		Short: "Delete topics and all their records",
		Long: "Deleting an internal topic, such as __consumer_offsets, needs --accept-loss.\n" +
			"The topic _schemas has all schemas of the registry, so it is protected: set its config deletion.protection to false\n" +
			"first. New schemas then don't get the ids that old records still name.",
		Args: cli.Arguments(cobra.MinimumNArgs(1)),
	}
	c.ValidArgsFunction = cli.CompleteTopics(&r)
	c.RunE = func(c *cobra.Command, names []string) error {
		cl, err := r.Connect(c.Context())
		admin, err := r.AsAdmin(cl, err)
		if err != nil {
			return err
		}
		defer admin.Close()
		if !acceptLoss {
			if err := checkNoneInternal(c.Context(), r.AsCluster(cl), names); err != nil {
				return err
			}
		}
		answers, err := admin.DeleteTopics(c.Context(), names...)
		if err != nil {
			return fmt.Errorf("deleting topics: %w", err)
		}
		gone := []deletedTopic{}
		failed := map[string]error{}
		for _, name := range slices.Sorted(maps.Keys(answers)) { // answers.Sorted depends on the ids, which are random
			a := answers[name]
			unknown := errors.Is(a.Err, kerr.UnknownTopicOrPartition)
			switch {
			case a.Err == nil:
				gone = append(gone, deletedTopic{Topic: a.Topic, ID: cli.TopicID(a.ID)})
				if lost := internalContents[a.Topic]; lost != "" {
					fmt.Fprintf(c.ErrOrStderr(), "warning: %s was an internal topic, and had %s\n", a.Topic, lost)
				}
			case unknown && ifExists:
				gone = append(gone, deletedTopic{Topic: a.Topic, Absent: true})
			case unknown:
				failed[a.Topic] = fmt.Errorf("topic %s does not exist; `troupe topic list` shows the existing topics", a.Topic)
			default:
				failed[a.Topic] = fmt.Errorf("topic %s: %w", a.Topic, kafkaclient.SayWhy(a.Err, a.ErrMessage))
			}
		}
		return errors.Join(printDeleted(c, r.AsJSON, gone), cli.EachOf(failed))
	}
	s.RemoteFlags(c, &r)
	c.Flags().BoolVar(&ifExists, "if-exists", false, "succeed if a topic does not exist")
	c.Flags().BoolVar(&acceptLoss, "accept-loss", false, "also delete internal topics, with the state that the cluster keeps in them")
	return c
}

// checkNoneInternal fails if one of the topics is internal, unless it is known not to exist.
func checkNoneInternal(ctx context.Context, cluster kafkaclient.Cluster, names []string) error {
	internal := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return internalContents[name] == "" })
	if len(internal) == 0 {
		return nil
	}
	m, err := cluster.Metadata(ctx, internal...)
	if err != nil {
		return err
	}
	for _, name := range internal {
		if !errors.Is(m.Topics[name].Err, kerr.UnknownTopicOrPartition) {
			return configflag.UnconfirmedLoss(fmt.Sprintf("%s is an internal topic, and has %s", name, internalContents[name]))
		}
	}
	return nil
}

func printDeleted(c *cobra.Command, asJSON bool, gone []deletedTopic) error {
	if asJSON {
		return cli.PrintJSON(c.OutOrStdout(), gone)
	}
	for _, t := range gone {
		line := "deleted " + t.Topic
		if t.Absent {
			line = t.Topic + " did not exist"
		}
		if _, err := fmt.Fprintln(c.OutOrStdout(), line); err != nil {
			return err
		}
	}
	return nil
}
