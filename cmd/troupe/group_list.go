package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/gateway/ops/anygroup"
	"github.com/troupe/troupe/gateway/ops/overview"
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

func (s shell) groupList() *cobra.Command {
	var r remote
	var states, types []string
	lags := details{name: "lags"}
	c := &cobra.Command{
		Use:   "list",
		Short: "List groups with their lag",
		Long: "LAG is the sum over the partitions that `troupe group describe` shows. It is - if the group has none, if you lack the\n" +
			"Describe permission on the group, or if a node does not respond within --detail-timeout. Topics on which you lack the\n" +
			"Describe permission do not count.",
		Args: arguments(cobra.NoArgs),
	}
	c.RunE = func(c *cobra.Command, _ []string) error {
		if !c.Flags().Changed("type") { // the flag's default is that of a release without share and streams groups
			types = append(types, overview.ShareType, anygroup.Streams)
		}
		cl, err := r.connect(c.Context())
		if err != nil {
			return err
		}
		defer cl.Close()
		ctx, cancel := context.WithTimeout(c.Context(), r.timeout)
		defer cancel()
		all, missing := retried(ctx, r.timeout, func() ([]listedGroup, error) { return listGroups(ctx, kadm.NewClient(cl), types, states) })
		if missing != nil && !ofParts(missing) {
			return fmt.Errorf("listing groups: %w", missing)
		}
		if missing != nil {
			missing = fmt.Errorf("the list is incomplete, as some nodes did not respond: %w", missing)
		}
		lags.request(c, cl, func(ctx context.Context, admin *kadm.Client) error {
			_, err := retried(ctx, lags.timeout, func() ([]listedGroup, error) { return all, addLags(ctx, cl, admin, all) })
			return err
		})
		if r.asJSON {
			return errors.Join(printJSON(c.OutOrStdout(), all), missing)
		}
		noteIfNone(c, len(all) == 0 && missing == nil, "groups")
		rows := [][]string{{"GROUP", "STATE", "TYPE", "COORDINATOR", "LAG"}}
		for _, g := range all {
			rows = append(rows, []string{g.Group, g.State, g.Type, fmt.Sprint(g.Coordinator), known(g.Lag)})
		}
		return errors.Join(table(c.OutOrStdout(), rows), missing)
	}
	s.remoteFlags(c, &r)
	lags.addFlag(c)
	c.Flags().StringSliceVar(&states, "state", nil, "only groups in this `STATE`: Stable, Empty, PreparingRebalance, …")
	c.Flags().StringSliceVar(&types, "type", []string{"classic", "consumer"},
		"only groups of this `TYPE`: classic, consumer, share or streams; without this flag, all are listed")
	return c
}

// listGroups returns groups sorted by name, without their lag. If there is an error, they are those of the nodes that responded.
func listGroups(ctx context.Context, admin *kadm.Client, types, states []string) ([]listedGroup, error) {
	listed, errs := make([]kadm.ListedGroups, len(types)), make([]error, len(types))
	var requests sync.WaitGroup
	for i := range types { // kadm does not return a group's type
		requests.Go(func() { listed[i], errs[i] = admin.ListGroupsByType(ctx, types[i:i+1], states...) })
	}
	requests.Wait()
	all := []listedGroup{}
	for i, kind := range types {
		ownProtocol := strings.EqualFold(kind, overview.ShareType) || strings.EqualFold(kind, anygroup.Streams)
		for _, g := range listed[i] {
			if !ownProtocol || strings.EqualFold(g.ProtocolType, kind) { // old brokers ignore the filter
				all = append(all, listedGroup{g.Group, g.State, kind, g.ProtocolType, g.Coordinator, -1})
			}
		}
	}
	slices.SortFunc(all, func(a, b listedGroup) int { return strings.Compare(a.Group, b.Group) })
	return all, cmp.Or(errs...)
}
