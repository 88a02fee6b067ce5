package flagcheck

import (
	"cmp"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/input"
)

// pathPlaceholder matches what the help calls the value of a flag, or an argument, that is a path. Nothing else declares one.
var pathPlaceholder = lazyregexp.New(`(?i)\b(file|dir|directory|path)\b`)

// GuardPathArguments makes a command and its subcommands reject a URL in place of a path among their arguments.
func GuardPathArguments(c *cobra.Command) {
	for _, sub := range c.Commands() {
		GuardPathArguments(sub)
	}
	if c.Args != nil {
		c.Args = cobra.MatchAll(checkPathArguments, c.Args)
	}
}

// GuardPathFlags does the same for their flags, also where any arguments are allowed.
func GuardPathFlags(c *cobra.Command) {
	for _, sub := range c.Commands() {
		GuardPathFlags(sub)
	}
	if c.Args == nil {
		c.Args = cobra.ArbitraryArgs
	}
	c.Args = cobra.MatchAll(func(c *cobra.Command, _ []string) error { return CheckPathFlags(c.Flags(), nil) }, c.Args)
}

func checkPathArguments(c *cobra.Command, args []string) error {
	usage, _, _ := strings.Cut(c.Use, " --")
	placeholders := strings.Fields(usage)
	for i, arg := range args {
		name := pathPlaceholder.FindString(placeholders[min(i+1, len(placeholders)-1)]) // the last one may repeat
		if err := input.CheckPath(arg); err != nil && name != "" {
			return cli.Misusef("invalid %s: %w", name, err)
		}
	}
	return nil
}

// CheckPathFlags checks the values in force. One that no flag gave is from the environment, unless origins has another source.
func CheckPathFlags(flags *pflag.FlagSet, origins map[string]cli.Origin) (first error) {
	flags.VisitAll(func(f *pflag.Flag) {
		if placeholder, _ := pflag.UnquoteUsage(f); !pathPlaceholder.MatchString(placeholder) {
			return
		}
		name, paths := "--"+f.Name, []string{f.Value.String()}
		if !f.Changed {
			name = f.Name + " from " + string(cmp.Or(origins[f.Name], cli.FromEnvironment(f.Name)))
		}
		if list, ok := f.Value.(pflag.SliceValue); ok {
			paths = input.Split(strings.Join(list.GetSlice(), ","), ",")
		}
		for _, path := range paths {
			if err := input.CheckPath(path); err != nil && first == nil {
				first = cli.Misusef("invalid %s: %w", name, err)
			}
		}
	})
	return first
}
