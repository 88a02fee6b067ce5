package txn

import (
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/ops/explain"
)

func whyCommand(s cli.Shell) *cobra.Command {
	var o cli.Operator
	c := &cobra.Command{
		Use:   "why ID",
		Short: "Explain what happened to a transactional id, and what its transaction waits for",
		Long: "Shows the events that the coordinator of the transactional id remembers, and which partitions have not confirmed the\n" +
			"end of the transaction, with the reason.\n" +
			"The request goes to the HTTP listener of any node (--operator). A new coordinator does not know the events before it\n" +
			"took over.",
		Args: cli.Arguments(cobra.ExactArgs(1)),
	}
	c.ValidArgsFunction = completeTransactions(&o.Remote)
	c.RunE = func(c *cobra.Command, args []string) error {
		t, err := o.API().ExplainTransaction(c.Context(), args[0])
		if err != nil {
			return err
		}
		if o.AsJSON {
			return cli.PrintJSON(c.OutOrStdout(), t)
		}
		explainTransaction(c.OutOrStdout(), t)
		return nil
	}
	s.OperatorFlags(c, &o)
	return c
}

func explainTransaction(w io.Writer, t explain.Transaction) {
	for _, e := range t.Events {
		fmt.Fprintf(w, "%s  %s\n", cli.LocalTime(e.At), cli.Printable(e.What, ""))
	}
	if len(t.Events) == 0 {
		fmt.Fprintln(w, "nothing has happened since the coordinator took over")
	}
	switch {
	case t.State == "Ongoing":
		where := wording.Counted(len(t.Partitions), "partition")
		if len(t.Partitions) == 0 {
			where = "topics that you may not describe"
		}
		fmt.Fprintf(w, "%s is open in %s: it waits for its producer to commit or abort, and is aborted after %s\n", cli.Printable(t.ID, ""),
			where, time.Duration(t.TimeoutMillis)*time.Millisecond)
	case len(t.WaitsFor) == 0:
		fmt.Fprintf(w, "%s waits for nothing: its state is %s\n", cli.Printable(t.ID, ""), t.State)
	}
	for _, m := range t.WaitsFor {
		fmt.Fprintf(w, "it waits for %s (sent %s)\n", missingMarker(m), wording.Counted(m.Attempts, "time"))
	}
}

// missingMarker describes a partition that has not confirmed the end of a transaction.
func missingMarker(m explain.MissingMarker) string {
	says := fmt.Sprintf("%s:%d to confirm the outcome", m.Topic, m.Partition)
	if m.LastError != "" {
		says += ": " + m.LastError
	}
	return cli.Printable(says, "")
}
