package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/gateway/ops/redrive"
)

// redriving is a run of group redrive.
type redriving struct {
	operator
	group    string
	next     redrive.Plan
	total    redrive.Result
	examined int64
}

func (s shell) groupRedrive() *cobra.Command {
	var r redriving
	c := &cobra.Command{
		Use:   "redrive GROUP",
		Short: "Send the dead letters of a share group back to it",
		Long: "Has the records that the group's dead letters point to delivered again, with all their attempts. Nothing is written to\n" +
			"their topic, so other groups see no duplicates. Letters of other groups are left alone, and so are those that arrive after\n" +
			"the command has begun.\n\n" +
			"The committed offsets of the group " + redrive.GroupPrefix + "GROUP remember what was sent, so the command can be\n" +
			"interrupted and repeated. It exits with 1 if records can't be sent because their topic no longer has them.\n" +
			"With --republish, the copies in the letters of such records are published to the topic, for all its readers. That needs\n" +
			"Write on the topic, and includes the records that earlier runs have reported as gone.\n\n" +
			"It needs Read on the group, on its topics and on its dead-letter topic, and uses the HTTP listener of any node (--operator).",
		Example: "  troupe group redrive mailer",
		Args:    arguments(cobra.ExactArgs(1)),
	}
	c.ValidArgsFunction = completeGroups(&r.remote)
	c.RunE = func(c *cobra.Command, args []string) error {
		ctx, stop := signal.NotifyContext(c.Context(), os.Interrupt, syscall.SIGTERM)
		defer stop()
		r.group, r.total.GoneRecords = args[0], []redrive.Origin{}
		var says io.Writer
		if !r.asJSON {
			says = c.ErrOrStderr()
		}
		err := progress(ctx, says, r.advance)
		if err != nil && ctx.Err() != nil {
			err = errors.New("interrupted; repeat the command to send the rest")
		}
		if err != nil && r.examined+r.total.Sent+r.total.Republished+r.total.Gone == 0 {
			return err
		}
		if r.asJSON {
			err = errors.Join(err, printJSON(c.OutOrStdout(), r.total))
		} else {
			r.print(c.OutOrStdout())
		}
		if r.total.Gone > 0 {
			err = errors.Join(err, fmt.Errorf("%s could not be sent back: the topic no longer has them, or the group has no offsets in "+
				"their partition; their letters stay in %s", counted(r.total.Gone, "record"), r.next.Topic))
		}
		return err
	}
	s.operatorFlags(c, &r.operator)
	c.Flags().BoolVar(&r.next.Republish, "republish", false, "publish the copy in a letter if its topic no longer has the record")
	return c
}

// advance sends one request. An interrupt waits for its response, so that the counts are complete.
func (r *redriving) advance(ctx context.Context) (step, error) {
	p, err := r.api().Redrive(context.WithoutCancel(ctx), r.group, r.next)
	if err != nil {
		return step{}, err
	}
	r.total.Add(p.Result)
	r.next, r.examined = p.Next, r.examined+p.Examined
	all := r.examined + p.Remaining
	says := fmt.Sprintf("%d of %s of %s examined, %d sent back", r.examined, counted(all, "offset"), p.Next.Topic, r.total.Sent)
	if p.Waiting != "" {
		says += "; waiting: " + p.Waiting
	}
	return step{done: r.examined, all: all, says: printable(says, ""), finished: p.Remaining == 0}, nil
}

func (r *redriving) print(out io.Writer) {
	fmt.Fprintf(out, "sent %s back to group %s\n", counted(r.total.Sent, "record"), printable(r.group, ""))
	if r.total.Republished > 0 {
		fmt.Fprintf(out, "published %s again\n", counted(r.total.Republished, "record"))
	}
	if r.total.Skipped > 0 {
		fmt.Fprintf(out, "skipped %s that this group did not write\n", counted(r.total.Skipped, "record"))
	}
	for _, o := range r.total.GoneRecords {
		fmt.Fprintf(out, "gone: %s:%d at offset %d\n", printable(o.Topic, ""), o.Partition, o.Offset)
	}
	if more := r.total.Gone - int64(len(r.total.GoneRecords)); more > 0 {
		fmt.Fprintf(out, "gone: %d more\n", more)
	}
	if r.total.Rejection != "" {
		fmt.Fprintf(out, "not published: %s\n", printable(r.total.Rejection, ""))
	} else if r.total.Copies > 0 {
		fmt.Fprintf(out, "the letters have a copy of %s; --republish publishes those\n", counted(r.total.Copies, "gone record"))
	}
}
