package cluster

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/clusterview"
	"github.com/troupe/troupe/gateway/ops/adminapi"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// balanceResult is the JSON of `cluster balance`. Balanced counts what was started.
type balanceResult struct {
	adminapi.Balanced
	Plan   *msg.Balance `json:"plan,omitempty"`
	Paused *bool        `json:"paused,omitempty"`
}

func balanceCommand(s cli.Shell) *cobra.Command {
	var o cli.Operator
	var dryRun, pause, resume bool
	c := &cobra.Command{
		Use:   "balance",
		Short: "Balance the nodes now, show the plan, or pause the balancer",
		Long: "The cluster balances racks, free space, leaders, bytes and traffic by itself. This command does so at once, and also\n" +
			"evens out small differences in the numbers of replicas and leaders. Partitions that an operator has placed stay.",
		Args: cli.Arguments(cobra.NoArgs),
	}
	c.RunE = func(c *cobra.Command, _ []string) error {
		switch {
		case pause && resume, dryRun && (pause || resume):
			return cli.Misusef("give only one of --dry-run, --pause and --resume")
		case dryRun:
			return showPlan(c.Context(), &o, c.OutOrStdout())
		case pause || resume:
			return pauseBalancer(c.Context(), &o, c.OutOrStdout(), pause)
		}
		return balance(c.Context(), &o, c.OutOrStdout())
	}
	s.OperatorFlags(c, &o)
	cli.DetachFlag(c, &o.Detach)
	c.Flags().BoolVar(&dryRun, "dry-run", false, "show each move with its reason, and what waits, without starting any")
	c.Flags().BoolVar(&pause, "pause", false, "start no more moves, except for decommissions and lost replicas (balancer.enable=false)")
	c.Flags().BoolVar(&resume, "resume", false, "end a pause")
	return c
}

func balance(ctx context.Context, o *cli.Operator, out io.Writer) error {
	begun, err := o.API().Balance(ctx)
	if err != nil {
		return err
	}
	if !o.Detach {
		err := clusterview.Wait(ctx, o, out, func(v, first *clusterview.View) cli.Step {
			s, status := movesOf(nil)(v, first), clusterview.BalanceStatus(ctx, o)
			if s.Finished && status.Balancing && begun.Moves > 0 {
				return cli.Step{Says: "planning the next moves"}
			}
			s.Says += clusterview.WaitingFor(status, func(msg.Obstacle) bool { return true })
			return s
		})
		if err != nil {
			return err
		}
	}
	if o.AsJSON {
		return cli.PrintJSON(out, balanceResult{Balanced: begun})
	}
	fmt.Fprintf(out, "%s started, leader changes requested for %s\n", wording.Counted(begun.Moves, "move"),
		wording.Counted(begun.Leaders, "partition"))
	return nil
}

func showPlan(ctx context.Context, o *cli.Operator, out io.Writer) error {
	plan, err := o.API().BalancePlan(ctx)
	if err != nil {
		return err
	}
	if o.AsJSON {
		return cli.PrintJSON(out, balanceResult{Plan: &plan})
	}
	return printBalancePlan(out, plan)
}

func printBalancePlan(out io.Writer, plan msg.Balance) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	if len(plan.Moves) > 0 {
		fmt.Fprintln(w, "PARTITION\tFROM\tTO\tCOPIES\tREASON")
	}
	for _, m := range plan.Moves {
		fmt.Fprintf(w, "%s:%d\t%s\t%s\t%s\t%s\n", m.Topic, m.Partition, cli.Joined(m.From), cli.Joined(m.To), cli.Sized(m.Bytes), m.Reason)
	}
	if more := plan.Copies + plan.Reorders - len(plan.Moves); more > 0 {
		fmt.Fprintf(w, "and %d more\n", more)
	}
	fmt.Fprintf(w, "%s would copy %s, and %s would only get another preferred leader\n", wording.Counted(plan.Copies, "move"),
		cli.Sized(plan.Bytes), wording.Counted(plan.Reorders, "partition"))
	for _, o := range plan.Waits {
		if o.Topic == "" {
			fmt.Fprintf(w, "waiting: %s\n", o.Reason)
		} else {
			fmt.Fprintf(w, "waiting for %s:%d: %s\n", o.Topic, o.Partition, o.Reason)
		}
	}
	if more := plan.Waiting - len(plan.Waits); more > 0 {
		fmt.Fprintf(w, "waiting for %d more\n", more)
	}
	if plan.PlacedPartitions > 0 {
		fmt.Fprintf(w, "placed by an operator, and not balanced: %s of %s\n", wording.Counted(plan.PlacedPartitions, "partition"),
			strings.Join(plan.Placed, ", "))
	}
	if plan.Paused {
		fmt.Fprintln(w, "the balancer is paused")
	}
	return w.Flush()
}

func pauseBalancer(ctx context.Context, o *cli.Operator, out io.Writer, pause bool) error {
	client, err := o.Connect(ctx)
	if err != nil {
		return err
	}
	defer client.Close()
	change := kadm.AlterConfig{Op: kadm.SetConfig, Name: configs.BalancerEnable, Value: new(strconv.FormatBool(!pause))}
	answers, err := kadm.NewClient(client).AlterBrokerConfigs(ctx, []kadm.AlterConfig{change})
	for _, a := range answers {
		if a.Err != nil {
			err = kafkaclient.SayWhy(a.Err, a.ErrMessage)
		}
	}
	switch {
	case err != nil:
		return fmt.Errorf("setting %s: %w", configs.BalancerEnable, err)
	case o.AsJSON:
		return cli.PrintJSON(out, balanceResult{Paused: &pause})
	case pause:
		fmt.Fprintln(out, "the balancer is paused; running moves continue")
	default:
		fmt.Fprintln(out, "the balancer is running")
	}
	return nil
}
