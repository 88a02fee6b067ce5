package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/ops/adminapi"
	"github.com/troupe/troupe/gateway/ops/overview"
)

// nodeChange is a command that changes the state of one node.
type nodeChange struct {
	verb, short, long string
	// step reports the progress; nil if there is nothing to wait for.
	step func(v *clusterView, node int32, first *clusterView) step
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

func (s shell) clusterChange(change nodeChange) *cobra.Command {
	var o operator
	c := &cobra.Command{Use: change.verb + " NODE", Short: change.short, Long: change.short + ".\n" + change.long,
		Args: arguments(cobra.ExactArgs(1))}
	c.RunE = func(c *cobra.Command, args []string) error {
		id, err := nodeID(args[0])
		if err != nil {
			return err
		}
		return o.change(c.Context(), c.OutOrStdout(), c.ErrOrStderr(), change, id)
	}
	s.operatorFlags(c, &o)
	if change.step != nil {
		detachFlag(c, &o.detach)
	}
	return c
}

func (o *operator) change(ctx context.Context, out, warnings io.Writer, change nodeChange, id int32) error {
	node, err := o.api().ChangeNode(ctx, id, change.verb)
	if err != nil {
		return err
	}
	for _, text := range node.Warnings {
		fmt.Fprintln(warnings, "warning:", printable(text, ""))
	}
	if change.step != nil && !o.detach {
		how := func(v, first *clusterView) step { return change.step(v, id, first) }
		if node.Leaving {
			how = o.explained(ctx, func(w msg.Obstacle) bool { return w.Node == id }, how)
		}
		if err := o.wait(ctx, out, how); err != nil {
			return err
		}
	}
	if o.asJSON {
		return printJSON(out, node)
	}
	if change.step == nil || o.detach {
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

// wait shows the progress that how reports until it is finished.
func (o *operator) wait(ctx context.Context, out io.Writer, how func(v, first *clusterView) step) error {
	client, err := o.connect(ctx)
	if err != nil {
		return fmt.Errorf("the request was accepted, but its progress can't be shown: %w", err)
	}
	defer client.Close()
	return o.waitWith(ctx, client, out, how)
}

func (o *operator) waitWith(ctx context.Context, client *kgo.Client, out io.Writer, how func(v, first *clusterView) step) error {
	if o.asJSON {
		out = nil
	}
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	var first *clusterView
	return progress(ctx, out, func(ctx context.Context) (step, error) {
		v, err := o.view(ctx, client)
		if err != nil {
			return step{}, err
		}
		if v.Unled {
			return step{says: unledSays}, nil
		}
		if first == nil {
			first = v
		}
		return how(v, first), nil
	})
}

func drained(v *clusterView, node int32, first *clusterView) step {
	if v.Uncounted {
		return step{err: fmt.Errorf("node %d is being drained, but may still lead partitions: %w", node, errHiddenTopics)}
	}
	now, before := v.Node(node), first.Node(node)
	if now == nil || now.Leads == 0 {
		return step{finished: true, says: fmt.Sprintf("node %d leads no partitions any more", node)}
	}
	if alone := v.aloneOn(node); len(alone) == now.Leads {
		err := fmt.Errorf("node %d still leads partitions that have no other replica and would be unavailable while it is "+
			"stopped: %s; move them with `troupe cluster move`", node, someOf(alone))
		if slices.ContainsFunc(alone, overview.IsHidden) {
			err = fmt.Errorf("%w; %w", err, errHiddenTopics)
		}
		return step{err: err}
	}
	says := fmt.Sprintf("node %d still leads %s", node, counted(int64(now.Leads), "partition"))
	if stuck := v.withoutSuccessor(node); len(stuck) > 0 {
		says += fmt.Sprintf("; waiting for %s: no healthy node in service has another replica in sync", someOf(stuck))
	}
	return step{done: int64(before.Leads - now.Leads), all: int64(before.Leads), says: says}
}

// withoutSuccessor returns the partitions that a node leads and that no other can take over now.
func (v *clusterView) withoutSuccessor(node int32) (all []string) {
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
func (v *clusterView) aloneOn(node int32) []string {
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

// someOf lists the first few names, and the number of the others.
func someOf(names []string) string {
	const few = 5
	if len(names) <= few {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:few], ", "), len(names)-few)
}

func decommissioned(v *clusterView, node int32, first *clusterView) step {
	now, before := v.Node(node), first.Node(node)
	if now == nil {
		return step{finished: true, says: fmt.Sprintf("node %d is not a member of the cluster any more", node)}
	}
	return step{done: int64(before.Replicas - now.Replicas), all: int64(before.Replicas),
		says: fmt.Sprintf("node %d still has %d replicas; %s in progress", node, now.Replicas, counted(int64(len(v.Moves)), "move"))}
}
