package group

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/ops/redrive"
)

// redriving is a run of group redrive.
type redriving struct {
	cli.Operator
	group    string
	next     redrive.Plan
	total    redrive.Result
	examined int64
}

func RedriveCommand(s cli.Shell) *cobra.Command {
	var r redriving
	c := &cobra.Command{
		Use:   "redrive GROUP",
		Short: "Send the dead letters of a group back to it",
		Long: "Has the records that a share group's dead letters point to delivered again, with all their attempts. Nothing is\n" +
			"written to their topic, so other groups see no duplicates. Letters of other groups are left alone, and so are those that\n" +
			"arrive after the command has begun.\n\n" +
			"The committed offsets of the group " + redrive.GroupPrefix + "GROUP remember what was sent, so the command can be\n" +
			"interrupted and repeated. It exits with 1 if records can't be sent because their topic no longer has them.\n" +
			"With --republish, the copies in the letters of such records are published to the topic, for all its readers. That needs\n" +
			"Write on the topic, and includes the records that earlier runs have reported as gone.\n\n" +
			"For the letters of the Go SDK's DeadLetter, name their topic with --dead-letter-topic. Their copies are published to the\n" +
			"topics that they came from. If another group reads such a topic, or if it is compacted or has conditional writes, the\n" +
			"command fails, and needs a --retry-topic. It exits with 1 if a letter lacks parts of its record, or a copy is rejected.\n" +
			"The letters of a stream application are never sent back, since its other steps have already counted their records.\n\n" +
			"It needs Read on the group and on its dead-letter topic. It also needs Read on a share group's topics, or with\n" +
			"--dead-letter-topic, Write on the topics that get the copies. It uses the HTTP listener of any node (--operator).",
		Example: "  troupe group redrive mailer\n" +
			"  troupe group redrive billing --dead-letter-topic orders.dlq\n" +
			"  troupe group redrive billing --dead-letter-topic orders.dlq --retry-topic orders.retry",
		Args: cli.Arguments(cobra.ExactArgs(1)),
	}
	c.ValidArgsFunction = cli.CompleteGroups(&r.Remote)
	c.RunE = func(c *cobra.Command, args []string) error {
		ctx, stop := signal.NotifyContext(c.Context(), os.Interrupt, syscall.SIGTERM)
		defer stop()
		r.group, r.total.GoneRecords = args[0], []redrive.Origin{}
		var says io.Writer
		if !r.AsJSON {
			says = c.ErrOrStderr()
		}
		err := cli.Progress(ctx, says, r.advance)
		if err != nil && ctx.Err() != nil {
			err = errors.New("interrupted; repeat the command to send the rest")
		}
		if err != nil && r.examined+r.total.Sent+r.total.Republished+r.total.Gone == 0 {
			return err
		}
		if r.AsJSON {
			err = errors.Join(err, cli.PrintJSON(c.OutOrStdout(), r.total))
		} else {
			r.print(c.OutOrStdout())
		}
		return errors.Join(err, r.unsent())
	}
	s.OperatorFlags(c, &r.Operator)
	c.Flags().BoolVar(&r.next.Republish, "republish", false, "publish the copy in a letter if its topic no longer has the record")
	c.Flags().StringVar(&r.next.DeadLetterTopic, "dead-letter-topic", "", "the `TOPIC` that the group's program passes to DeadLetter")
	c.Flags().StringVar(&r.next.RetryTopic, "retry-topic", "", "publish those letters to this `TOPIC`, instead of where they came from")
	return c
}

// streamsGetNoRedrive is why the letters of a stream application are skipped.
const streamsGetNoRedrive = "a stream application gets no redrive, since its other steps have already counted the record, and would " +
	"count it twice"

// unsent returns an error if the run has left records that the user wanted to send.
func (r *redriving) unsent() error {
	gone := wording.Counted(r.total.Gone, "record")
	switch {
	case r.total.Gone > 0 && r.next.DeadLetterTopic != "":
		return fmt.Errorf("%s could not be sent back; their letters stay in %s", gone, r.next.Topic)
	case r.total.Gone > 0:
		return fmt.Errorf("%s could not be sent back: the topic no longer has them, or the group has no offsets in their partition; their "+
			"letters stay in %s", gone, r.next.Topic)
	case r.total.OfStreams > 0 && r.total.Sent == 0 && r.next.DeadLetterTopic != "":
		return errors.New("nothing was sent back; to correct the results of a stream application, reset it, and let it reprocess its input")
	}
	return nil
}

// advance sends one request. An interrupt waits for its response, so that the counts are complete.
func (r *redriving) advance(ctx context.Context) (cli.Step, error) {
	p, err := r.API().Redrive(context.WithoutCancel(ctx), r.group, r.next)
	if err != nil {
		return cli.Step{}, err
	}
	r.total.Add(p.Result)
	r.next, r.examined = p.Next, r.examined+p.Examined
	all := r.examined + p.Remaining
	says := fmt.Sprintf("%d of %s of %s examined, %d sent back", r.examined, wording.Counted(all, "offset"), p.Next.Topic, r.total.Sent)
	if p.Waiting != "" {
		says += "; waiting: " + p.Waiting
	}
	return cli.Step{Done: r.examined, All: all, Says: cli.Printable(says, ""), Finished: p.Remaining == 0}, nil
}

func (r *redriving) print(out io.Writer) {
	if sent := wording.Counted(r.total.Sent, "record"); r.next.RetryTopic != "" {
		fmt.Fprintf(out, "sent %s of group %s to topic %s\n", sent, cli.Printable(r.group, ""), cli.Printable(r.next.RetryTopic, ""))
	} else {
		fmt.Fprintf(out, "sent %s back to group %s\n", sent, cli.Printable(r.group, ""))
	}
	if r.total.Republished > 0 {
		fmt.Fprintf(out, "published %s again\n", wording.Counted(r.total.Republished, "record"))
	}
	if others := r.total.Skipped - r.total.OfStreams; others > 0 {
		fmt.Fprintf(out, "skipped %s that this group did not write\n", wording.Counted(others, "record"))
	}
	if r.total.OfStreams > 0 {
		fmt.Fprintf(out, "skipped %s: %s\n", wording.Counted(r.total.OfStreams, "letter"), streamsGetNoRedrive)
	}
	r.printUnsent(out)
}

func (r *redriving) printUnsent(out io.Writer) {
	label, ofConsumer := "gone", r.next.DeadLetterTopic != ""
	if ofConsumer {
		label = "not sent"
	}
	for _, o := range r.total.GoneRecords {
		fmt.Fprintf(out, "%s: %s:%d at offset %d\n", label, cli.Printable(o.Topic, ""), o.Partition, o.Offset)
	}
	if more := r.total.Gone - int64(len(r.total.GoneRecords)); more > 0 {
		fmt.Fprintf(out, "%s: %d more\n", label, more)
	}
	if partial := r.total.Gone - r.total.Copies; partial > 0 && ofConsumer {
		fmt.Fprintf(out, "parts of the record are omitted in %s: read the original in its topic\n", wording.Counted(partial, "letter"))
	}
	if r.total.Rejection != "" {
		fmt.Fprintf(out, "not published: %s\n", cli.Printable(r.total.Rejection, ""))
	} else if r.total.Copies > 0 {
		fmt.Fprintf(out, "the letters have a copy of %s; --republish publishes those\n", wording.Counted(r.total.Copies, "gone record"))
	}
}
