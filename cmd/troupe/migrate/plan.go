package migrate

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/mirror/importer"
	"github.com/troupe/troupe/gateway/mirror/waves"
)

func planCommand(s cli.Shell) *cobra.Command {
	var m migrating
	c := &cobra.Command{
		Use:   "plan --from HOST:PORT",
		Short: "Show which topics and groups belong together, in which order they can move, and what still writes to the source",
		Long: "The applications are a proposal, from the source's ACLs, producers, group offsets and the names of Kafka Streams. The\n" +
			"command also shows what has moved, and the broker settings that differ here. It changes nothing.",
		Example: "  troupe migrate plan --from old:9092 --from-config old.properties",
		Args:    cli.Arguments(cobra.NoArgs),
	}
	c.RunE = func(c *cobra.Command, _ []string) error {
		return m.with(c, func(ctx context.Context, migration *waves.Migration) error {
			plan, err := migration.Plan(ctx)
			if err != nil {
				return printableError(err)
			}
			if m.AsJSON {
				return cli.PrintJSON(c.OutOrStdout(), plan)
			}
			cli.PrintWarnings(c.ErrOrStderr(), plan.Warnings)
			return m.printPlan(c.OutOrStdout(), plan)
		})
	}
	s.OperatorFlags(c, &m.Operator)
	m.sourceFlags(c)
	return c
}

func (m *migrating) printPlan(out io.Writer, p *waves.Plan) error {
	rows := [][]string{{"WAVE", "APPLICATION", "STATE", "GROUPS", "READS", "WRITES"}}
	list := func(names []string) string { return cmp.Or(cli.Printable(cli.SomeOf(names), ""), "-") }
	var written, configs, next []string
	for _, a := range p.Applications {
		wave := "-"
		if a.Wave > 0 {
			wave = fmt.Sprint(a.Wave)
		}
		rows = append(rows, []string{wave, a.Name, string(a.State), list(a.Groups), list(a.Reads), list(a.Topics)})
		if a.Wave <= 1 && a.State != importer.Moved {
			next = append(next, m.commandFor(a))
		}
	}
	for _, w := range p.Written {
		line := fmt.Sprintf("%s: %s in %s", w.Topic, wording.Counted(w.Offsets, "offset"), m.watch)
		if w.Moved {
			line = fmt.Sprintf("%s: %s AFTER ITS MOVE, missing here", w.Topic, wording.Counted(w.Offsets, "offset"))
		}
		if len(w.Writers) > 0 {
			line += " (" + cli.SomeOf(w.Writers) + ")"
		}
		written = append(written, line)
	}
	for _, d := range p.BrokerConfigs {
		configs = append(configs, d.String())
	}
	if err := cli.Table(out, rows); err != nil {
		return err
	}
	printSection(out, "still written in the source", written)
	printSection(out, "not copied yet", p.Uncopied)
	printSection(out, "different here", configs)
	printSection(out, "users without a password here, for `troupe user import`", p.Users)
	printSection(out, "next, each after you have stopped the application", next)
	return nil
}

func printSection(out io.Writer, heading string, lines []string) {
	if len(lines) > 0 {
		fmt.Fprintf(out, "\n%s:\n", heading)
	}
	for _, line := range lines {
		fmt.Fprintln(out, " ", cli.Printable(line, ""))
	}
}

// commandFor returns the command that moves an application, or finishes its way back.
func (m *migrating) commandFor(a waves.Application) string {
	words := []string{"troupe migrate move", a.Name}
	add := func(flag string, values ...string) {
		for _, value := range values {
			words = append(words, "--"+flag, cli.ShellWord(value))
		}
	}
	if a.State == importer.MovingBack || a.State == importer.Rewinding {
		words[0] = "troupe migrate back"
	} else {
		add("group", a.Groups...)
		add("topic", a.Topics...)
	}
	for _, name := range []string{"from", "from-config", "bootstrap", "operator", "client-config"} {
		if f := m.Flags.Lookup(name); f.Changed {
			add(name, f.Value.String())
		}
	}
	return strings.Join(words, " ")
}
