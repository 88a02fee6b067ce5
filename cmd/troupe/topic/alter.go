package topic

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/configflag"
	"github.com/troupe/troupe/gateway/ops/deletion"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/propagation"
)

// alteredTopic is the output of topic alter.
type alteredTopic struct {
	Topic      string   `json:"topic"`
	Set        []string `json:"set,omitempty"`
	Unset      []string `json:"unset,omitempty"`
	Partitions int      `json:"partitions,omitempty"`
	Factor     int16    `json:"replication_factor,omitempty"`
	// Changes are those that were made, or in a dry run those that would be.
	Changes []topicChange `json:"changes,omitempty"`
	Loss    deletion.Loss `json:"loss,omitzero"`
	DryRun  bool          `json:"dry_run,omitempty"`
}

// topicChange is a change of a config, or of the number of partitions or replicas. A config without a value of the topic's own has nil.
type topicChange struct {
	Name string  `json:"name"`
	Old  *string `json:"old"`
	New  *string `json:"new"`
}

func (c topicChange) String() string {
	shown := func(value *string) string {
		if value == nil {
			return "the default"
		}
		return cli.ShellWord(*value)
	}
	return cli.Printable(fmt.Sprintf("%s from %s to %s", c.Name, shown(c.Old), shown(c.New)), "")
}

// topicAlteration holds the flags of topic alter.
type topicAlteration struct {
	cli.Operator
	configflag.SecondLook
	set        map[string]string
	unset      []string
	partitions int
	factor     int16
}

func alterCommand(s cli.Shell) *cobra.Command {
	var o topicAlteration
	c := &cobra.Command{
		Use:   "alter TOPIC",
		Short: "Change a topic's configs or replication factor, or add partitions",
		Long: "A change that would delete existing records, such as a shorter retention or another cleanup.policy, says how many, and\n" +
			"needs --accept-loss. So does one whose loss can't be counted, as when a partition is offline.",
		Example: "  troupe topic alter orders --set retention.ms=7d --unset max.message.bytes\n  troupe topic alter orders " +
			"--partitions 6\n  troupe topic alter orders --replication-factor 3",
		Args: cli.Arguments(cobra.ExactArgs(1)),
		RunE: func(c *cobra.Command, args []string) error { return o.run(c, args[0]) },
	}
	c.ValidArgsFunction = cli.CompleteTopics(&o.Remote)
	s.OperatorFlags(c, &o.Operator)
	cli.DetachFlag(c, &o.Detach)
	o.AddFlags(c, "change the configs although that deletes records")
	c.Flags().Int16VarP(&o.factor, "replication-factor", "r", 0, "the new replication factor; the balancer chooses the nodes")
	c.Flags().Var(configflag.Assignments{Values: &o.set}, "set", "set a topic config, `KEY=VALUE`"+configflag.UnitsHelp)
	c.Flags().StringArrayVar(&o.unset, "unset", nil, "reset a topic config to its default, `KEY`; repeat for more")
	c.Flags().IntVarP(&o.partitions, "partitions", "p", 0, "the new total number of partitions")
	return c
}

func (o *topicAlteration) checkFlags(c *cobra.Command) error {
	switch {
	case c.Flags().Changed("replication-factor") && o.factor < 1:
		return cli.Misusef("invalid --replication-factor: got %d, want 1 or more", o.factor)
	case c.Flags().Changed("partitions") && o.partitions < 1:
		return cli.Misusef("invalid --partitions: got %d, want 1 or more", o.partitions)
	case len(o.set) == 0 && len(o.unset) == 0 && o.partitions == 0 && o.factor == 0:
		return cli.Misusef("nothing to change: give --set, --unset or --partitions, or --replication-factor")
	}
	return configflag.Prepare(c.ErrOrStderr(), msg.TopicResource, o.set)
}

func (o *topicAlteration) run(c *cobra.Command, name string) error {
	if err := o.checkFlags(c); err != nil {
		return err
	}
	cl, err := o.Connect(c.Context())
	admin, err := o.AsAdmin(cl, err)
	if err != nil {
		return err
	}
	defer admin.Close()
	m, err := o.AsCluster(cl).Metadata(c.Context(), name)
	if err != nil {
		return err
	}
	topic, err := m.Topic(name)
	if err != nil {
		return err
	}
	if err := o.checkSizes(c.Context(), cl, admin, topic); err != nil {
		return err
	}
	done := alteredTopic{Topic: name, Set: configflag.Pairs(o.set), Unset: o.unset, Partitions: o.partitions, Factor: o.factor,
		DryRun: o.DryRun}
	if len(o.set)+len(o.unset) > 0 {
		if err := o.alterConfigs(c, cl, m, &done); err != nil {
			return fmt.Errorf("altering topic %s: %w", name, err)
		}
	}
	if err := o.resize(c, cl, admin, topic, &done); err != nil {
		return partlyAltered(err, done.Changes)
	}
	switch {
	case o.AsJSON:
		return cli.PrintJSON(c.OutOrStdout(), done)
	case o.DryRun:
		for _, change := range done.Changes {
			fmt.Fprintln(c.OutOrStdout(), "would change", change)
		}
		return configflag.PrintDryRun(c.OutOrStdout(), done.Loss)
	}
	_, err = fmt.Fprintln(c.OutOrStdout(), "altered", name)
	return err
}

func (o *topicAlteration) alterConfigs(c *cobra.Command, cl *kgo.Client, m *kafkaclient.Metadata, done *alteredTopic) (err error) {
	ctx, cluster, name := c.Context(), o.AsCluster(cl), done.Topic
	before := cluster.TopicConfigs(ctx, m.Responder, []string{name})[name]
	if before.Err != nil {
		return before.Err
	}
	own := before.Overrides(kmsg.ConfigSourceDynamicTopicConfig)
	for _, key := range o.unset { // the cluster accepts the removal of any name
		if _, known := configs.Lookup(msg.TopicResource, key); !known && !configflag.IsDescribed(before, key) {
			return cli.Misusef("%q is not a topic config; %s", key, topicConfigAdvice(key))
		}
	}
	set := vouchForKeys(ctx, kadm.NewClient(cl), m.Topics[name], own, o.set)
	done.Loss, err = o.ChangeConfigs(ctx, c.ErrOrStderr(), cluster, m.Responder, deletion.Change{Topic: name, Set: set, Unset: o.unset})
	if err != nil {
		return err
	}
	old, next := kafkaclient.Pointers(own), kafkaclient.Pointers(o.set)
	for _, key := range slices.Concat(cli.SortedKeys(o.set), o.unset) {
		if old[key] == nil && next[key] == nil {
			fmt.Fprintf(c.ErrOrStderr(), "%s was not set for topic %s\n", key, name)
			continue
		}
		done.Changes = append(done.Changes, topicChange{key, old[key], next[key]})
	}
	if !o.DryRun {
		propagation.AwaitConfigs(ctx, cl, kmsg.ConfigResourceTypeTopic, name)
	}
	return nil
}

func topicConfigAdvice(unknown string) string {
	if near := configflag.SimilarTopicConfigs(unknown); len(near) > 0 {
		return "did you mean " + strings.Join(near, " or ") + "?"
	}
	return "give one name with each --unset, as `troupe topic describe TOPIC --configs` lists them"
}

// partlyAltered adds to an error what the command has changed before it, since each kind of change is a request of its own.
func partlyAltered(err error, changes []topicChange) error {
	for _, change := range changes {
		err = fmt.Errorf("%w\nchanged nevertheless: %s", err, change)
	}
	return err
}
