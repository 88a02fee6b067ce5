package sim

import (
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/test/brokersim"
)

func replayCommand() *cobra.Command {
	var d drawing
	var trace bool
	c := &cobra.Command{
		Use:   "replay SEED|FILE",
		Short: "Simulate one seed, or the plan in a file",
		Long: "replay simulates one plan and prints the result. If a promise was broken, it also prints the last events; with --trace\n" +
			"it prints all events.",
		Args: cli.Arguments(cobra.ExactArgs(1)),
	}
	d.flags(c)
	c.Flags().BoolVar(&trace, "trace", false, "print all events")
	c.RunE = func(c *cobra.Command, args []string) error {
		p, err := d.plan(args[0])
		if err != nil {
			return err
		}
		var opts []brokersim.Option
		if trace {
			opts = append(opts, brokersim.To(c.OutOrStdout()))
		}
		o, err := brokersim.Play(p, opts...)
		if err != nil {
			return err
		}
		return printOutcome(c.OutOrStdout(), p, o, trace)
	}
	return c
}

// shownLines is how many of the last events are printed when a promise was broken.
const shownLines = 60

func printOutcome(out io.Writer, p *brokersim.Plan, o *brokersim.Outcome, traced bool) error {
	if o.Broken == nil {
		fmt.Fprintf(out, "seed %d: every promise held; %d events in %v, trace %016x\n", p.Seed, o.Trace.Events, o.Ran, o.Trace.Sum)
		return nil
	}
	if !traced {
		fmt.Fprintf(out, "the last events:\n%s\n", o.Trace.Last(shownLines))
	}
	fmt.Fprintln(out, o.Broken)
	return broke
}

func planCommand() *cobra.Command {
	var d drawing
	c := &cobra.Command{
		Use:   "plan SEED",
		Short: "Print the plan of a seed, to edit and replay it",
		Args:  cli.Arguments(cobra.ExactArgs(1)),
	}
	d.flags(c)
	c.RunE = func(c *cobra.Command, args []string) error {
		p, err := d.plan(args[0])
		if err != nil {
			return err
		}
		_, err = fmt.Fprint(c.OutOrStdout(), p)
		return err
	}
	return c
}

func shrinkCommand() *cobra.Command {
	var d drawing
	var plays int
	var to string
	c := &cobra.Command{
		Use:   "shrink SEED|FILE",
		Short: "Find the smallest plan that breaks the same promise",
		Long: "shrink removes time, work, faults and nodes from a plan, and simplifies its settings, as long as the same promise is\n" +
			"broken. The smallest plan is printed, or written to a file. The tests run the plans in test/brokersim/testdata/plans.",
		Args: cli.Arguments(cobra.ExactArgs(1)),
	}
	d.flags(c)
	c.Flags().IntVar(&plays, "plays", 400, "simulate at most this many plans")
	c.Flags().StringVarP(&to, "output", "o", "", "the `FILE` to write the plan to")
	c.RunE = func(c *cobra.Command, args []string) error {
		p, err := d.plan(args[0])
		if err != nil {
			return err
		}
		small, o, err := brokersim.Shrink(p, plays, func(p *brokersim.Plan, v *brokersim.Violation) {
			fmt.Fprintf(c.ErrOrStderr(), "%d faults on %d nodes in %v: %s\n", len(p.Faults), p.Nodes, p.For, v.Checker)
		})
		if err != nil {
			return err
		}
		text := fmt.Sprintf("# Found by seed %d: it broke %q.\n# %s\n%s", p.Seed, o.Broken.Checker,
			strings.ReplaceAll(o.Broken.What, "\n", "\n# "), small)
		if to == "" {
			_, err = fmt.Fprint(c.OutOrStdout(), text)
		} else if err = os.WriteFile(to, []byte(text), 0o644); err == nil {
			_, err = fmt.Fprintf(c.OutOrStdout(), "written to %s; see it with: troupe sim replay %s --trace\n", to, to)
		}
		return err
	}
	return c
}
