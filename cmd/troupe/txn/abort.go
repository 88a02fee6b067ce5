package txn

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/ops/explain"
)

// abortion holds the flags of txn abort.
type abortion struct {
	cli.Operator
	yes       bool
	partition string
	producer  int64
}

func abortCommand(s cli.Shell) *cobra.Command {
	var o abortion
	c := &cobra.Command{
		Use:   "abort {ID | --partition TOPIC:PARTITION --producer-id N}",
		Short: "Abort an open transaction, also one that no coordinator knows",
		Long: "Aborts the open transaction of a transactional id: read_committed consumers skip its records, and its offsets are\n" +
			"dropped. Its producer is fenced, so it can't continue.\n" +
			"With --partition and --producer-id, ends a transaction that is open in a partition and that no coordinator knows.\n" +
			"`troupe partition describe` shows such a transaction, and its producer.",
	}
	c.Args = func(c *cobra.Command, args []string) error {
		byPartition := c.Flags().Changed("partition") || c.Flags().Changed("producer-id")
		if byPartition && (len(args) > 0 || o.partition == "" || o.producer < 0) || !byPartition && len(args) != 1 {
			return cli.Misusef("name a transactional id, or give both --partition TOPIC:PARTITION and --producer-id N")
		}
		return nil
	}
	c.ValidArgsFunction = completeTransactions(&o.Remote)
	c.RunE = func(c *cobra.Command, args []string) error {
		if len(args) == 0 {
			return o.abortHanging(c)
		}
		return o.abort(c, args[0])
	}
	s.OperatorFlags(c, &o.Operator)
	cli.DetachFlag(c, &o.Detach)
	c.Flags().StringVar(&o.partition, "partition", "", "the `TOPIC:PARTITION` in which a transaction is open that no coordinator knows")
	c.Flags().Int64Var(&o.producer, "producer-id", -1, "the `ID` of that transaction's producer")
	c.Flags().BoolVar(&o.yes, "yes", false, "do not prompt for confirmation")
	return c
}

// abort aborts the transaction of a transactional id, and waits until all its partitions know that.
func (o *abortion) abort(c *cobra.Command, id string) error {
	t, err := o.API().ExplainTransaction(c.Context(), id)
	if err != nil {
		return err
	}
	if !o.yes && t.State != "PrepareAbort" {
		if err := o.confirmOpen(c, t); err != nil {
			return err
		}
	}
	var meant *time.Time // with --yes, whichever is open
	if !o.yes {
		meant = t.Started
	}
	if t, err = o.API().AbortTransaction(c.Context(), id, meant); err != nil {
		return err
	}
	if !o.Detach {
		err := cli.Progress(c.Context(), c.ErrOrStderr(), func(ctx context.Context) (cli.Step, error) {
			s := abortProgress(t)
			if !s.Finished {
				var err error
				if t, err = o.API().ExplainTransaction(ctx, id); err != nil {
					return cli.Step{}, err
				}
			}
			return s, nil
		})
		if err != nil {
			return err
		}
	}
	if o.AsJSON {
		return cli.PrintJSON(c.OutOrStdout(), t)
	}
	fmt.Fprintf(c.OutOrStdout(), "aborted the transaction of %s\n", cli.Printable(id, ""))
	return nil
}

// confirmOpen fails unless the operator confirms the abort of a transaction that is still open afterwards. The producer may have
// begun another one meanwhile, and a node of 0.9.0 aborts whichever is open.
func (o *abortion) confirmOpen(c *cobra.Command, shown explain.Transaction) error {
	if shown.State != "Ongoing" {
		return fmt.Errorf("transactional id %q has no open transaction: it is in state %s", shown.ID, shown.State)
	}
	what := fmt.Sprintf("The transaction of %s, open in %s since %s, will be aborted, and its producer\nwill be fenced",
		cli.Printable(shown.ID, ""), wording.Counted(len(shown.Partitions), "partition"), cli.LocalTime(*shown.Started))
	if err := o.confirm(c, what, "the transactional id", shown.ID); err != nil {
		return err
	}
	t, err := o.API().ExplainTransaction(c.Context(), shown.ID)
	if err != nil {
		return err
	}
	if t.State != "Ongoing" && t.State != "PrepareAbort" || !t.Started.Equal(*shown.Started) {
		return fmt.Errorf("that transaction of %s has ended meanwhile: nothing was changed", cli.Printable(shown.ID, ""))
	}
	return nil
}

// abortProgress reports how many partitions know that a transaction was aborted.
func abortProgress(t explain.Transaction) cli.Step {
	if t.State != "PrepareAbort" {
		return cli.Step{Finished: true, Says: "all partitions know that the transaction was aborted"}
	}
	s := cli.Step{All: int64(len(t.Partitions)), Done: int64(len(t.Partitions) - len(t.WaitsFor)), Says: "waiting for the coordinator"}
	if len(t.WaitsFor) > 0 {
		s.Says = "waiting for " + missingMarker(t.WaitsFor[0])
	}
	if others := len(t.WaitsFor) - 1; others > 0 {
		s.Says += fmt.Sprintf("; and for %s more", wording.Counted(others, "partition"))
	}
	return s
}

// confirm asks the operator for a confirmation, unless --yes is set. word says what to type, which is answer.
func (o *abortion) confirm(c *cobra.Command, what, word, answer string) error {
	if o.yes {
		return nil
	}
	return cli.ConfirmByTyping(c, what, word, answer)
}
