package link

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
)

func listCommand(s cli.Shell) *cobra.Command {
	var o cli.Operator
	c := &cobra.Command{Use: "list", Short: "List the links that copy into this cluster", Args: cli.Arguments(cobra.NoArgs)}
	c.RunE = func(c *cobra.Command, _ []string) error {
		links, err := o.API().Links(c.Context())
		if err != nil {
			return err
		}
		if o.AsJSON {
			return cli.PrintJSON(c.OutOrStdout(), links)
		}
		rows := [][]string{{"LINK", "SOURCE", "STATE", "TOPICS", "LAG", "BEHIND", "PROBLEMS"}}
		for n := range links {
			l := &links[n]
			records, behind := totalLag(l).DescribeLag()
			rows = append(rows, []string{l.Name, l.Settings.Bootstrap, string(l.State), fmt.Sprint(len(l.Topics)), records, behind,
				fmt.Sprint(len(l.Problems))})
		}
		return cli.Table(c.OutOrStdout(), rows)
	}
	s.OperatorFlags(c, &o)
	return c
}

func statusCommand(s cli.Shell) *cobra.Command {
	var o cli.Operator
	c := &cobra.Command{
		Use:   "status LINK",
		Short: "Show a link's topics, their lag, and what keeps them from being copied",
		Long: "LAG counts the offsets of the source that the copy lacks. BEHIND is the age of the last moment of which the copy has all\n" +
			"records. While the link is paused or the source is unreachable, LAG is unknown, and BEHIND grows.",
		Args: cli.Arguments(cobra.ExactArgs(1)),
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		status, err := o.API().Link(c.Context(), args[0])
		if err != nil {
			return err
		}
		if o.AsJSON {
			return cli.PrintJSON(c.OutOrStdout(), status)
		}
		return printLink(c.OutOrStdout(), c.ErrOrStderr(), &status)
	}
	s.OperatorFlags(c, &o)
	return c
}

// totalLag sums up the topics that follow.
func totalLag(l *linkapi.Status) *linkapi.TopicStatus {
	if !l.Has(linkapi.Following) {
		return &linkapi.TopicStatus{State: linkapi.FailedOver}
	}
	total := &linkapi.TopicStatus{State: linkapi.Following}
	total.LagRecords, total.LagSeconds = l.TotalLag()
	return total
}

func printLink(out, notes io.Writer, l *linkapi.Status) error {
	fmt.Fprintf(out, "link %s from %s (cluster %s): %s\n", l.Name, cli.Printable(l.Settings.Bootstrap, ""),
		cli.Printable(l.SourceCluster, ""), l.State)
	if err := printLinkedTopics(out, l.Topics); err != nil {
		return err
	}
	if l.Has(linkapi.Following) || l.Has(linkapi.Failed) {
		fmt.Fprintln(notes, linkapi.DescribeTopicsAge(l.TopicsAgeSeconds))
	}
	if len(l.Topics) == 0 && l.State == linkapi.Following && len(l.Problems) == 0 {
		fmt.Fprintln(out, "the link copies no topic: none of the source matches its selection, or all that match have moved here")
	}
	if application, holds := strings.CutPrefix(l.Name, linkapi.WayBackPrefix); holds {
		fmt.Fprintf(out, "this link only holds the topics of `troupe migrate back %s`: run that again if it was interrupted\n", application)
	} else if l.Has(linkapi.Closed) {
		fmt.Fprintln(out, "closed topics wait for a switchover or a failback in the other cluster, or for a resume here: run it again "+
			"if it was interrupted; if that cluster is lost, `troupe link failover` opens them here")
	}
	if len(l.Skipped) > 0 {
		fmt.Fprintf(out, "skipped, as the source has copied them from this cluster: %s\n", cli.Printable(cli.SomeOf(l.Skipped), ""))
	}
	for _, f := range l.Forks {
		fmt.Fprintln(out, describeFork(f.Topic, f.Fork, f.From))
	}
	for _, c := range l.Consumers {
		fmt.Fprintln(out, cli.Printable(describeConsumer(c), ""))
	}
	cli.PrintWarnings(out, l.Warnings)
	for _, problem := range l.Problems {
		fmt.Fprintln(out, "problem:", cli.Printable(problem, "\n"))
	}
	return nil
}

func describeConsumer(c linkapi.Consumer) string {
	format := "group %s reads the copy of %s here, and its commits don't reach the source; if it was to move, restart it there: %s"
	if c.InSource {
		format = "group %s still reads %s in the source, and gets none of this cluster's records; restart it here: %s"
	}
	return fmt.Sprintf(format, c.Group, cli.SomeOf(c.Topics), cli.SomeOf(c.Clients))
}

func describeFork(topic, fork string, from []int64) string {
	if from == nil {
		return fmt.Sprintf("%s has the records that %s had before the failback; the other cluster may lack any of them", fork, topic)
	}
	offsets := make([]string, len(from))
	for p, offset := range from {
		offsets[p] = fmt.Sprintf("%d:%d", p, offset)
	}
	return fmt.Sprintf("%s has the records of %s that did not reach the other cluster, from PARTITION:OFFSET %s", fork, topic,
		strings.Join(offsets, " "))
}

func printLinkedTopics(out io.Writer, topics []linkapi.TopicStatus) error {
	if len(topics) == 0 {
		return nil
	}
	rows := [][]string{{"TOPIC", "STATE", "PARTITIONS", "LAG", "BEHIND"}}
	var notes []string
	for n := range topics {
		t := &topics[n]
		records, behind := t.DescribeLag()
		rows = append(rows, []string{t.Topic, string(t.State), fmt.Sprint(t.Partitions), records, behind})
		if note := noteOnLinkedTopic(t); note != "" {
			notes = append(notes, t.Topic+": "+note)
		}
	}
	if err := cli.Table(out, rows); err != nil {
		return err
	}
	for _, note := range notes {
		fmt.Fprintln(out, cli.Printable(note, ""))
	}
	return nil
}

func noteOnLinkedTopic(t *linkapi.TopicStatus) string {
	switch {
	case t.Failure != "":
		return t.Failure
	case t.Source != nil && t.Application != "" && t.Source.Ahead > 0:
		return fmt.Sprintf("application %s has moved here, and THE SOURCE HAS %s more than at the move; stop its producers there",
			t.Application, wording.Counted(t.Source.Ahead, "offset"))
	case t.Application != "":
		return "it has moved here with application " + t.Application
	case t.Source != nil && t.Source.Written:
		return fmt.Sprintf("THE SOURCE TAKES WRITES, and has %s more than at the failover; if its producers are to stay there, "+
			"run `troupe link resume`; otherwise stop its producers, and run `troupe link failback`",
			wording.Counted(t.Source.Ahead, "offset"))
	case t.Source != nil:
		return fmt.Sprintf("the source is reachable, and has %s more than at the failover; `troupe link failback` makes a Troupe "+
			"cluster follow, and `troupe link resume` undoes the failover", wording.Counted(t.Source.Ahead, "offset"))
	case t.OpenTransaction:
		return "the copy waits for an open transaction in the source"
	}
	return ""
}
