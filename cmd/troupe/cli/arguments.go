package cli

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/troupe/input"
)

// Arguments reports a wrong number of arguments as misuse, like a wrong flag.
func Arguments(check cobra.PositionalArgs) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		if err := check(c, args); err != nil {
			return Misusef("%w; usage: %s", err, c.UseLine())
		}
		return nil
	}
}

// HoldsCommands checks the arguments of a command that only has subcommands: any argument is the misspelt name of
// one.
func HoldsCommands(c *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	if advice, ok := CommandAdvice[strings.TrimSpace(PathOf(c)+" "+args[0])]; ok {
		return Misusef("unknown command %q for %q: %s", args[0], c.CommandPath(), advice)
	}
	var names []string
	for _, sub := range c.Commands() {
		if sub.IsAvailableCommand() {
			names = append(names, sub.Name())
		}
	}
	if near := input.Nearest(args[0], names, min(2, (len(args[0])+1)/3)); near != "" {
		return Misusef("unknown command %q for %q; did you mean %q?", args[0], c.CommandPath(), near)
	}
	return Misusef("unknown command %q for %q", args[0], c.CommandPath())
}

// Unlisted hides a command that exists under this name only for the users of other tools.
func Unlisted(c *cobra.Command) *cobra.Command {
	c.Hidden = true
	return c
}

// PathOf returns the name of a command without that of the program: "topic list", and "" for the root.
func PathOf(c *cobra.Command) string {
	_, path, _ := strings.Cut(c.CommandPath(), " ")
	return path
}
