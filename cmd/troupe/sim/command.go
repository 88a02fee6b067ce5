package sim

import (
	"fmt"
	"os"
	"runtime/debug"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/headroom"
	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/test/brokersim"
)

func Command(cli.Shell) *cobra.Command {
	c := &cobra.Command{
		Use:   "sim",
		Short: "Search a consumer for bugs, or simulate clusters from a seed",
		Long: "sim app tests your own consumer under faults.\n" +
			"The other commands run the broker's own code as a cluster in this process, on virtual time, with simulated links and\n" +
			"disks, and with faults that follow from a seed. Checkers verify the broker's promises all the time.\n" +
			"The same seed always gives the same run. Its plan of work and faults is a text, which can be printed, edited, and\n" +
			"replayed from a file.",
		Args: cli.HoldsCommands,
		RunE: func(c *cobra.Command, _ []string) error { return c.Help() },
		PersistentPreRun: func(*cobra.Command, []string) {
			headroom.Stop()
			if os.Getenv("GOGC") == "" {
				// A simulation creates much garbage and has a small live heap. This saves a third of its time.
				debug.SetGCPercent(400)
			}
		},
	}
	c.AddCommand(appCommand(), runCommand(), replayCommand(), shrinkCommand(), planCommand())
	return c
}

// drawing holds the flags that determine, together with a seed, the plan of a simulation.
type drawing struct {
	during time.Duration
	nodes  int
}

func (d *drawing) flags(c *cobra.Command) {
	c.Flags().DurationVar(&d.during, "for", time.Minute, "duration of the work and the faults, in virtual time")
	c.Flags().IntVar(&d.nodes, "nodes", 0, "number of nodes; 0: it depends on the seed")
}

// command returns the command line that uses the same plan.
func (d *drawing) command(verb string, seed uint64) string {
	line := fmt.Sprintf("troupe sim %s %d --for %v", verb, seed, d.during)
	if d.nodes != 0 {
		line += fmt.Sprint(" --nodes ", d.nodes)
	}
	return line
}

// plan returns the plan of a seed, or the one in a file.
func (d *drawing) plan(arg string) (*brokersim.Plan, error) {
	if seed, err := strconv.ParseUint(arg, 10, 64); err == nil {
		return brokersim.Draw(seed, d.nodes, d.during), nil
	}
	text, err := input.ReadAnyTextFile(arg)
	if err != nil {
		return nil, fmt.Errorf("reading the plan to simulate: %w; give a seed, or the file of a plan", err)
	}
	return brokersim.ParsePlan(text)
}

// parseSeeds parses FIRST..LAST, or a single seed.
func parseSeeds(text string) (first, last uint64, err error) {
	from, to, is := strings.Cut(text, "..")
	if !is {
		to = from
	}
	if first, err = strconv.ParseUint(from, 10, 64); err == nil {
		last, err = strconv.ParseUint(to, 10, 64)
	}
	if err != nil || last < first {
		return 0, 0, cli.Misusef("--seeds %s: seeds are a number, or FIRST..LAST", text)
	}
	return first, last, nil
}

// broke is the error of a command that has already reported which promise was broken.
var broke = &cli.ExitError{Code: cli.ExitFailed}
