package migrate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/importing"
	"github.com/troupe/troupe/cmd/troupe/link"
	"github.com/troupe/troupe/gateway/mirror/importer"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
	"github.com/troupe/troupe/gateway/mirror/waves"
)

// migrating holds the flags that the commands of migrate share.
type migrating struct {
	link.Options
	from, fromConfig string
	watch            time.Duration
	skipACLs         bool
}

func Command(s cli.Shell) *cobra.Command {
	c := &cobra.Command{
		Use:   "migrate",
		Short: "Move applications from Kafka one at a time, and back",
		Long: "While a link or an import copies the source, these commands move one application at a time: the topics that it writes,\n" +
			"and its groups. The rest keeps following the source. They are safe to repeat, also after they were killed.",
		Args: cli.HoldsCommands,
		RunE: func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(planCommand(s), moveCommand(s), backCommand(s))
	return c
}

func (m *migrating) sourceFlags(c *cobra.Command) {
	f := c.Flags()
	f.StringVar(&m.from, "from", "", "Kafka listeners of the source, `HOST:PORT,…`")
	f.StringVar(&m.fromConfig, "from-config", "", "`FILE` with the properties of a Kafka client, with the credentials for the source")
	f.DurationVar(&m.watch, "watch", 5*time.Second, "how long to watch for producers and commits; raise it for clients that write rarely")
}

// with connects to both clusters for the time of use.
func (m *migrating) with(c *cobra.Command, use func(context.Context, *waves.Migration) error) error {
	if m.from == "" && m.fromConfig == "" {
		return cli.Misusef("--from HOST:PORT is required: a Kafka listener of the source")
	}
	if m.watch < time.Second {
		return cli.Misusef("--watch %s: want at least 1s", m.watch)
	}
	connect, err := importing.ConnectorOfSource(&m.Remote, m.from, m.fromConfig, c.ErrOrStderr())
	if err != nil {
		return err
	}
	ctx := c.Context()
	target, err := m.Connect(ctx, cli.FindsLeadersSoon)
	if err != nil {
		return err
	}
	defer target.Close()
	migration, err := waves.Open(ctx, waves.Options{Admin: m.API(), Watch: m.watch, DryRun: m.DryRun,
		Waiting: link.SayWaiting(c.ErrOrStderr()), SkipACLs: m.skipACLs, AcceptLoss: m.AcceptLoss,
		Clusters: importer.Options{Source: connect, Target: target, Timeout: m.Timeout, Clock: clock.System()}})
	if err != nil {
		return err
	}
	defer migration.Close()
	return use(ctx, migration)
}

func moveCommand(s cli.Shell) *cobra.Command {
	var m migrating
	var requested importer.Usage
	c := &cobra.Command{
		Use:   "move APPLICATION --from HOST:PORT",
		Short: "Give a stopped application's topics and groups to this cluster",
		Long: "Waits for the last records, opens the topics to producers, and gives the groups their last offsets. From then on their\n" +
			"configs and ACLs no longer follow the source. The command fails while anything reads or writes these topics there, so\n" +
			"readers move first. You choose the name. Without --topic and --group, the application moves as it did before.\n" +
			"Patterns leave out what has moved already, so --topic '*' --group '*' moves the rest.",
		Example: "  troupe migrate move billing --from old:9092 --topic invoices --group billing",
		Args:    cli.Arguments(cobra.ExactArgs(1)),
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := errors.Join(waves.CheckName(args[0]), importer.Filter{Topics: requested.Topics}.Check()); err != nil {
			return cli.Misuse(err)
		}
		return m.with(c, func(ctx context.Context, migration *waves.Migration) error {
			ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
			defer stop()
			result, err := migration.Move(ctx, args[0], requested)
			cli.PrintWarnings(c.ErrOrStderr(), result.Warnings)
			if err != nil {
				return printableError(err)
			}
			return m.print(c.OutOrStdout(), result, "start "+args[0]+" with the address of this cluster")
		})
	}
	link.AddFlags(s, c, &m.Options)
	m.sourceFlags(c)
	cli.SkipACLsFlag(c, &m.skipACLs, "move imported topics although the source's `acls` stay behind, as their mode is off here")
	c.Flags().BoolVar(&m.AcceptLoss, "accept-loss", false,
		"continue although records would be missing, misread or delivered twice; without it, the error names each case")
	c.Flags().StringArrayVar(&requested.Topics, "topic", nil,
		"a topic that the application writes, `PATTERN` with * and ?; repeat for more")
	c.Flags().StringArrayVar(&requested.Groups, "group", nil,
		"the `NAME` of one of its groups, or a pattern; a group brings the internal topics of Kafka Streams; repeat for more")
	return c
}

// movingBack holds the flags of migrate back.
type movingBack struct {
	migrating
	yes, force, cancel bool
	groups             []string
}

func backCommand(s cli.Shell) *cobra.Command {
	var m movingBack
	c := &cobra.Command{
		Use:   "back APPLICATION… --from HOST:PORT",
		Short: "Give a stopped application back to the source, with the records that it has written here",
		Long: "Shows what it will write, closes the application's topics here, appends what was committed since the move to the\n" +
			"source in transactions, and translates the groups' offsets. Then it rewinds the copies, which follow the source again.\n" +
			"Writers move back first, and readers that stay here must pause meanwhile. Name applications together if they read each\n" +
			"other's topics. Ctrl-C lets the open transaction commit, and the same command continues.",
		Example: "  troupe migrate back billing --from old:9092 --dry-run",
		Args:    cli.Arguments(cobra.MinimumNArgs(1)),
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		for n, name := range args {
			if err := waves.CheckName(name); err != nil {
				return cli.Misuse(err)
			}
			if slices.Contains(args[:n], name) {
				return cli.Misusef("application %s is named twice", name)
			}
		}
		if m.groups != nil && m.cancel {
			return cli.Misusef("--cancel gives no group back: leave out --group")
		}
		if m.force && m.cancel {
			return cli.Misusef("--cancel writes nothing that --force could allow: give one of them")
		}
		return m.with(c, func(ctx context.Context, migration *waves.Migration) error { return m.run(ctx, c, migration, args) })
	}
	link.AddFlags(s, c, &m.Options)
	m.sourceFlags(c)
	c.Flags().StringArrayVar(&m.groups, "group", nil,
		"the `NAME` of a group that the first application has got since its move; repeat for more")
	c.Flags().BoolVar(&m.yes, "yes", false, "do not prompt for confirmation")
	c.Flags().BoolVar(&m.force, "force", false,
		"continue although records or offsets are lost or repeated, or the source lacks schemas or topics; the preview names each case")
	c.Flags().BoolVar(&m.cancel, "cancel", false, "open the topics here again, after a run that has failed before it wrote anything")
	return c
}

func (m *movingBack) runCancel(ctx context.Context, c *cobra.Command, migration *waves.Migration, names []string) error {
	var result waves.Result
	for n, name := range names {
		one, err := migration.CancelBack(ctx, name)
		cli.PrintWarnings(c.ErrOrStderr(), one.Warnings)
		if err != nil && n > 0 && !m.DryRun {
			err = fmt.Errorf("%w\nit is cancelled only for %s", err, strings.Join(names[:n], ", "))
		}
		if err != nil {
			return printableError(err)
		}
		one.Changes, one.Warnings = append(result.Changes, one.Changes...), append(result.Warnings, one.Warnings...)
		result = one
	}
	return m.print(c.OutOrStdout(), result, "start "+strings.Join(names, ", ")+" with the address of this cluster")
}

// interruptOnSignal calls interrupt at the first signal before ctx ends. The second one ends the process.
func interruptOnSignal(ctx context.Context, says io.Writer, interrupt context.CancelCauseFunc) {
	signals, pipe := make(chan os.Signal, 1), make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	if !signal.Ignored(syscall.SIGHUP) { // as it is under nohup
		signal.Notify(signals, syscall.SIGHUP)
	}
	signal.Notify(pipe, syscall.SIGPIPE) // Ctrl-C also ends the reader of the output
	go func() {
		defer signal.Stop(pipe)
		defer signal.Stop(signals)
		select {
		case <-signals:
			signal.Stop(signals)
			interrupt(waves.ErrInterrupted)
			fmt.Fprintln(says, "stopping after the open transaction, if there is one; another Ctrl-C would abort it")
			<-ctx.Done()
		case <-ctx.Done():
		}
	}()
}

func (m *movingBack) run(ctx context.Context, c *cobra.Command, migration *waves.Migration, names []string) error {
	if m.cancel {
		return m.runCancel(ctx, c, migration, names)
	}
	running, end := context.WithCancel(ctx)
	defer end()
	ctx, interrupt := context.WithCancelCause(running)
	defer interrupt(nil)
	var shown waves.Result
	show := func(r waves.Result) (err error) {
		if shown.Topics == nil && r.Topics != nil {
			err = m.printBacklog(c, r.Topics)
		}
		cli.PrintWarnings(c.ErrOrStderr(), r.Warnings[len(shown.Warnings):])
		shown = r
		return err
	}
	result, err := migration.Back(ctx, names, waves.BackOptions{Force: m.force, Groups: m.groups, Confirm: func(r waves.Result) error {
		err := show(r)
		if word := "the name of the application"; err == nil && !m.yes {
			if len(names) > 1 {
				word = "the name of the first application"
			}
			err = cli.ConfirmByTyping(c, "The source gets the application's records and offsets", word, names[0])
		}
		interruptOnSignal(running, c.ErrOrStderr(), interrupt) // not before, so that Ctrl-C ends the prompt
		return err
	}})
	if err := errors.Join(show(result), err); err != nil {
		return printableError(err)
	}
	return m.print(c.OutOrStdout(), result, "start "+strings.Join(names, ", ")+" with the address of the source")
}

func (m *movingBack) printBacklog(c *cobra.Command, topics []waves.Backlog) error {
	rows := [][]string{{"TOPIC", "RECORDS TO WRITE", "SIZE"}}
	for _, t := range topics {
		rows = append(rows, []string{t.Topic, fmt.Sprint(t.Records), cli.Sized(t.Bytes)})
	}
	if m.AsJSON {
		return cli.Table(c.ErrOrStderr(), rows)
	}
	return cli.Table(c.OutOrStdout(), rows)
}

// printableError is for errors that quote what clients have chosen, such as their ids.
func printableError(err error) error { return errors.New(cli.Printable(err.Error(), "\n")) }

func (m *migrating) print(out io.Writer, result waves.Result, next string) error {
	if m.AsJSON {
		return cli.PrintJSON(out, result)
	}
	if err := m.PrintOutcome(out, linkapi.Outcome{Changes: result.Changes}); err != nil || m.DryRun {
		return err
	}
	_, err := fmt.Fprintln(out, next)
	return err
}
