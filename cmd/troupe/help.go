package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/troupe/troupe/cmd/troupe/cli"
)

// helpWidth is the column at which the descriptions of flags are wrapped.
const helpWidth = 120

// commandSections groups the commands of the root's help.
var commandSections = []struct{ title, names string }{
	{"Run a broker", "local serve config"},
	{"Topics and records", "topic produce consume lookup schema group queue streams txn"},
	{"Operate a cluster", "cluster top partition log storage migrate import link"},
	{"Security", "user acl token quota bounds cert"},
	{"Test and measure", "perf sim"},
}

// connectionFlags say where a cluster is and how to authenticate there.
var connectionFlags = append([]string{"bootstrap", "operator", "registry", "timeout"}, cli.CredentialFlags...)

// printHelp begins with the summary of a command. Cobra prints that only if there is no longer description.
func printHelp(c *cobra.Command, _ []string) {
	fmt.Fprintf(c.OutOrStdout(), "%s\n\n", c.Short)
	if c.Long != "" {
		fmt.Fprintf(c.OutOrStdout(), "%s\n\n", strings.TrimSpace(c.Long))
	}
	fmt.Fprint(c.OutOrStdout(), c.UsageString())
}

// printUsage prints the help of a command after its description. It leaves out the spellings of other tools.
func printUsage(c *cobra.Command) error {
	w := c.OutOrStderr()
	usage := c.UseLine()
	if c.HasAvailableSubCommands() {
		usage = c.CommandPath() + " COMMAND"
	}
	fmt.Fprintf(w, "Usage:\n  %s\n", usage)
	if c.HasExample() {
		fmt.Fprintf(w, "\nExamples:\n%s\n", c.Example)
	}
	printCommands(w, c)
	own, connection := &pflag.FlagSet{SortFlags: true}, &pflag.FlagSet{}
	if c.Flags().Lookup("tls-ca") != nil {
		for _, name := range connectionFlags {
			if f := c.Flags().Lookup(name); f != nil {
				connection.AddFlag(f)
			}
		}
	}
	c.InheritedFlags() // adds them to Flags
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if connection.Lookup(f.Name) == nil {
			own.AddFlag(f)
		}
	})
	if own.HasAvailableFlags() {
		fmt.Fprintf(w, "\nFlags:\n%s", describeFlags(own))
	}
	if connection.HasAvailableFlags() {
		fmt.Fprintf(w, "\nConnection flags:\n%s", describeFlags(connection))
	}
	if c.HasAvailableSubCommands() {
		fmt.Fprintf(w, "\nRun `%s COMMAND --help` for the flags of a command.\n", c.CommandPath())
	}
	return nil
}

// printCommands lists the subcommands, those of the root in sections.
func printCommands(w io.Writer, c *cobra.Command) {
	rest := slices.DeleteFunc(slices.Clone(c.Commands()), func(sub *cobra.Command) bool { return sub.Hidden })
	list := func(title string, commands []*cobra.Command) {
		if len(commands) > 0 {
			fmt.Fprintf(w, "\n%s:\n", title)
		}
		for _, sub := range commands {
			fmt.Fprintf(w, "  %-*s %s\n", sub.NamePadding(), sub.Name(), sub.Short)
		}
	}
	if c.HasParent() {
		list("Commands", rest)
		return
	}
	for _, section := range commandSections {
		var commands []*cobra.Command
		for _, name := range strings.Fields(section.names) {
			if i := slices.IndexFunc(rest, func(sub *cobra.Command) bool { return sub.Name() == name }); i >= 0 {
				commands = append(commands, rest[i])
				rest = slices.Delete(rest, i, i+1)
			}
		}
		list(section.title, commands)
	}
	list("Other commands", rest)
}

// describeFlags formats flags in two columns. pflag aligns them by bytes, so an ellipsis has to be as wide as it is long.
func describeFlags(flags *pflag.FlagSet) string {
	shown := &pflag.FlagSet{SortFlags: flags.SortFlags}
	flags.VisitAll(func(f *pflag.Flag) {
		one := *f
		if hasNoDefault(f) {
			one.Value, one.DefValue = unset{f.Value}, ""
		}
		shown.AddFlag(&one)
	})
	return strings.ReplaceAll(shown.FlagUsagesWrapped(helpWidth), "…", "...")
}

// hasNoDefault reports whether a flag's initial value only stands for "not given". Its description then says what applies.
func hasNoDefault(f *pflag.Flag) bool {
	return slices.Contains([]string{"false", "0", "0s", "[]", "-1"}, f.DefValue)
}

// unset is a value for which pflag prints no default.
type unset struct{ pflag.Value }

func (unset) String() string { return "" }
