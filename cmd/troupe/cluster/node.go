package cluster

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/clusterview"
	"github.com/troupe/troupe/gateway/ops/adminapi"
	"github.com/troupe/troupe/gateway/ops/overview"
)

// nodeChange is a command that changes the state of one node.
type nodeChange struct {
	verb, short, long string
	// step reports the progress; nil if there is nothing to wait for.
	step func(v *clusterview.View, node int32, first *clusterview.View) cli.Step
}

var nodeChanges = []nodeChange{
	{"drain", "Move leadership away from a node, and keep it away",
		"The node keeps its replicas. If `troupe cluster check` passes, it can then be stopped without an effect on clients, except for\n" +
			"topics with fewer than three replicas, or whose min.insync.replicas needs all. A warning on standard error names them.\n" +
			"`troupe cluster undrain` reverts this.", drained},
	{"undrain", "Let a node lead again, or cancel its decommission",
		"Reverts a drain, and cancels what is not yet done of a decommission.", nil},
	{"decommission", "Move every replica away from a node, then remove it from the cluster",
		"Afterwards the node is not a member of the cluster any more, and its data directory can't be used again.\n" +
			"This also works for a dead node: its replicas are copied from the other nodes.", decommissioned},
}

func changeCommand(s cli.Shell, change nodeChange) *cobra.Command {
	var o cli.Operator
	c := &cobra.Command{Use: change.verb + " NODE", Short: change.short, Long: change.short + ".\n" + change.long,
		Args: cli.Arguments(cobra.ExactArgs(1))}
	c.RunE = func(c *cobra.Command, args []string) error {
		id, err := nodeID(args[0])
		if err != nil {
			return err
		}
		return changeNode(c.Context(), &o, c.OutOrStdout(), c.ErrOrStderr(), change, id)
	}
	s.OperatorFlags(c, &o)
	if change.step != nil {
		cli.DetachFlag(c, &o.Detach)
	}
	return c
}

func changeNode(ctx context.Context, o *cli.Operator, out, warnings io.Writer, change nodeChange, id int32) error {
	node, err := o.API().ChangeNode(ctx, id, change.verb)
	if err != nil {
		return err
	}
	for _, text := range node.Warnings {
		fmt.Fprintln(warnings, "warning:", cli.Printable(text, ""))
	}
	if change.step != nil && !o.Detach {
		how := func(v, first *clusterview.View) cli.Step { return change.step(v, id, first) }
		if node.Leaving {
			how = clusterview.Explained(ctx, o, func(w msg.Obstacle) bool { return w.Node == id }, how)
		}
		if err := clusterview.Wait(ctx, o, out, how); err != nil {
			return err
		}
	}
	if o.AsJSON {
		return cli.PrintJSON(out, node)
	}
	if change.step == nil || o.Detach {
		fmt.Fprintf(out, "node %d: %s\n", id, serviceState(node))
	}
	return nil
}

func serviceState(n adminapi.Node) string {
	switch {
	case n.Leaving:
		return "leaving"
	case n.Draining:
		return "draining"
	}
	return "in service"
}

func drained(v *clusterview.View, node int32, first *clusterview.View) cli.Step {
	if v.Uncounted {
		return cli.Step{Err: fmt.Errorf("node %d is being drained, but may still lead partitions: %w", node, clusterview.ErrHiddenTopics)}
	}
	now, before := v.Node(node), first.Node(node)
	if now == nil || now.Leads == 0 {
		return cli.Step{Finished: true, Says: fmt.Sprintf("node %d leads no partitions any more", node)}
	}
	if alone := aloneOn(v, node); len(alone) == now.Leads {
		err := fmt.Errorf("node %d still leads partitions that have no other replica and would be unavailable while it is "+
			"stopped: %s; move them with `troupe cluster move`", node, cli.SomeOf(alone))
		if slices.ContainsFunc(alone, overview.IsHidden) {
			err = fmt.Errorf("%w; %w", err, clusterview.ErrHiddenTopics)
		}
		return cli.Step{Err: err}
	}
	says := fmt.Sprintf("node %d still leads %s", node, wording.Counted(now.Leads, "partition"))
	if stuck := withoutSuccessor(v, node); len(stuck) > 0 {
		says += fmt.Sprintf("; waiting for %s: no healthy node in service has another replica in sync", cli.SomeOf(stuck))
	}
	return cli.Step{Done: int64(before.Leads - now.Leads), All: int64(before.Leads), Says: says}
}

// withoutSuccessor returns the partitions that a node leads and that no other can take over now.
func withoutSuccessor(v *clusterview.View, node int32) (all []string) {
	mayLead := func(id int32) bool { return id != node && v.Node(id) != nil && v.Node(id).State == "alive" }
	for _, t := range v.AllTopics() {
		for _, p := range t.Partitions {
			if p.Leader == node && !slices.ContainsFunc(p.ISR, mayLead) {
				all = append(all, fmt.Sprintf("%s:%d", *t.Topic, p.Partition))
			}
		}
	}
	return all
}

// aloneOn returns the partitions that a node leads and that have no other replica.
func aloneOn(v *clusterview.View, node int32) []string {
	var all []string
	for _, t := range v.AllTopics() {
		for _, p := range t.Partitions {
			if p.Leader == node && len(p.Replicas) == 1 {
				all = append(all, fmt.Sprintf("%s:%d", *t.Topic, p.Partition))
			}
		}
	}
	return all
}

func decommissioned(v *clusterview.View, node int32, first *clusterview.View) cli.Step {
	now, before := v.Node(node), first.Node(node)
	if now == nil {
		return cli.Step{Finished: true, Says: fmt.Sprintf("node %d is not a member of the cluster any more", node)}
	}
	return cli.Step{Done: int64(before.Replicas - now.Replicas), All: int64(before.Replicas),
		Says: fmt.Sprintf("node %d still has %d replicas; %s in progress", node, now.Replicas, wording.Counted(len(v.Moves), "move"))}
}
