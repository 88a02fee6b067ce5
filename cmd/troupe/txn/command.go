package txn

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

func Command(s cli.Shell) *cobra.Command {
	c := &cobra.Command{
		Use:   "txn",
		Short: "List, describe, explain and abort transactions",
		Args:  cli.HoldsCommands,
		RunE:  func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(listCommand(s), describeCommand(s), whyCommand(s), abortCommand(s))
	return c
}

// unfinishedStates are the states of a transaction that can hold back readers.
var unfinishedStates = []string{"Ongoing", "PrepareCommit", "PrepareAbort"}

// completeTransactions provides the shell's completion with the cluster's transactional ids.
func completeTransactions(r *cli.Remote) cobra.CompletionFunc {
	return func(c *cobra.Command, _ []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
		admin, err := r.Admin(c.Context())
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		defer admin.Close()
		all, err := admin.ListTransactions(c.Context(), nil, nil)
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return all.TransactionalIDs(), cobra.ShellCompDirectiveNoFileComp
	}
}

// listedTransaction is a line of txn list.
type listedTransaction struct {
	ID          string `json:"transactional_id"`
	State       string `json:"state"`
	ProducerID  int64  `json:"producer_id"`
	Coordinator int32  `json:"coordinator"`
	// Started is when an unfinished transaction began.
	Started *time.Time `json:"started,omitempty"`
}

func listCommand(s cli.Shell) *cobra.Command {
	var r cli.Remote
	req := kmsg.NewPtrListTransactionsRequest()
	var longer time.Duration
	c := &cobra.Command{
		Use:   "list",
		Short: "List transactional ids",
		Args:  cli.Arguments(cobra.NoArgs),
	}
	c.RunE = func(c *cobra.Command, _ []string) error {
		if longer > 0 {
			req.DurationFilterMillis = longer.Milliseconds()
			if len(req.StateFilters) == 0 {
				req.StateFilters = unfinishedStates
			}
		}
		client, err := r.Connect(c.Context())
		if err != nil {
			return err
		}
		defer client.Close()
		all, missing := cli.Retried(c.Context(), r.Timeout, func() ([]listedTransaction, error) {
			return listTransactions(c.Context(), client, req)
		})
		if missing != nil && !cli.OfParts(missing) {
			return missing
		}
		addStarts(c.Context(), kadm.NewClient(client), all)
		rows := [][]string{{"TRANSACTIONAL-ID", "STATE", "PRODUCER", "COORDINATOR", "OPEN-SINCE"}}
		for _, t := range all {
			started := "-"
			if t.Started != nil {
				started = cli.LocalTime(*t.Started)
			}
			rows = append(rows, []string{t.ID, t.State, fmt.Sprint(t.ProducerID), fmt.Sprint(t.Coordinator), started})
		}
		if r.AsJSON {
			err = cli.PrintJSON(c.OutOrStdout(), all)
		} else {
			cli.NoteIfNone(c, len(all) == 0 && missing == nil, "transactional ids")
			err = cli.Table(c.OutOrStdout(), rows)
		}
		return errors.Join(err, missing)
	}
	s.RemoteFlags(c, &r)
	c.Flags().StringSliceVar(&req.StateFilters, "state", nil, "only transactions in this `STATE`: Ongoing, PrepareCommit, Empty, …")
	c.Flags().Int64SliceVar(&req.ProducerIDFilters, "producer-id", nil, "only transactions of the producer with this `ID`")
	c.Flags().DurationVar(&longer, "longer-than", 0,
		"only transactions that began more than `DURATION` ago; unless --state is given, only those that have not ended")
	return c
}

// listTransactions sends the request to all nodes. If some coordinators don't respond, it returns the list of the others and a
// *kadm.ShardErrors.
func listTransactions(ctx context.Context, client *kgo.Client, req *kmsg.ListTransactionsRequest) ([]listedTransaction, error) {
	all := []listedTransaction{}
	responses, err := kafkaclient.RequestTransactions(ctx, client, req)
	for node, resp := range responses {
		if unknown := resp.UnknownStateFilters; len(unknown) > 0 {
			return nil, cli.Misusef("there is no state %s; the states are Empty, Ongoing, PrepareCommit, PrepareAbort, CompleteCommit and "+
				"CompleteAbort", strings.Join(unknown, ", "))
		}
		for _, t := range resp.TransactionStates {
			all = append(all, listedTransaction{ID: t.TransactionalID, State: t.TransactionState, ProducerID: t.ProducerID,
				Coordinator: node})
		}
	}
	slices.SortFunc(all, func(a, b listedTransaction) int { return strings.Compare(a.ID, b.ID) })
	if err != nil {
		return all, fmt.Errorf("the list of transactions is incomplete, as some nodes did not respond: %w", err)
	}
	return all, nil
}

// addStarts adds when the unfinished transactions began, as far as their coordinators respond.
func addStarts(ctx context.Context, admin *kadm.Client, all []listedTransaction) {
	var ids []string
	for _, t := range all {
		if slices.Contains(unfinishedStates, t.State) {
			ids = append(ids, t.ID)
		}
	}
	if len(ids) == 0 {
		return
	}
	described, _ := admin.DescribeTransactions(ctx, ids...)
	for i := range all {
		d, known := described[all[i].ID]
		if known && d.Err == nil && slices.Contains(unfinishedStates, d.State) && d.StartTimestamp >= 0 {
			started := time.UnixMilli(d.StartTimestamp)
			all[i].Started = &started
		}
	}
}
