package group

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/ops/explain"
)

func whyCommand(s cli.Shell) *cobra.Command {
	var o cli.Operator
	c := &cobra.Command{
		Use:   "why GROUP",
		Short: "Explain why a group lags, and why it rebalanced",
		Long: "Shows the events that the group's coordinator remembers: which members joined, left and timed out, what caused each\n" +
			"rebalance, and how long each phase took.\n" +
			"Then explains the lag of each partition: it is assigned to no member, or its member waits for an open transaction, does\n" +
			"not poll, does not commit, or is slower than the producers. It ends with one verdict for the group.\n" +
			"For a share group it tells whether records wait for workers, for a retry, for their key, or for their dead letter.\n" +
			"The request goes to the HTTP listener of any node (--operator). A new coordinator does not know the events before it\n" +
			"took over.",
		Args: cli.Arguments(cobra.ExactArgs(1)),
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		story, err := o.API().ExplainGroup(c.Context(), args[0])
		if err != nil {
			return err
		}
		if o.AsJSON {
			return cli.PrintJSON(c.OutOrStdout(), story)
		}
		explainGroup(c.OutOrStdout(), args[0], &story)
		return nil
	}
	s.OperatorFlags(c, &o)
	return c
}

func explainGroup(w io.Writer, group string, story *explain.GroupStory) {
	for _, e := range story.Events {
		fmt.Fprintf(w, "%s  %s\n", cli.LocalTime(e.At), cli.Printable(explain.Event(e), ""))
	}
	if len(story.Events) == 0 {
		fmt.Fprintf(w, "there are no events of group %s since its coordinator took over\n", cli.Printable(group, ""))
	}
	var steps []string
	for _, p := range story.Partitions {
		switch {
		case p.Lag < 0:
			fmt.Fprintf(w, "the lag of %s:%d is not known: %s\n", p.Topic, p.Partition,
				cli.Printable(cmp.Or(p.Why, "it has no leader"), ""))
		case p.Why != "":
			fmt.Fprintf(w, "%s:%d lags by %d: %s\n", p.Topic, p.Partition, p.Lag, cli.Printable(p.Why, ""))
		}
		if p.Lost > 0 {
			fmt.Fprintf(w, "%s:%d has lost %s that the group had not committed\n", p.Topic, p.Partition, wording.Counted(p.Lost, "record"))
		}
		if step := stepForBlocker(&p); step != "" && !slices.Contains(steps, step) {
			steps = append(steps, step)
		}
	}
	v := story.Verdict
	fmt.Fprintf(w, "verdict: group %s %s\n", cli.Printable(group, ""), cli.Printable(v.Why, ""))
	if v.Uncommitted > 0 {
		fmt.Fprintf(w, "of its lag of %d, %d is in %s without a committed offset, where auto.offset.reset decides what is read\n", v.Lag,
			v.UncommittedLag, wording.Counted(v.Uncommitted, "partition"))
	}
	if story.Queue != nil {
		noteGivenUp(w, story.Queue)
	}
	for _, step := range steps {
		fmt.Fprintln(w, cli.Printable(step, ""))
	}
}

// stepForBlocker names the command for the transaction that holds back a partition, or returns "".
func stepForBlocker(p *explain.GroupPartition) string {
	switch t := p.Transaction; {
	case t == nil:
	case t.Hanging:
		return fmt.Sprintf("`troupe txn abort --partition %s --producer-id %d` ends the hanging transaction",
			cmp.Or(t.HangsIn, fmt.Sprintf("%s:%d", p.Topic, p.Partition)), t.ProducerID)
	case t.ID != "":
		return fmt.Sprintf("`troupe txn why %s` shows what the transaction waits for", cli.ShellWord(t.ID))
	}
	return ""
}
