package sim

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/redact"
	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/test/sim"
)

// appSearch holds the flags of sim app.
type appSearch struct {
	sim.Command
	appInput
	seeds           string
	strict, outages bool
	asJSON, verbose bool
}

// appSearchReport is what sim app prints.
type appSearchReport struct {
	// Result is "passed", "failed", "error" or "interrupted".
	Result string              `json:"result"`
	Error  string              `json:"error,omitempty"`
	Seeds  []sim.CommandResult `json:"seeds"`
}

const (
	// exitSearchInterrupted is what a shell reports for a process that SIGINT has ended.
	exitSearchInterrupted = 130
	maxSearchPartitions   = 100
)

func appCommand() *cobra.Command {
	var a appSearch
	c := &cobra.Command{
		Use:   "app --topic TOPIC [flags] -- COMMAND...",
		Short: "Search a consumer in any language for rebalance bugs",
		Long: "app starts a temporary cluster and several instances of COMMAND, which find its address in KAFKA_BOOTSTRAP_SERVERS. It\n" +
			"publishes records, and kills, stops, pauses and disconnects instances at the worst moments. It also lets the\n" +
			"application's store fail and hang, and the coordinator reject requests. If a record is lost, it prints that record's\n" +
			"story. A seed repeats the faults, and not their timing. A later release may find more.\n" +
			"After each record, the application prints `processed TOPIC PARTITION OFFSET`, or posts that line to TROUPE_SIM_URL.\n" +
			"With --output, its results in that topic count instead, and with --stored, the rows of its database.\n" +
			"The exit code is 1 if a guarantee is violated, 2 if the application can't be tested, and 130 after an interrupt.",
		Example: "  troupe sim app --topic orders -- python consumer.py\n" +
			"  troupe sim app --topic orders --stored 'psql -Atc \"select id from invoices\"' --reset ./empty.sh -- ./billing\n" +
			"  troupe sim app --topic orders --output invoices --exactly-once -- java -jar billing.jar",
		Args: cli.Arguments(cobra.MinimumNArgs(1)),
	}
	a.flags(c)
	c.RunE = func(c *cobra.Command, args []string) error {
		a.Args = args
		first, last, err := parseSeeds(a.seeds)
		if err != nil {
			return err
		}
		if c.Flags().Changed("replays") && (a.Faults == "" || a.Faults == "none") {
			return cli.Misusef("--replays needs --faults with the numbers of faults")
		}
		if c.Flags().Changed("outage-duration") && !a.outages {
			return cli.Misusef("--outage-duration has no effect with --outages=false")
		}
		a.Lenient, a.NoOutages = !a.strict, !a.outages
		if err := a.check(first == last); err != nil {
			return cli.Misuse(err)
		}
		if err := a.applyInput(&a.Command); err != nil {
			return cli.Misuse(err)
		}
		signals := []os.Signal{os.Interrupt, syscall.SIGTERM, syscall.SIGQUIT}
		if !signal.Ignored(syscall.SIGHUP) { // as it is under nohup
			signals = append(signals, syscall.SIGHUP)
		}
		ctx, restore := signal.NotifyContext(c.Context(), signals...)
		defer restore()
		pipe := make(chan os.Signal, 1) // a closed output must not end the process before it has cleaned up
		signal.Notify(pipe, syscall.SIGPIPE)
		defer signal.Stop(pipe)
		report, verdict := a.search(ctx, first, last, c.ErrOrStderr())
		if a.asJSON {
			err = cli.PrintJSON(c.OutOrStdout(), report)
		} else {
			_, err = io.WriteString(c.OutOrStdout(), cli.Printable(a.describe(report), "\n\t"))
		}
		return errors.Join(verdict, err)
	}
	return c
}

func (a *appSearch) flags(c *cobra.Command) {
	f := c.Flags()
	f.SetInterspersed(false)
	a.inputFlags(f)
	f.IntVar(&a.Partitions, "partitions", 4, "number of partitions of each topic")
	f.StringVar(&a.Output, "output", "", "the `TOPIC` to which the application writes its results, each with the ids of its records")
	f.StringArrayVar(&a.DeadLetters, "dead-letters", nil, "a `TOPIC` for records that the application gives up on; repeat for more")
	f.StringArrayVar(&a.Env, "env", nil, "a variable for the application, `NAME=VALUE`; here and in COMMAND, {{bootstrap}}, {{registry}} "+
		"and {{instance}} are replaced; repeat for more")
	f.StringVar(&a.Reset, "reset", "", "a shell `COMMAND` that precedes each run, for example to empty the application's database")
	f.StringVar(&a.Stored, "stored", "", "a shell `COMMAND` that prints a line with the id of each record in the application's database")
	f.StringVar(&a.Lookup, "lookup", "", "a shell `COMMAND` that gets a record's id, topic, partition and offset, and exits with 0 if the "+
		"application's database has it, and with 1 if not; it checks unreported records, and a sample of the others")
	f.BoolVar(&a.strict, "strict", true, "publish a large backlog, and fail if offsets move back, a commit follows a handover, or an "+
		"instance stays out of its group; --strict=false only warns")
	f.BoolVar(&a.outages, "outages", true, "inject outages of the store and the coordinator, and lose responses; --outages=false is "+
		"quicker, and finds less")
	f.DurationVar(&a.OutageDuration, "outage-duration", sim.DefaultCommandOutage, "how long each outage lasts; it should exceed the "+
		"application's retries and timeouts")
	f.BoolVar(&a.ExactlyOnce, "exactly-once", false, "also fail if a record is processed twice")
	f.BoolVar(&a.Ordered, "ordered", false, "also fail if the records of a key are processed out of order")
	f.BoolVar(&a.ReadCommitted, "read-committed", false, "also fail if a record of an aborted transaction is processed")
	f.BoolVar(&a.AllowLag, "allow-lag", false, "don't judge commits and rewinds, as for an application that stores its offsets elsewhere")
	f.BoolVar(&a.NoGaps, "no-gaps", false, "publish without transactions, so that offsets are consecutive")
	f.BoolVar(&a.NoFailedWrites, "no-failed-writes", false, "never reject a result, or a report over HTTP")
	f.BoolVar(&a.AllowLatest, "allow-latest", false, "begin with committed offsets in all partitions, for auto.offset.reset=latest")
	f.StringVar(&a.AllowExits, "allow-exits", "",
		"`WHEN` instances may exit by themselves: always or never (default: after a fault or an error)")
	f.DurationVar(&a.ProgressTimeout, "progress-timeout", time.Minute, "how long the application may take to start, process or commit")
	f.StringVar(&a.seeds, "seeds", "1..2", "the seeds to run: a number, or `FIRST..LAST`")
	f.StringVar(&a.Faults, "faults", "", "inject only these of a seed's faults: `NUMBERS` with commas, or none")
	f.IntVar(&a.Replays, "replays", 3, "repeat --faults until a bug shows, or they have struck at their moments in this many runs")
	f.DurationVar(&a.Shrink, "shrink", 30*time.Second, "how long to repeat a failure with fewer faults")
	f.BoolVar(&a.verbose, "verbose", false, "also show what the instances print")
	cli.JSONFlag(c, &a.asJSON)
}

func (a *appSearch) check(oneSeed bool) error {
	err := errors.Join(checkTopicFlag("topic", a.topics), checkTopicFlag("dead-letters", a.DeadLetters))
	if a.Output != "" {
		err = errors.Join(err, checkTopicFlag("output", []string{a.Output}))
	}
	switch {
	case err != nil:
		return err
	case len(a.topics) == 0:
		return errors.New("name the topic that the application reads with --topic, before the command")
	case a.Replays < 1:
		return fmt.Errorf("invalid --replays: got %d, want at least 1", a.Replays)
	case a.Partitions < 1 || a.Partitions > maxSearchPartitions:
		return fmt.Errorf("invalid --partitions: got %d, want 1 to %d", a.Partitions, maxSearchPartitions)
	case a.ProgressTimeout <= 0:
		return fmt.Errorf("invalid --progress-timeout: got %v, want a positive duration", a.ProgressTimeout)
	case a.OutageDuration <= 0:
		return fmt.Errorf("invalid --outage-duration: got %v, want a positive duration", a.OutageDuration)
	case a.Shrink < 0:
		return fmt.Errorf("invalid --shrink: got %v, want 0 or more", a.Shrink)
	case a.ReadCommitted && a.NoGaps:
		return errors.New("--read-committed has no effect with --no-gaps; give only one of them")
	case a.Faults != "" && !oneSeed:
		return errors.New("--faults needs a single seed, as in --seeds 1")
	case slices.ContainsFunc(a.Env, func(v string) bool { return strings.Index(v, "=") < 1 }):
		return errors.New("invalid --env: want NAME=VALUE")
	}
	if _, err := exec.LookPath(a.Args[0]); err != nil {
		return fmt.Errorf("invalid command: %w; give the program and its arguments as separate words after --", err)
	}
	return nil
}

func checkTopicFlag(flag string, topics []string) error {
	for _, topic := range topics {
		if err := msg.CheckTopicName(topic); err != nil {
			return fmt.Errorf("invalid --%s: %w", flag, err)
		}
	}
	return nil
}

// search runs the seeds until one does not pass. verdict is the command's error.
func (a *appSearch) search(ctx context.Context, first, last uint64, progress io.Writer) (report appSearchReport, verdict error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var mu sync.Mutex
	a.Progress = func(line string) {
		mu.Lock()
		defer mu.Unlock()
		if _, err := fmt.Fprintln(progress, cli.Printable(line, "\t")); errors.Is(err, syscall.EPIPE) {
			cancel()
		}
	}
	if a.verbose {
		a.Printed = a.Progress
	}
	results := []sim.CommandResult{}
	for seed := first; ; seed++ {
		r, err := sim.SearchCommand(ctx, a.Command, seed)
		if err != nil && ctx.Err() != nil {
			return appSearchReport{"interrupted", "", results}, &cli.ExitError{Code: exitSearchInterrupted, Err: errors.New("interrupted")}
		} else if err != nil {
			return appSearchReport{"error", redact.URLs(err.Error()), results}, &cli.ExitError{Code: cli.ExitMisused, Err: err}
		}
		results = append(results, r)
		for _, warning := range r.Warnings {
			a.Progress("warning: " + warning)
		}
		if r.Failure != nil {
			return appSearchReport{"failed", "", results}, broke
		}
		counts := []string{wording.Counted(r.Faults, "fault"), wording.Counted(r.Records, "record"),
			wording.Counted(r.Repeats, "repeat")}
		if len(a.DeadLetters) > 0 {
			counts = append(counts, wording.Counted(r.DeadLetters, "dead letter"))
		}
		a.Progress(fmt.Sprintf("seed %d passes: %s", seed, strings.Join(counts, ", ")))
		if seed == last {
			return appSearchReport{"passed", "", results}, nil
		}
	}
}

// describe puts the timeline first, so that a terminal shows the story.
func (a *appSearch) describe(report appSearchReport) string {
	switch report.Result {
	case "failed":
		r := report.Seeds[len(report.Seeds)-1]
		f := r.Failure
		text := fmt.Sprintf("timeline:\n%s\n\n%s\n%sreplay it by adding: --seeds %d --faults %s\n",
			f.Timeline, f.Text, describeAppReplay(r), r.Seed, f.Replay)
		if f.Hint != "" {
			text += "hint: " + f.Hint + ".\n"
		}
		return text
	case "passed":
		held := map[string]bool{
			"at-least-once": !a.ExactlyOnce, "exactly-once": a.ExactlyOnce, "order per key": a.Ordered, "read-committed": a.ReadCommitted,
			"progress": true, "no lag": !a.AllowLag, "no crash": a.AllowExits != "always",
			"no rewind": !a.Lenient && !a.AllowLag, "no late commit": !a.Lenient && !a.AllowLag, "membership": !a.Lenient,
		}
		names := slices.DeleteFunc(cli.SortedKeys(held), func(name string) bool { return !held[name] })
		text := fmt.Sprintf("no bug found in %s; checked: %s\n", wording.Counted(len(report.Seeds), "seed"), strings.Join(names, ", "))
		return describeAppReplay(report.Seeds[0]) + text + describeAppWarnings(report.Seeds)
	}
	return ""
}

func describeAppReplay(r sim.CommandResult) string {
	if r.Runs == 0 {
		return ""
	}
	found := 0
	if r.Failure != nil || len(r.Violated) > 0 {
		found = 1
	}
	return fmt.Sprintf("the replay had a finding in %d of %s; its faults struck at their moments in %d (--replays)\n",
		found, wording.Counted(r.Runs, "run"), r.Struck)
}

// describeAppWarnings returns the last line of a pass with warnings.
func describeAppWarnings(seeds []sim.CommandResult) string {
	warnings, violated := 0, map[string]bool{}
	for _, r := range seeds {
		warnings += len(r.Warnings)
		for _, guarantee := range r.Violated {
			violated[guarantee] = true
		}
	}
	switch {
	case len(violated) > 0:
		return fmt.Sprintf("read the %s above: without --strict=false, the application fails these checks: %s\n",
			wording.Counted(warnings, "warning"), strings.Join(cli.SortedKeys(violated), ", "))
	case warnings > 0:
		return "read the warnings above: they may point to a bug that could not be verified\n"
	}
	return ""
}
