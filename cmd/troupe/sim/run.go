package sim

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/test/brokersim"
)

func runCommand() *cobra.Command {
	var d drawing
	var seeds string
	var within time.Duration
	var twice bool
	var most int
	c := &cobra.Command{
		Use:   "run",
		Short: "Simulate many seeds, and show which broke a promise",
		Long: "run simulates one seed after the other. For each seed that breaks a promise (a red one), it prints the commands that\n" +
			"replay and shrink it. At the end it lists the faults that happened, and the marks that were reached. A mark that many\n" +
			"runs do not reach shows a gap in the simulated work or faults.\n" +
			"One process runs one simulation at a time; start several commands to use several cores.",
		Args: cli.Arguments(cobra.NoArgs),
	}
	d.flags(c)
	c.Flags().StringVar(&seeds, "seeds", "1..100", "the seeds, FIRST..LAST")
	c.Flags().DurationVar(&within, "within", 0, "start no further seed after this time; 0: no limit")
	c.Flags().BoolVar(&twice, "twice", false, "run each seed twice, and compare the runs")
	c.Flags().IntVar(&most, "stop-after", 10, "stop after this many red seeds")
	c.RunE = func(c *cobra.Command, _ []string) error {
		first, last, err := parseSeeds(seeds)
		if err != nil {
			return err
		}
		t := newTally(c.ErrOrStderr(), last-first+1)
		for seed := first; seed <= last && t.red < most && (within == 0 || time.Since(t.began) < within); seed++ {
			if err := t.run(c.OutOrStdout(), &d, seed, twice); err != nil {
				return err
			}
		}
		t.summary(c.OutOrStdout())
		if t.red > 0 {
			return broke
		}
		return nil
	}
	return c
}

// tally adds up the results of the runs.
type tally struct {
	began             time.Time
	seeds             uint64 // to run
	done              uint64
	red, acknowledged int
	events            int
	ran               time.Duration
	faults, marks     map[string]int

	to    io.Writer // for the progress
	bar   bool
	shown time.Time
}

func newTally(to io.Writer, seeds uint64) *tally {
	t := &tally{began: time.Now(), seeds: seeds, faults: map[string]int{}, marks: map[string]int{}, to: to, bar: cli.IsTerminal(to)}
	t.shown = t.began
	return t
}

// run simulates a seed, and prints the promise that it breaks, if any. If twice is set, it simulates the seed a
// second time, and reports if the two runs differ.
func (t *tally) run(out io.Writer, d *drawing, seed uint64, twice bool) error {
	p := brokersim.Draw(seed, d.nodes, d.during)
	o, err := brokersim.Play(p)
	if err != nil {
		return err
	}
	t.add(o)
	var went error
	if twice {
		again, err := brokersim.Play(p)
		if err != nil {
			return err
		}
		t.ran += again.Ran
		went = o.Same(again)
	}
	if o.Broken != nil || went != nil {
		t.red++
		t.clear()
		if o.Broken != nil {
			fmt.Fprintf(out, "%v\n", o.Broken)
		} else {
			fmt.Fprintf(out, "seed %d: %v\n", seed, went)
		}
		fmt.Fprintf(out, "  replay it: %s --trace\n  shrink it: %s\n", d.command("replay", seed), d.command("shrink", seed))
	}
	t.progress()
	return nil
}

func (t *tally) add(o *brokersim.Outcome) {
	t.done++
	t.ran += o.Ran
	t.acknowledged += o.Acknowledged
	t.events += o.Trace.Events
	for kind, n := range o.Faults {
		t.faults[kind] += n
	}
	for mark, n := range o.Marks {
		t.marks[mark] += n
	}
}

// progress shows the progress: on a terminal in one line that is updated, elsewhere as a line every minute.
func (t *tally) progress() {
	every := time.Minute
	if t.bar {
		every = 200 * time.Millisecond
	}
	if time.Since(t.shown) < every {
		return
	}
	t.shown = time.Now()
	took := time.Since(t.began)
	line := fmt.Sprintf("%s %d of %d seeds, %d red, %.1f h simulated in %v (%.0f to 1)",
		cli.Drawn(cli.Step{Done: int64(t.done), All: int64(t.seeds)}), t.done, t.seeds, t.red, t.ran.Hours(), took.Round(time.Second),
		t.ran.Seconds()/took.Seconds())
	if t.bar {
		fmt.Fprintf(t.to, "\r\x1b[K%s", line)
	} else {
		fmt.Fprintln(t.to, line)
	}
}

// clear removes the line with the progress.
func (t *tally) clear() {
	if t.bar {
		fmt.Fprint(t.to, "\r\x1b[K")
	}
}

func (t *tally) summary(out io.Writer) {
	t.clear()
	took := time.Since(t.began)
	fmt.Fprintf(out, "%d seeds, %d red: %.2f h simulated in %v (%.0f to 1), %d events (%.0f a second), %d records acknowledged\n",
		t.done, t.red, t.ran.Hours(), took.Round(100*time.Millisecond), t.ran.Seconds()/took.Seconds(), t.events,
		float64(t.events)/took.Seconds(), t.acknowledged)
	fmt.Fprintf(out, "\nfaults that happened\n")
	for _, kind := range slices.Sorted(maps.Keys(t.faults)) {
		fmt.Fprintf(out, "%9d  %s\n", t.faults[kind], kind)
	}
	fmt.Fprintf(out, "\nmarks that were reached\n")
	never := 0
	for _, mark := range brokersim.Marks() {
		if t.marks[mark] == 0 {
			never++
			continue
		}
		fmt.Fprintf(out, "%9d  %s\n", t.marks[mark], mark)
	}
	if never > 0 {
		fmt.Fprintf(out, "\nmarks that were NOT reached\n")
		for _, mark := range brokersim.Marks() {
			if t.marks[mark] == 0 {
				fmt.Fprintf(out, "%9s  %s\n", "never", mark)
			}
		}
	}
}
