package partition

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/clusterview"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

func Command(s cli.Shell) *cobra.Command {
	c := &cobra.Command{
		Use:   "partition",
		Short: "Show leaders, the ISR and the lag of replicas; elect leaders, recover",
		Args:  cli.HoldsCommands,
		RunE:  func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(describeCommand(s), electCommand(s), recoverCommand(s))
	return c
}

// electedPartition is the result of an election in one partition.
type electedPartition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Outcome   string `json:"outcome"`
	Error     string `json:"error,omitempty"`
}

func electCommand(s cli.Shell) *cobra.Command {
	var r cli.Remote
	var all bool
	c := &cobra.Command{
		Use:   "elect TOPIC[:PARTITION]… | --all",
		Short: "Make the preferred replicas of partitions their leaders",
		Long: "Transfers the leadership of each partition to its preferred replica, the first of its list, or with leader.racks\n" +
			"the first in the best rack. The cluster also does this by itself, a little later.\n" +
			"Unclean elections are not supported, as they would lose acknowledged records.",
	}
	c.ValidArgsFunction = cli.CompleteTopics(&r)
	c.RunE = func(c *cobra.Command, args []string) error {
		if all == (len(args) > 0) {
			return cli.Misusef("name partitions as TOPIC[:PARTITION], or give --all")
		}
		client, err := r.Connect(c.Context())
		if err != nil {
			return err
		}
		defer client.Close()
		return elect(c.Context(), &r, client, c.OutOrStdout(), args)
	}
	s.RemoteFlags(c, &r)
	c.Flags().BoolVar(&all, "all", false, "all partitions in the cluster")
	return c
}

func elect(ctx context.Context, r *cli.Remote, client *kgo.Client, out io.Writer, args []string) error {
	admin := kadm.NewClient(client)
	var wanted kadm.TopicsSet
	if len(args) > 0 {
		partitions, err := clusterview.Choose(ctx, r.AsCluster(client), args)
		if err != nil {
			return err
		}
		for _, p := range partitions {
			wanted.Add(p.Topic, p.Partition)
		}
	}
	results, err := admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, wanted)
	if err != nil {
		return fmt.Errorf("electing leaders: %w", err)
	}
	outcomes, err := outcomesOf(results)
	if r.AsJSON {
		if failed := cli.PrintJSON(out, outcomes); failed != nil {
			return failed
		}
		return err
	}
	for _, o := range outcomes {
		if o.Error == "" {
			fmt.Fprintf(out, "%s:%d: %s\n", o.Topic, o.Partition, o.Outcome)
		}
	}
	if len(outcomes) == 0 {
		fmt.Fprintln(out, "every partition is led by its preferred replica")
	}
	return err
}

// outcomesOf returns the results in order, and the errors of the elections that failed.
func outcomesOf(results kadm.ElectLeadersResults) ([]electedPartition, error) {
	outcomes, errs := []electedPartition{}, map[string]error{}
	for _, topic := range cli.SortedKeys(results) {
		for _, number := range cli.SortedKeys(results[topic]) {
			r := results[topic][number]
			o := electedPartition{Topic: topic, Partition: number, Outcome: "elected"}
			switch {
			case r.Err == kerr.ElectionNotNeeded:
				o.Outcome = "led by its preferred replica already"
			case r.Err != nil:
				err := kafkaclient.SayWhy(r.Err, r.ErrMessage)
				o.Outcome, o.Error = "failed", err.Error()
				errs[fmt.Sprintf("%s:%d", topic, number)] = fmt.Errorf("%s:%d: %w", topic, number, err)
			}
			outcomes = append(outcomes, o)
		}
	}
	return outcomes, cli.EachOf(errs)
}
