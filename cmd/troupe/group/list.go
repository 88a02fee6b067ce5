package group

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/ops/anygroup"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// listedGroup is a line of group list.
type listedGroup struct {
	Group       string `json:"group"`
	State       string `json:"state"`
	Type        string `json:"type"`
	Protocol    string `json:"protocol_type"`
	Coordinator int32  `json:"coordinator"`
	Lag         int64  `json:"lag"` // -1 if it is not known
}

func listCommand(s cli.Shell) *cobra.Command {
	var r cli.Remote
	var states, types []string
	lags := cli.Details{Name: "lags"}
	c := &cobra.Command{
		Use:   "list",
		Short: "List groups with their lag",
		Long: "LAG is the sum over the partitions that `troupe group describe` shows. It is - if the group has none, if you lack the\n" +
			"Describe permission on the group, or if a node does not respond within --detail-timeout. Topics on which you lack the\n" +
			"Describe permission do not count. If a coordinator is down, the other groups are listed, and the command exits with 1.",
		Args: cli.Arguments(cobra.NoArgs),
	}
	c.RunE = func(c *cobra.Command, _ []string) error {
		if err := cmp.Or(checkChoices("state", states, groupStates), checkChoices("type", types, groupTypes)); err != nil {
			return err
		}
		cl, err := r.Connect(c.Context())
		if err != nil {
			return err
		}
		defer cl.Close()
		all, missing := listGroups(c.Context(), &r, cl)
		all = slices.DeleteFunc(all, func(g listedGroup) bool { return !isChosen(states, g.State) || !isChosen(types, g.Type) })
		lags.Request(c, cl, func(ctx context.Context, admin *kadm.Client) error {
			_, err := cli.Retried(ctx, lags.Timeout, func() ([]listedGroup, error) { return all, addLags(ctx, cl, admin, all) })
			return err
		})
		if r.AsJSON {
			return errors.Join(cli.PrintJSON(c.OutOrStdout(), all), missing)
		}
		cli.NoteIfNone(c, len(all) == 0 && missing == nil, "groups")
		rows := [][]string{{"GROUP", "STATE", "TYPE", "COORDINATOR", "LAG"}}
		for _, g := range all {
			rows = append(rows, []string{g.Group, g.State, g.Type, fmt.Sprint(g.Coordinator), cli.Known(g.Lag)})
		}
		return errors.Join(cli.Table(c.OutOrStdout(), rows), missing)
	}
	s.RemoteFlags(c, &r)
	lags.AddFlag(c)
	c.Flags().StringSliceVar(&states, "state", nil, "only groups in this `STATE`: Stable, Empty, PreparingRebalance, …")
	c.Flags().StringSliceVar(&types, "type", nil,
		"only groups of this `TYPE`: classic, consumer, share or streams; without this flag, all are listed")
	return c
}

var (
	groupTypes  = []string{anygroup.Classic, anygroup.Consumer, anygroup.Share, anygroup.Streams}
	groupStates = []string{"Stable", "Empty", "PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling", "NotReady", "Dead"}
)

// checkChoices returns an error for a value of a flag that is not among the valid ones.
func checkChoices(flag string, values, valid []string) error {
	for _, v := range values {
		if !isChosen(valid, strings.TrimSpace(v)) {
			return cli.Misusef("invalid --%s: got %q, want one of %s", flag, v, strings.Join(valid, ", "))
		}
	}
	return nil
}

// isChosen reports whether a filter is empty or has a value, in any case.
func isChosen(filter []string, value string) bool {
	return len(filter) == 0 || slices.ContainsFunc(filter, func(f string) bool { return strings.EqualFold(strings.TrimSpace(f), value) })
}

// listGroups returns groups sorted by name, without their lag. If there is an error, they are those of the nodes that responded.
func listGroups(ctx context.Context, r *cli.Remote, cl *kgo.Client) ([]listedGroup, error) {
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	listed, err := cli.Retried(ctx, r.Timeout, func() (map[string]kafkaclient.ListedGroup, error) {
		return kafkaclient.ListGroups(ctx, cl)
	})
	all := []listedGroup{}
	for _, name := range cli.SortedKeys(listed) {
		g := listed[name]
		all = append(all, listedGroup{name, g.State, cmp.Or(g.Type, anygroup.Classic), g.ProtocolType, g.Coordinator, -1})
	}
	if err != nil {
		err = fmt.Errorf("the list is incomplete, as some nodes did not respond: %w", err)
	}
	return all, err
}
