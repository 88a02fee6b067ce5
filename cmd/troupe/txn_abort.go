package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/gateway/ops/explain"
)

// abortion holds the flags of txn abort.
type abortion struct {
	operator
	yes       bool
	partition string
	producer  int64
}

func (s shell) txnAbort() *cobra.Command {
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
			return misusef("name a transactional id, or give both --partition TOPIC:PARTITION and --producer-id N")
		}
		return nil
	}
	c.ValidArgsFunction = completeTransactions(&o.remote)
	c.RunE = func(c *cobra.Command, args []string) error {
		if len(args) == 0 {
			return o.abortHanging(c)
		}
		return o.abort(c, args[0])
	}
	s.operatorFlags(c, &o.operator)
	detachFlag(c, &o.detach)
	c.Flags().StringVar(&o.partition, "partition", "", "the `TOPIC:PARTITION` in which a transaction is open that no coordinator knows")
	c.Flags().Int64Var(&o.producer, "producer-id", -1, "the `ID` of that transaction's producer")
	c.Flags().BoolVar(&o.yes, "yes", false, "do not prompt for confirmation")
	return c
}

// abort aborts the transaction of a transactional id, and waits until all its partitions know that.
func (o *abortion) abort(c *cobra.Command, id string) error {
	t, err := o.api().ExplainTransaction(c.Context(), id)
	if err != nil {
		return err
	}
	if !o.yes && t.State != "PrepareAbort" {
		if err := o.confirmOpen(c, t); err != nil {
			return err
		}
	}
	if t, err = o.api().AbortTransaction(c.Context(), id); err != nil {
		return err
	}
	if !o.detach {
		err := progress(c.Context(), c.ErrOrStderr(), func(ctx context.Context) (step, error) {
			s := abortProgress(t)
			if !s.finished {
				var err error
				if t, err = o.api().ExplainTransaction(ctx, id); err != nil {
					return step{}, err
				}
			}
			return s, nil
		})
		if err != nil {
			return err
		}
	}
	if o.asJSON {
		return printJSON(c.OutOrStdout(), t)
	}
	fmt.Fprintf(c.OutOrStdout(), "aborted the transaction of %s\n", printable(id, ""))
	return nil
}

// confirmOpen fails unless the operator confirms the abort of a transaction that is still open afterwards. The coordinator aborts
// whichever is open, and the producer may have begun another one meanwhile.
func (o *abortion) confirmOpen(c *cobra.Command, shown explain.Transaction) error {
	if shown.State != "Ongoing" {
		return fmt.Errorf("transactional id %q has no open transaction: it is in state %s", shown.ID, shown.State)
	}
	what := fmt.Sprintf("The transaction of %s, open in %s since %s, will be aborted, and its producer\nwill be fenced",
		printable(shown.ID, ""), counted(int64(len(shown.Partitions)), "partition"), localTime(*shown.Started))
	if err := o.confirm(c, what, "the transactional id", shown.ID); err != nil {
		return err
	}
	t, err := o.api().ExplainTransaction(c.Context(), shown.ID)
	if err != nil {
		return err
	}
	if t.State != "Ongoing" && t.State != "PrepareAbort" || !t.Started.Equal(*shown.Started) {
		return fmt.Errorf("that transaction of %s has ended meanwhile: nothing was changed", printable(shown.ID, ""))
	}
	return nil
}

// abortProgress reports how many partitions know that a transaction was aborted.
func abortProgress(t explain.Transaction) step {
	if t.State != "PrepareAbort" {
		return step{finished: true, says: "all partitions know that the transaction was aborted"}
	}
	s := step{all: int64(len(t.Partitions)), done: int64(len(t.Partitions) - len(t.WaitsFor)), says: "waiting for the coordinator"}
	if len(t.WaitsFor) > 0 {
		s.says = "waiting for " + missingMarker(t.WaitsFor[0])
	}
	if others := len(t.WaitsFor) - 1; others > 0 {
		s.says += fmt.Sprintf("; and for %s more", counted(int64(others), "partition"))
	}
	return s
}

// confirm asks the operator for a confirmation, unless --yes is set. word says what to type, which is answer.
func (o *abortion) confirm(c *cobra.Command, what, word, answer string) error {
	if o.yes {
		return nil
	}
	return confirmByTyping(c, what, word, answer)
}

// confirmByTyping says what is about to happen, and fails unless the operator types the answer.
func confirmByTyping(c *cobra.Command, what, word, answer string) error {
	fmt.Fprintf(c.ErrOrStderr(), "%s. This can't be undone.\nType %s to continue: ", what, word)
	if input.ReadAnswer(c.InOrStdin()) != answer {
		return fmt.Errorf("the confirmation was not %q: nothing was changed", answer)
	}
	return nil
}
