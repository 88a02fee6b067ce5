package top

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/ops/top"
)

func Command(s cli.Shell) *cobra.Command {
	var o cli.Operator
	var q top.Query
	var once bool
	c := &cobra.Command{
		Use:   "top",
		Short: "Show the busiest topics, partitions, users and clients, and their mistakes",
		Long: "Shows the rates of the last 5 seconds in the whole cluster, for Kafka, NATS and HTTP clients, and where slow requests\n" +
			"spend their time. It names a producer, a connection or a commit per record, and hot partitions.\n\n" +
			"On a terminal it updates each second until Ctrl-C. Otherwise it prints once, after up to 5 seconds. It needs Describe on\n" +
			"the cluster.",
		Args: cli.Arguments(cobra.NoArgs),
	}
	c.RunE = func(c *cobra.Command, _ []string) error {
		if err := q.Check(); err != nil {
			return cli.Misusef("%w", err)
		}
		if screen, is := c.OutOrStdout().(*os.File); is && term.IsTerminal(int(screen.Fd())) && !once && !o.AsJSON {
			return watchTop(c.Context(), &o, screen, q)
		}
		return printTopOnce(c.Context(), &o, c.OutOrStdout(), q)
	}
	s.OperatorFlags(c, &o)
	c.Flags().StringVar(&q.Sort, "sort", "bytes", "the `ORDER` of rows: bytes, records, requests, errors or throttled")
	c.Flags().IntVar(&q.Rows, "rows", 10, "the most rows of each table, up to 1000")
	c.Flags().BoolVar(&once, "once", false, "print once, also on a terminal")
	return c
}

func printTopOnce(ctx context.Context, o *cli.Operator, out io.Writer, q top.Query) error {
	const patience = 30 // a node that restarts again and again never fills its window
	for attempt := 0; ; attempt++ {
		snapshot, err := o.API().Top(ctx, q)
		switch {
		case err != nil:
			return err
		case !snapshot.Ready && attempt < patience:
			clock.Sleep(ctx, clock.System(), 500*time.Millisecond) // the next request reports the end of ctx
		case o.AsJSON:
			return cli.PrintJSON(out, snapshot)
		default:
			_, err := io.WriteString(out, formatTop(&snapshot, q.Rows))
			return err
		}
	}
}

// watchTop redraws a terminal until ctx ends. Only an error of the first request ends it earlier: later, the node may be restarting.
func watchTop(ctx context.Context, o *cli.Operator, screen *os.File, q top.Query) error {
	const home, clearLine, clearBelow = "\x1b[H", "\x1b[K", "\x1b[J"
	for first := true; ; first = false {
		snapshot, err := o.API().Top(ctx, q)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil && first {
			return err
		}
		width, height, _ := term.GetSize(int(screen.Fd())) // 0 if unknown
		text := fitTop(&snapshot, q.Rows, width, height)
		if err != nil {
			text = cli.Printable(err.Error(), "") + "; trying again\n"
		}
		fmt.Fprint(screen, home+strings.ReplaceAll(text, "\n", clearLine+"\n")+clearBelow)
		clock.Sleep(ctx, clock.System(), time.Second)
	}
}
