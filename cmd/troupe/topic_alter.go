package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/overview"
	"github.com/troupe/troupe/gateway/ops/queues"
)

// alteredTopic is the output of topic alter.
type alteredTopic struct {
	Topic      string   `json:"topic"`
	Set        []string `json:"set,omitempty"`
	Unset      []string `json:"unset,omitempty"`
	Partitions int      `json:"partitions,omitempty"`
}

func (s shell) topicAlter() *cobra.Command {
	var (
		r          remote
		set        map[string]string
		unset      []string
		partitions int
	)
	c := &cobra.Command{
		Use:   "alter TOPIC",
		Short: "Change a topic's configs, or add partitions",
		Example: "  troupe topic alter orders --set retention.ms=7d --unset max.message.bytes\n  troupe topic alter orders " +
			"--partitions 6",
		Args: arguments(cobra.ExactArgs(1)),
	}
	c.ValidArgsFunction = completeTopics(&r)
	c.RunE = func(c *cobra.Command, args []string) error {
		if len(set) == 0 && len(unset) == 0 && partitions == 0 {
			return misusef("nothing to change: give --set, --unset or --partitions")
		}
		if err := convertUnits(c.ErrOrStderr(), set); err != nil {
			return err
		}
		cl, err := r.connect(c.Context())
		admin, err := r.asAdmin(cl, err)
		if err != nil {
			return err
		}
		defer admin.Close()
		if _, err := kafkaclient.TopicNamed(c.Context(), admin, args[0]); err != nil {
			return err
		}
		if err := alterConfigs(c.Context(), admin, args[0], set, unset); err != nil {
			return err
		}
		if err := widen(c.Context(), admin, args[0], partitions); err != nil {
			return err
		}
		if partitions > 0 {
			warnOfMovedKeys(c.Context(), cl, args[0], c.ErrOrStderr())
		}
		if r.asJSON {
			return printJSON(c.OutOrStdout(), alteredTopic{args[0], pairs(set), unset, partitions})
		}
		_, err = fmt.Fprintln(c.OutOrStdout(), "altered", args[0])
		return err
	}
	s.remoteFlags(c, &r)
	c.Flags().Var(assignments{&set}, "set", "set a topic config, `KEY=VALUE`"+unitsHelp)
	c.Flags().StringArrayVar(&unset, "unset", nil, "reset a topic config to its default, `KEY`; repeat for more")
	c.Flags().IntVarP(&partitions, "partitions", "p", 0, "the new total number of partitions")
	return c
}

func alterConfigs(ctx context.Context, admin *kadm.Client, topic string, set map[string]string, unset []string) error {
	var changes []kadm.AlterConfig
	for _, key := range sortedKeys(set) {
		value := set[key]
		changes = append(changes, kadm.AlterConfig{Op: kadm.SetConfig, Name: key, Value: &value})
	}
	for _, key := range unset {
		changes = append(changes, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: key})
	}
	if len(changes) == 0 {
		return nil
	}
	answers, err := admin.AlterTopicConfigs(ctx, changes, topic)
	if err != nil {
		return fmt.Errorf("altering topic %s: %w", topic, err)
	}
	for _, a := range answers {
		if a.Err != nil {
			return fmt.Errorf("altering topic %s: %w", topic, kafkaclient.SayWhy(a.Err, a.ErrMessage))
		}
	}
	return nil
}

func widen(ctx context.Context, admin *kadm.Client, topic string, partitions int) error {
	if partitions == 0 {
		return nil
	}
	answers, err := admin.UpdatePartitions(ctx, partitions, topic)
	if err != nil {
		return fmt.Errorf("adding partitions to topic %s: %w", topic, err)
	}
	for _, a := range answers.Sorted() {
		if errors.Is(a.Err, kerr.InvalidPartitions) {
			return fmt.Errorf("changing topic %s to %d partitions: %w; partitions can be added, but not removed", topic, partitions,
				kafkaclient.SayWhy(a.Err, a.ErrMessage))
		}
		if a.Err != nil {
			return fmt.Errorf("adding partitions to topic %s: %w", topic, kafkaclient.SayWhy(a.Err, a.ErrMessage))
		}
	}
	return nil
}

// warnOfMovedKeys names what relies on the partitions of a topic's keys, as far as the user may see that.
func warnOfMovedKeys(ctx context.Context, cl *kgo.Client, topic string, warnings io.Writer) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second) // the change is made, and must not wait for a coordinator that is down
	defer cancel()
	admin := kadm.NewClient(cl)
	groups, _ := admin.ListGroupsByType(ctx, []string{overview.ShareType})
	read := overview.ShareOffsets(ctx, admin, groups.Groups()...)
	for _, group := range groups.Groups() {
		if len(read[group].Offsets[topic]) == 0 {
			continue
		}
		if own, _ := kafkaclient.OwnConfigsOfGroup(ctx, cl, group); own["share.ordering"] == "key" {
			fmt.Fprintf(warnings, "warning: group %s keeps the order of keys only within a partition, and keys move now: new records "+
				"can overtake unfinished ones; pause the producers until its lag is 0\n", printable(group, ""))
		}
	}
	if staging, _ := queues.StagingTopic(ctx, admin, topic); staging != "" {
		fmt.Fprintf(warnings, "warning: delayed records keep their partition only while %s has as many partitions as %s; add some there "+
			"only when none is pending, or keys lose their order\n", staging, topic)
	}
}
