package cluster

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/clusterview"
	"github.com/troupe/troupe/gateway/ops/clusterhealth"
	"github.com/troupe/troupe/gateway/ops/overview"
)

func statusCommand(s cli.Shell) *cobra.Command {
	var o cli.Operator
	var watch time.Duration
	c := &cobra.Command{
		Use:   "status",
		Short: "Show the nodes, their leaders and replicas, and the moves in progress",
		Long: "Shows how many partitions each node leads and how many replicas it has, the number of partitions that lack a leader or\n" +
			"are under-replicated (a replica is not in the ISR), the moves in progress, and what would not survive the loss of a rack.\n" +
			"A node is alive, does not respond (no answer), or is fenced, which means that it has missed its heartbeats. It\n" +
			"is draining or leaving after `troupe cluster drain` or `decommission`. Each fault of a node, disk, replica, route\n" +
			"or certificate is listed with its remedy. Faults don't change the exit code.",
		Args: cli.Arguments(cobra.NoArgs),
	}
	c.RunE = func(c *cobra.Command, _ []string) error {
		client, err := o.Connect(c.Context())
		if err != nil {
			return err
		}
		defer client.Close()
		if watch == 0 {
			return showStatus(c.Context(), &o, client, c.OutOrStdout(), c.ErrOrStderr())
		}
		ctx, stop := signal.NotifyContext(c.Context(), os.Interrupt, syscall.SIGTERM)
		defer stop()
		for {
			err := showStatus(ctx, &o, client, c.OutOrStdout(), c.ErrOrStderr())
			if ctx.Err() != nil {
				return nil
			}
			if err != nil {
				return err
			}
			select {
			case <-time.After(watch):
				fmt.Fprintln(c.OutOrStdout())
			case <-ctx.Done():
				return nil
			}
		}
	}
	s.OperatorFlags(c, &o)
	c.Flags().DurationVar(&watch, "watch", 0, "repeat every `DURATION`, until interrupted")
	c.Flags().Lookup("watch").NoOptDefVal = "2s"
	return c
}

func showStatus(ctx context.Context, o *cli.Operator, client *kgo.Client, w, warnings io.Writer) error {
	v, err := clusterview.Fetch(ctx, o, client)
	if err != nil {
		return err
	}
	var judged []clusterhealth.Fault
	if v.HealthUnknown == "" {
		judged, err = o.API().Faults(ctx)
		if err != nil {
			fmt.Fprintf(warnings, "warning: faults may be missing: %s\n", cli.Printable(err.Error(), ""))
		}
	}
	v.SetFaults(judged)
	if o.AsJSON {
		return cli.PrintJSON(w, v)
	}
	if v.HealthUnknown != "" {
		fmt.Fprintf(warnings, "warning: can't tell whether nodes are sick, draining or leaving: %s\n", cli.Printable(v.HealthUnknown, ""))
	}
	if v.Uncounted {
		fmt.Fprintf(warnings, "warning: not all partitions are counted: %v\n", clusterview.ErrHiddenTopics)
	}
	return printStatus(v, w)
}

func printStatus(v *clusterview.View, w io.Writer) error {
	if v.Unled {
		fmt.Fprintf(w, "cluster %s; %s. If the voters are lost for good, see `troupe cluster recover --help`\n", v.ID,
			clusterview.UnledSays)
	} else {
		fmt.Fprintf(w, "cluster %s, controller %d, voters %s\n", v.ID, v.Controller, cli.Joined(v.Voters))
	}
	rows := [][]string{strings.Fields("NODE ADDRESS RACK STATE LEADS REPLICAS BYTES")}
	for _, n := range v.Nodes {
		rows = append(rows, []string{fmt.Sprint(n.ID), n.Address, cli.OrDash(n.Rack), n.State, fmt.Sprint(n.Leads), fmt.Sprint(n.Replicas),
			cli.BytesOrDash(n.Bytes)})
	}
	if err := cli.Table(w, rows); err != nil {
		return err
	}
	fmt.Fprintf(w, "%s, %d without a leader, %d with replicas out of sync\n", wording.Counted(v.Partitions, "partition"), v.Leaderless,
		v.UnderReplicated)
	for _, f := range v.Faults {
		if f.Cause != clusterhealth.NoController || !v.Unled { // the first line has that
			fmt.Fprintln(w, cli.Printable(f.String(), ""))
		}
	}
	for _, n := range v.Nodes {
		if len(n.OpenListeners) > 0 {
			fmt.Fprintf(w, "node %d is open to everyone, without a login, at: %s\n", n.ID, strings.Join(n.OpenListeners, ", "))
		}
	}
	for _, risk := range v.RackRisks {
		fmt.Fprintln(w, describeRisk(risk))
	}
	if len(v.Moves) == 0 {
		return nil
	}
	rows = [][]string{strings.Fields("MOVING FROM TO COPIED")}
	for _, m := range v.Moves {
		rows = append(rows, []string{fmt.Sprintf("%s:%d", m.Topic, m.Partition), cli.OrDash(cli.Joined(m.Removing)),
			cli.OrDash(cli.Joined(m.Adding)),
			cli.Portion(m.Copied, m.Size)})
	}
	return cli.Table(w, rows)
}

// maxTopicsAtRisk is how many topics a line names. --json has all.
const maxTopicsAtRisk = 5

func describeRisk(r overview.RackRisk) string {
	var lost []string
	if r.Metadata {
		lost = append(lost, "the metadata log")
	}
	if n := len(r.Topics); n > 0 {
		names := strings.Join(r.Topics[:min(n, maxTopicsAtRisk)], ", ")
		if n > maxTopicsAtRisk {
			names += ", …"
		}
		lost = append(lost, fmt.Sprintf("%s (%s)", wording.Counted(n, "topic"), names))
	}
	return fmt.Sprintf("without rack %q, no majority of replicas would be left for %s", r.Rack, strings.Join(lost, " and "))
}
