package topic

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/http/rest"
)

// listedDelayed is the most records that a node lists.
const listedDelayed = 1000

func delayedCommand(s cli.Shell) *cobra.Command {
	var o cli.Operator
	var limit int
	c := &cobra.Command{
		Use:   "delayed TOPIC",
		Short: "List the delayed records that wait for a topic",
		Long: "TOPIC is a staging topic or its target. Records are listed by due time, with their partition and offset in the staging\n" +
			"topic. A node reads all of that topic to find them.",
		Example: "  troupe topic delayed orders\n  troupe topic delayed orders --limit 0",
		Args:    cli.Arguments(cobra.ExactArgs(1)),
	}
	c.ValidArgsFunction = cli.CompleteTopics(&o.Remote)
	c.RunE = func(c *cobra.Command, args []string) error {
		if limit < 0 || limit > listedDelayed {
			return cli.Misusef("--limit %d: want 0 to %d", limit, listedDelayed)
		}
		var d rest.Delayed
		path := fmt.Sprintf("/topics/%s/delayed?limit=%d", url.PathEscape(args[0]), limit)
		if err := o.Ask(c.Context(), http.MethodGet, path, nil, &d); err != nil {
			return err
		}
		if o.AsJSON {
			return cli.PrintJSON(c.OutOrStdout(), d)
		}
		return printDelayed(c.OutOrStdout(), &d)
	}
	s.OperatorFlags(c, &o)
	c.Flags().IntVar(&limit, "limit", 20, "how many records to list; all are counted")
	return c
}

func printDelayed(out io.Writer, d *rest.Delayed) error {
	_, err := fmt.Fprintf(out, "%s pending in %s for %s\n", wording.Counted(d.Pending, "record"), d.StagingTopic, d.TargetTopic)
	if err != nil || len(d.Records) == 0 {
		return err
	}
	rows := [][]string{{"DUE", "PARTITION", "OFFSET", "KEY", "VALUE BYTES"}}
	for _, r := range d.Records {
		key := "-"
		if r.KeyEncoding != "" {
			key = r.KeyEncoding + ":" + *r.Key
		} else if r.Key != nil {
			key = *r.Key
		}
		rows = append(rows, []string{r.DeliverAt.UTC().Format("2006-01-02T15:04:05.000Z"), strconv.Itoa(int(r.Partition)),
			strconv.FormatInt(r.Offset, 10), key, strconv.Itoa(r.ValueBytes)})
	}
	err = cli.Table(out, rows)
	for _, r := range d.Records {
		if r.Rejection != "" {
			fmt.Fprintf(out, "rejected: partition %d, offset %d: %s\n", r.Partition, r.Offset, cli.Printable(r.Rejection, ""))
		}
	}
	if d.Held > 0 {
		fmt.Fprintf(out, "%s held back until the target accepts the first of each key\n", wording.Counted(d.Held, "record"))
	}
	return err
}
