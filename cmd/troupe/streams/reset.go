package streams

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/group"
	"github.com/troupe/troupe/cmd/troupe/position"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/streams"
)

func Command(s cli.Shell) *cobra.Command {
	c := &cobra.Command{
		Use:   "streams",
		Short: "Reset applications of the Go streams library",
		Args:  cli.HoldsCommands,
		RunE:  func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(resetCommand(s))
	return c
}

// streamsResetting holds the flags of streams reset.
type streamsResetting struct {
	cli.Remote
	to                  string
	execute, acceptLoss bool
}

// streamsResetView is the output of streams reset.
type streamsResetView struct {
	Application string               `json:"application"`
	Executed    bool                 `json:"executed"`
	Delete      []string             `json:"delete"`
	Inputs      []streamsResetOffset `json:"inputs"`
	Caveats     []string             `json:"caveats"`
}

type streamsResetOffset struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Table     bool   `json:"table"`
	From      int64  `json:"from"`
	To        int64  `json:"to"`
}

func resetCommand(s cli.Shell) *cobra.Command {
	var q streamsResetting
	c := &cobra.Command{
		Use:   "reset APPLICATION --to POSITION",
		Short: "Delete the state of a stopped application, so that it processes its inputs again",
		Long: "Deletes the changelogs and repartition topics that the application's commits have recorded, and sets its offsets.\n" +
			"Tables are always read from their start. Output topics stay. Without --execute it only shows what it would do.",
		Example: "  troupe streams reset earnings --to 2h\n" +
			"  troupe streams reset earnings --to start --execute",
		Args: cli.Arguments(cobra.ExactArgs(1)),
	}
	c.ValidArgsFunction = cli.CompleteGroups(&q.Remote)
	c.RunE = func(c *cobra.Command, args []string) error { return q.run(c, args[0]) }
	s.RemoteFlags(c, &q.Remote)
	f := c.Flags()
	f.StringVar(&q.to, "to", "",
		"where its streams begin: `start, end, or TIME`; a time is 2006-01-02T15:04:05Z, or a duration ago such as 15m")
	f.BoolVar(&q.execute, "execute", false, "reset the application, instead of only showing the plan")
	f.BoolVar(&q.acceptLoss, "accept-loss", false,
		"reset it even if a replay may have other results, as after a joined table was compacted")
	return c
}

func (q *streamsResetting) run(c *cobra.Command, application string) error {
	from, err := position.Parse(q.to, time.Now())
	if err != nil || from.Offset != nil {
		return cli.Misusef("invalid --to: got %q, want start, end, a time as 2006-01-02T15:04:05Z, or a duration ago such as 15m", q.to)
	}
	cl, err := q.Open(c.Context())
	if err != nil {
		return err
	}
	defer cl.Close()
	before, err := cl.Admin().Group(c.Context(), application)
	if errors.Is(err, client.ErrUnknownGroup) {
		return group.Missing(application)
	} else if err != nil {
		return err
	}
	plan, err := streams.PlanReset(c.Context(), cl, application, from.Start())
	if err != nil {
		return err
	}
	if q.execute && len(plan.Caveats) > 0 && !q.acceptLoss {
		return fmt.Errorf("a replay of %s may have other results, so nothing was changed: %s; to reset it nevertheless, add --accept-loss",
			cli.Printable(application, ""), strings.Join(plan.Caveats, "; "))
	}
	for _, caveat := range plan.Caveats {
		fmt.Fprintln(c.ErrOrStderr(), "warning: a replay may have other results, which --accept-loss confirms:", caveat)
	}
	if q.execute {
		if err := plan.Execute(c.Context()); err != nil {
			noteChangedOffsets(c, cl, application, before.Committed)
			return err
		}
	} else if len(before.Members) > 0 {
		fmt.Fprintf(c.ErrOrStderr(), "warning: %s has instances that run, so --execute will be rejected; stop them first\n",
			cli.Printable(application, ""))
	}
	if err := q.print(c.OutOrStdout(), application, plan); err != nil || q.AsJSON {
		return err
	}
	var skipped, repeated int64
	for _, in := range plan.Inputs {
		if in.From >= 0 {
			skipped, repeated = skipped+max(in.To-in.From, 0), repeated+max(in.From-in.To, 0)
		}
	}
	group.NoteDistance(c.ErrOrStderr(), skipped, repeated)
	return nil
}

// noteChangedOffsets prints the old values of the offsets that a failed reset has changed.
func noteChangedOffsets(c *cobra.Command, cl client.Client, application string, before map[client.TopicPartition]int64) {
	now, err := cl.Admin().Group(c.Context(), application)
	if len(now.Members) > 0 { // the reset was rejected, and they commit
		return
	}
	had := kadm.OffsetResponses{}
	for tp, old := range before {
		if err != nil || now.Committed[tp] != old {
			had.Add(kadm.OffsetResponse{Offset: kadm.Offset{Topic: tp.Topic, Partition: tp.Partition, At: old}})
		}
	}
	group.NoteOldOffsets(c.ErrOrStderr(), application, had)
}

func (q *streamsResetting) print(out io.Writer, application string, plan *streams.ResetPlan) error {
	view := streamsResetView{Application: application, Executed: q.execute, Delete: append([]string{}, plan.Delete...),
		Caveats: append([]string{}, plan.Caveats...)}
	rows := [][]string{{"TOPIC", "PARTITION", "READ AS", "FROM", "TO"}}
	for _, in := range plan.Inputs {
		view.Inputs = append(view.Inputs, streamsResetOffset{in.Topic, in.Partition, in.IsTable, in.From, in.To})
		kind := "stream"
		if in.IsTable {
			kind = "table"
		}
		rows = append(rows, []string{in.Topic, fmt.Sprint(in.Partition), kind, cli.Known(in.From), fmt.Sprint(in.To)})
	}
	if q.AsJSON {
		return cli.PrintJSON(out, view)
	}
	if err := cli.Table(out, rows); err != nil {
		return err
	}
	verb := "would delete"
	if q.execute {
		verb = "deleted"
	}
	for _, topic := range plan.Delete {
		fmt.Fprintln(out, verb, topic)
	}
	if !q.execute {
		fmt.Fprintln(out, "nothing was changed; repeat the command with --execute to reset the application")
	}
	return nil
}
