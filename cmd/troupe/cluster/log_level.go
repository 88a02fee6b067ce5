package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/overview"
)

type nodeLogLevel struct {
	Node  int32  `json:"node"`
	Level string `json:"level"`
}

func logLevelCommand(s cli.Shell) *cobra.Command {
	var r cli.Remote
	var only []string
	c := &cobra.Command{
		Use:   "log-level [LEVEL]",
		Short: "Show or change the log level of running nodes",
		Long:  "LEVEL is trace, debug, info, warn or error. It lasts until the node restarts, and needs no controller.",
		Args:  cli.Arguments(cobra.MaximumNArgs(1)),
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		level := strings.ToLower(strings.Join(args, ""))
		if _, err := cli.ParseLogLevel(level); len(args) > 0 && err != nil {
			return cli.Misuse(err)
		}
		cl, err := r.Connect(c.Context())
		if err != nil {
			return err
		}
		defer cl.Close()
		nodes, err := chooseNodes(c.Context(), &r, cl, only)
		if err != nil {
			return err
		}
		levels, rows := []nodeLogLevel{}, [][]string{{"NODE", "LEVEL"}}
		inForce, errs := make([]string, len(nodes)), make([]error, len(nodes))
		var requests sync.WaitGroup
		for i, n := range nodes {
			requests.Go(func() { inForce[i], errs[i] = applyLogLevel(c.Context(), &r, cl, n, level) })
		}
		requests.Wait()
		var failed error
		for i, n := range nodes {
			if errs[i] != nil {
				failed = errors.Join(failed, fmt.Errorf("the log level of node %d: %w", n.ID, errs[i]))
			} else {
				levels, rows = append(levels, nodeLogLevel{n.ID, inForce[i]}), append(rows, []string{fmt.Sprint(n.ID), inForce[i]})
			}
		}
		if r.AsJSON {
			return errors.Join(cli.PrintJSON(c.OutOrStdout(), levels), failed)
		}
		return errors.Join(cli.Table(c.OutOrStdout(), rows), failed)
	}
	s.RemoteFlags(c, &r)
	c.Flags().StringSliceVar(&only, "node", nil, "only these nodes, `ID,…`")
	return c
}

// chooseNodes returns the nodes with these ids, or all if there are none.
func chooseNodes(ctx context.Context, r *cli.Remote, cl *kgo.Client, ids []string) ([]overview.Node, error) {
	v, err := overview.Collect(ctx, cl, r.Timeout)
	if err != nil {
		return nil, err
	}
	for _, id := range ids {
		if !slices.ContainsFunc(v.Nodes, func(n overview.Node) bool { return fmt.Sprint(n.ID) == id }) {
			return nil, fmt.Errorf("there is no node %q; `troupe cluster status` lists them", id)
		}
	}
	return slices.DeleteFunc(v.Nodes, func(n overview.Node) bool { return len(ids) > 0 && !slices.Contains(ids, fmt.Sprint(n.ID)) }), nil
}

// applyLogLevel sets a level unless it is "", and returns the one in force.
func applyLogLevel(ctx context.Context, r *cli.Remote, cl *kgo.Client, n overview.Node, level string) (string, error) {
	if n.State != overview.Alive {
		return "", fmt.Errorf("%s; start it with --log-level", n.State)
	}
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	if level == "" {
		return kafkaclient.LogLevel(ctx, cl, n.ID)
	}
	return level, kafkaclient.SetLogLevel(ctx, cl, n.ID, level)
}
