package topic

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/configflag"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/propagation"
)

// createdTopic is the output of topic create for one topic.
type createdTopic struct {
	Topic             string `json:"topic"`
	ID                string `json:"id,omitempty"`
	Partitions        int32  `json:"partitions,omitempty"`
	ReplicationFactor int16  `json:"replication_factor,omitempty"`
	Existed           bool   `json:"existed,omitempty"`
	ValidatedOnly     bool   `json:"validated_only,omitempty"`
}

func createCommand(s cli.Shell) *cobra.Command {
	var (
		r            cli.Remote
		partitions   int32
		replicas     int16
		configs      map[string]string
		ifNotExists  bool
		validateOnly bool
	)
	c := &cobra.Command{
		Use:   "create TOPIC…",
		Short: "Create topics",
		Long: "Clients with different partitioners put one key into different partitions. Its order then no longer holds.\n" +
			"--set misplaced.keys=reject prevents that. With conditional.writes=key, it is the default, and so is retention.ms=-1.",
		Example: "  troupe topic create orders --partitions 3 --set retention.ms=7d",
		Args:    cli.Arguments(cobra.MinimumNArgs(1)),
	}
	c.RunE = func(c *cobra.Command, names []string) error {
		if err := configflag.Prepare(c.ErrOrStderr(), msg.TopicResource, configs); err != nil {
			return err
		}
		cl, err := r.Connect(c.Context())
		admin, err := r.AsAdmin(cl, err)
		if err != nil {
			return err
		}
		defer admin.Close()
		create := admin.CreateTopics
		if validateOnly {
			create = admin.ValidateCreateTopics
		}
		answers, err := create(c.Context(), partitions, replicas, kafkaclient.Pointers(configs), names...)
		if err != nil {
			return fmt.Errorf("creating topics: %w", err)
		}
		for _, a := range answers {
			if a.Err == nil { // all that succeed have the request's warning
				warnOfMemory(c.ErrOrStderr(), a.ErrMessage)
				break
			}
		}
		made, err := created(answers, ifNotExists, validateOnly)
		if len(made) > 0 && !validateOnly {
			propagation.AwaitTopics(c.Context(), cl, names...)
		}
		return errors.Join(printCreated(c, r.AsJSON, made), err)
	}
	s.RemoteFlags(c, &r)
	c.Flags().Int32VarP(&partitions, "partitions", "p", -1, "number of partitions (default: the cluster's num.partitions)")
	c.Flags().Int16VarP(&replicas, "replication-factor", "r", -1, "the replication factor (default: the cluster's)")
	c.Flags().Var(configflag.Assignments{Values: &configs}, "set", "a topic config, `KEY=VALUE`"+configflag.UnitsHelp)
	c.Flags().BoolVar(&ifNotExists, "if-not-exists", false, "succeed if a topic already exists")
	c.Flags().BoolVar(&validateOnly, "validate-only", false, "only check the request; create nothing")
	return c
}

// warnOfMemory prints the warning that came with new replicas, if there is one.
func warnOfMemory(to io.Writer, warning string) {
	if warning != "" {
		cli.PrintWarnings(to, []string{warning})
	}
}

// created separates the topics that exist now from the errors.
func created(answers kadm.CreateTopicResponses, ifNotExists, validateOnly bool) ([]createdTopic, error) {
	made := []createdTopic{}
	failed := map[string]error{}
	for _, name := range slices.Sorted(maps.Keys(answers)) { // answers.Sorted depends on the ids, which are random
		a := answers[name]
		switch {
		case a.Err == nil:
			t := createdTopic{Topic: a.Topic, Partitions: a.NumPartitions, ReplicationFactor: a.ReplicationFactor,
				ValidatedOnly: validateOnly}
			if a.ID != (kadm.TopicID{}) {
				t.ID = cli.TopicID(a.ID)
			}
			made = append(made, t)
		case ifNotExists && errors.Is(a.Err, kerr.TopicAlreadyExists):
			made = append(made, createdTopic{Topic: a.Topic, Existed: true})
		default:
			failed[a.Topic] = fmt.Errorf("topic %s: %w", a.Topic, kafkaclient.SayWhy(a.Err, a.ErrMessage))
		}
	}
	return made, cli.EachOf(failed)
}

func printCreated(c *cobra.Command, asJSON bool, made []createdTopic) error {
	if asJSON {
		return cli.PrintJSON(c.OutOrStdout(), made)
	}
	for _, t := range made {
		line := fmt.Sprintf("created %s: %s, replication factor %d, id %s", t.Topic, wording.Counted(t.Partitions, "partition"),
			t.ReplicationFactor, t.ID)
		switch {
		case t.Existed:
			line = t.Topic + " exists already"
		case t.ValidatedOnly:
			line = t.Topic + " can be created"
		}
		if _, err := fmt.Fprintln(c.OutOrStdout(), line); err != nil {
			return err
		}
	}
	return nil
}
