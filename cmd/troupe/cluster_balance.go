package main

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
	"github.com/troupe/troupe/gateway/ops/adminapi"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// balanceResult is the JSON of `cluster balance`. Balanced counts what was started.
type balanceResult struct {
	adminapi.Balanced
	Plan   *msg.Balance `json:"plan,omitempty"`
	Paused *bool        `json:"paused,omitempty"`
}

func (s shell) clusterBalance() *cobra.Command {
	var o operator
	var dryRun, pause, resume bool
	c := &cobra.Command{
		Use:   "balance",
		Short: "Balance the nodes now, show the plan, or pause the balancer",
		Long: "The cluster balances racks, free space, leaders, bytes and traffic by itself. This command does so at once, and also\n" +
			"evens out small differences in the numbers of replicas and leaders. Partitions that an operator has placed stay.",
		Args: arguments(cobra.NoArgs),
	}
	c.RunE = func(c *cobra.Command, _ []string) error {
		switch {
		case pause && resume, dryRun && (pause || resume):
			return misusef("give only one of --dry-run, --pause and --resume")
		case dryRun:
			return o.showPlan(c.Context(), c.OutOrStdout())
		case pause || resume:
			return o.pauseBalancer(c.Context(), c.OutOrStdout(), pause)
		}
		return o.balance(c.Context(), c.OutOrStdout())
	}
	s.operatorFlags(c, &o)
	detachFlag(c, &o.detach)
	c.Flags().BoolVar(&dryRun, "dry-run", false, "show each move with its reason, and what waits, without starting any")
	c.Flags().BoolVar(&pause, "pause", false, "start no more moves, except for decommissions and lost replicas (balancer.enable=false)")
	c.Flags().BoolVar(&resume, "resume", false, "end a pause")
	return c
}

func (o *operator) balance(ctx context.Context, out io.Writer) error {
	begun, err := o.api().Balance(ctx)
	if err != nil {
		return err
	}
	if !o.detach {
		err := o.wait(ctx, out, func(v, first *clusterView) step {
			s, status := movesOf(nil)(v, first), o.balanceStatus(ctx)
			if s.finished && status.Balancing && begun.Moves > 0 {
				return step{says: "planning the next moves"}
			}
			s.says += waitingFor(status, func(msg.Obstacle) bool { return true })
			return s
		})
		if err != nil {
			return err
		}
	}
	if o.asJSON {
		return printJSON(out, balanceResult{Balanced: begun})
	}
	fmt.Fprintf(out, "%s started, leader changes requested for %s\n", counted(int64(begun.Moves), "move"),
		counted(int64(begun.Leaders), "partition"))
	return nil
}

// balanceStatus is empty if it can't be read, as without the permission. Progress is then shown without reasons.
func (o *operator) balanceStatus(ctx context.Context) msg.Balance {
	status, _ := o.api().BalanceStatus(ctx)
	return status
}

// explained adds to unfinished progress what it waits for.
func (o *operator) explained(ctx context.Context, concerns func(msg.Obstacle) bool,
	how func(v, first *clusterView) step) func(v, first *clusterView) step {
	return func(v, first *clusterView) step {
		s := how(v, first)
		if !s.finished && s.err == nil {
			s.says += waitingFor(o.balanceStatus(ctx), concerns)
		}
		return s
	}
}

// waitingFor returns the end of a line of progress: the first obstacle of concern, with the partitions that share it.
func waitingFor(status msg.Balance, concerns func(msg.Obstacle) bool) string {
	var reason string
	var partitions []string
	for _, w := range status.Waits {
		if !concerns(w) || reason != "" && w.Reason != reason {
			continue
		}
		reason = w.Reason
		if w.Topic != "" {
			partitions = append(partitions, fmt.Sprintf("%s:%d", w.Topic, w.Partition))
		}
	}
	const few = 3 // the list is cut, so the others can't be counted
	if len(partitions) > few {
		partitions = append(partitions[:few], "…")
	}
	switch {
	case reason == "":
		return ""
	case partitions == nil:
		return "; waiting: " + reason
	}
	return fmt.Sprintf("; waiting for %s: %s", strings.Join(partitions, ", "), reason)
}

func (o *operator) showPlan(ctx context.Context, out io.Writer) error {
	plan, err := o.api().BalancePlan(ctx)
	if err != nil {
		return err
	}
	if o.asJSON {
		return printJSON(out, balanceResult{Plan: &plan})
	}
	return printBalancePlan(out, plan)
}

func printBalancePlan(out io.Writer, plan msg.Balance) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	if len(plan.Moves) > 0 {
		fmt.Fprintln(w, "PARTITION\tFROM\tTO\tCOPIES\tREASON")
	}
	for _, m := range plan.Moves {
		fmt.Fprintf(w, "%s:%d\t%s\t%s\t%s\t%s\n", m.Topic, m.Partition, joined(m.From), joined(m.To), sized(m.Bytes), m.Reason)
	}
	if more := plan.Copies + plan.Reorders - len(plan.Moves); more > 0 {
		fmt.Fprintf(w, "and %d more\n", more)
	}
	fmt.Fprintf(w, "%s would copy %s, and %s would only get another preferred leader\n", counted(int64(plan.Copies), "move"),
		sized(plan.Bytes), counted(int64(plan.Reorders), "partition"))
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
		fmt.Fprintf(w, "placed by an operator, and not balanced: %s of %s\n", counted(int64(plan.PlacedPartitions), "partition"),
			strings.Join(plan.Placed, ", "))
	}
	if plan.Paused {
		fmt.Fprintln(w, "the balancer is paused")
	}
	return w.Flush()
}

func (o *operator) pauseBalancer(ctx context.Context, out io.Writer, pause bool) error {
	client, err := o.connect(ctx)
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
	case o.asJSON:
		return printJSON(out, balanceResult{Paused: &pause})
	case pause:
		fmt.Fprintln(out, "the balancer is paused; running moves continue")
	default:
		fmt.Fprintln(out, "the balancer is running")
	}
	return nil
}
