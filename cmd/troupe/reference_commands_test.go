package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/troupe/troupe/cmd/troupe/cli"
)

// A flag is described once for all commands if this many have it with the same meaning.
const commonFrom = 15

func commandReference(_ *testing.T, page *markdown) {
	commands := listedCommands(rootCommand(cli.Shell{Lookup: func(string) (string, bool) { return "", false }}))
	page.block("# Commands")
	page.block("Every command of `troupe`, as `--help` describes it.")
	var index, common [][]string
	uses := map[string]int{}
	for _, c := range commands {
		if c.Parent() == c.Root() {
			index = append(index, commandRow(c))
		}
		for _, f := range listedFlags(c) {
			row := flagRow(f)
			if uses[fmt.Sprint(row)]++; uses[fmt.Sprint(row)] == commonFrom {
				common = append(common, row)
			}
		}
	}
	page.table("command | purpose", index)
	page.block("## Exit codes")
	page.table("code | meaning", [][]string{
		{fmt.Sprint(cli.ExitDone), "success"},
		{fmt.Sprint(cli.ExitFailed), "the command was valid, and has failed"},
		{fmt.Sprint(cli.ExitMisused), "an invalid command, flag, argument or setting"},
		{fmt.Sprint(cli.ExitStorage), "`serve`: a sync has failed, so the data on the disk can't be trusted"},
		{fmt.Sprint(cli.ExitUnmet),
			"`produce`: the [condition](../build/conditional-writes.md) does not hold; `lookup`: the key is absent"},
		{fmt.Sprint(cli.ExitBrokenPipe), "standard output is a pipe that was closed, as by `head`"},
	})
	page.block("A command that exits with 0 has done or listed all that it names. One that fails in part prints what it has changed, " +
		"and a list\nthat lacks the rows of a node prints the rest; both exit with 1. Removing an ACL, a quota, a bound or a config that " +
		"is not set\nsucceeds, and the command names it.")
	page.block("## Values")
	page.block("An empty name or selector is an error, since it usually comes from a variable that is not set. So are two different " +
		"values for a\nflag that takes one. The [settings of a node](configs.md#node-settings) are an exception: a later flag overrides\n" +
		"an earlier one, and an empty flag overrides the variable and the file. An empty flag " +
		"for credentials also overrides its variable.")
	page.block("`--timeout` limits each wait for the cluster, and not the whole command. While other nodes respond, a command gives up " +
		"on a frozen\nnode after a third of the timeout.")
	page.block("## Common flags")
	page.block("Each command names those that it has. An environment variable in parentheses supplies the default.")
	slices.SortFunc(common, slices.Compare)
	page.table("flag | default | meaning", common)
	for _, c := range commands {
		describeCommand(page, c, func(f *pflag.Flag) bool { return uses[fmt.Sprint(flagRow(f))] >= commonFrom })
	}
}

// commandTree returns a command and all commands below it.
func commandTree(c *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{c}
	for _, sub := range c.Commands() {
		all = append(all, commandTree(sub)...)
	}
	return all
}

// listedCommands returns the commands below a command that its help lists.
func listedCommands(c *cobra.Command) (all []*cobra.Command) {
	for _, sub := range c.Commands() {
		if sub.IsAvailableCommand() {
			all = append(append(all, sub), listedCommands(sub)...)
		}
	}
	return all
}

func listedFlags(c *cobra.Command) (all []*pflag.Flag) {
	c.InheritedFlags() // adds them to Flags
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden && f.Name != "help" {
			all = append(all, f)
		}
	})
	return all
}

func commandRow(c *cobra.Command) []string {
	return []string{fmt.Sprintf("[`%s`](#%s)", c.CommandPath(), strings.ReplaceAll(c.CommandPath(), " ", "-")), asProse(c.Short)}
}

// flagRow returns a flag's spelling, default and meaning.
func flagRow(f *pflag.Flag) []string {
	value, usage := pflag.UnquoteUsage(f)
	name := "--" + f.Name
	if f.Shorthand != "" {
		name = "-" + f.Shorthand + ", " + name
	}
	if value != "" && f.NoOptDefVal != "" {
		name += "[=" + value + "]"
		usage += "; without a value, " + f.NoOptDefVal
	} else if value != "" {
		name += " " + value
	}
	preset := f.DefValue
	if _, isList := f.Value.(pflag.SliceValue); isList {
		preset = strings.Trim(preset, "[]")
	}
	if hasNoDefault(f) {
		preset = ""
	}
	return []string{asCode(name), asCode(preset), asProse(usage)}
}

var indentation = regexp.MustCompile(`(?m)^  `)

func describeCommand(page *markdown, c *cobra.Command, isCommon func(*pflag.Flag) bool) {
	page.block("%s %s", strings.Repeat("#", 1+strings.Count(c.CommandPath(), " ")), c.CommandPath())
	page.block("%s.", asProse(c.Short))
	var subcommands, own [][]string
	for _, sub := range listedCommands(c) {
		subcommands = append(subcommands, commandRow(sub))
	}
	if len(subcommands) == 0 {
		page.fenced("text", c.UseLine())
	}
	for paragraph := range strings.SplitSeq(c.Long, "\n\n") {
		if indentation.MatchString(paragraph) {
			page.fenced("text", paragraph)
		} else if paragraph != "" {
			page.block("%s", asProse(paragraph))
		}
	}
	if len(c.Aliases) > 0 {
		page.block("Aliases: `%s`.", strings.Join(c.Aliases, "`, `"))
	}
	if c.Example != "" {
		page.fenced("sh", indentation.ReplaceAllString(c.Example, ""))
	}
	page.table("command | purpose", subcommands)
	var common []string
	hasSettings := !slices.ContainsFunc(nodeSettings(), func(f *pflag.Flag) bool { return c.Flag(f.Name) == nil })
	if hasSettings {
		page.block("It has a flag for each [node setting](configs.md#node-settings).")
	}
	for _, f := range listedFlags(c) {
		switch {
		case hasSettings && slices.ContainsFunc(nodeSettings(), func(setting *pflag.Flag) bool { return setting.Name == f.Name }):
		case isCommon(f):
			common = append(common, "`--"+f.Name+"`")
		default:
			own = append(own, flagRow(f))
		}
	}
	page.table("flag | default | meaning", own)
	if len(common) > 0 {
		page.block("[Common flags](#common-flags): %s.", strings.Join(common, ", "))
	}
}
