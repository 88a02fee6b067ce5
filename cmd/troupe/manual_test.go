package main

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/test/manual"
)

// manualRoot returns the commands, as they are without environment variables.
func manualRoot(args ...string) *cobra.Command {
	root := rootCommand(cli.Shell{Lookup: func(string) (string, bool) { return "", false }}, args...)
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	return root
}

// manualPages returns all pages that show commands.
func manualPages(t *testing.T) []manual.Page {
	return append(manual.Pages(t), manual.Read(t, "cmd/troupe/packaging/helm/troupe/README.md"))
}

// parseCommandLine checks the arguments of troupe as far as that is possible without running the command.
func parseCommandLine(args []string) error {
	c, rest, err := manualRoot(args...).Find(args)
	if err != nil {
		return err
	}
	c.InitDefaultHelpFlag()
	if err := c.ParseFlags(rest); err != nil || c.Flags().Changed("help") {
		return err
	}
	if c.HasSubCommands() && c.Flags().NArg() > 0 {
		return fmt.Errorf("unknown command %q", c.Flags().Arg(0))
	}
	return errors.Join(c.ValidateArgs(c.Flags().Args()), c.ValidateRequiredFlags(), c.ValidateFlagGroups())
}

var indentedCommand = regexp.MustCompile(`(?m)^    (?:.*\| )?troupe .*$`)

//troupe:norace
func TestCommandLinesOfTheManualParse(t *testing.T) {
	count := 0
	for _, page := range manualPages(t) {
		indented := manual.Example{Path: page.Path, Language: "sh", Text: strings.Join(indentedCommand.FindAllString(page.Prose, -1), "\n")}
		for _, e := range append(page.Examples, indented) {
			if !slices.Contains([]string{"sh", "bash", "shell", ""}, e.Language) {
				continue
			}
			for _, line := range e.Lines() {
				for _, args := range line.Calls("troupe") {
					count++
					if err := parseCommandLine(args); err != nil {
						t.Errorf("%s: %s: %v", e, line.Text, err)
					}
				}
			}
		}
	}
	if count < 80 {
		t.Errorf("got %d command lines in the manual, want at least 80", count)
	}
}

func TestInvalidCommandLinesDoNotParse(t *testing.T) {
	for _, line := range []string{"nothing", "topic nothing", "topic create", "topic list --nothing", "serve --node-id one"} {
		if parseCommandLine(strings.Fields(line)) == nil {
			t.Errorf("troupe %s: got no error, want one", line)
		}
	}
}

var (
	commandInText = regexp.MustCompile("`troupe ([^`]+)`")
	flagInText    = regexp.MustCompile("`--([a-z-]+)")
	commandName   = regexp.MustCompile(`^[a-z][a-z-]*$`)
)

// Commands in sentences are incomplete, so only their names and those of their flags are looked up.
func TestCommandsInTheManualsTextExist(t *testing.T) {
	root := manualRoot()
	for _, page := range manualPages(t) {
		for _, m := range commandInText.FindAllStringSubmatch(page.Prose, -1) {
			c, rest, _ := root.Find(strings.Fields(m[1]))
			if c.HasSubCommands() && len(rest) > 0 && commandName.MatchString(rest[0]) {
				t.Errorf("%s: %s: unknown command %q", page.Path, m[0], rest[0])
			}
			c.InitDefaultHelpFlag()
			for _, word := range rest {
				if word == "--" { // another program follows
					break
				}
				name, isFlag := strings.CutPrefix(word, "--")
				if name, _, _ = strings.Cut(name, "="); isFlag && c.Flag(name) == nil {
					t.Errorf("%s: %s: unknown flag --%s", page.Path, m[0], name)
				}
			}
		}
	}
}

// foreignFlags are the flags of other programs that a page names.
var foreignFlags = map[string][]string{
	"docs/deploy/kubernetes.md":    {"no-hooks", "atomic"},
	"docs/reference/containers.md": {"add-config", "add-config-file", "feature", "bootstrap-controller"},
	"docs/reference/releases.md":   {"reuse-values"},
	"docs/start/drop-in.md":        {"zookeeper", "authorizer-properties"},
}

func TestFlagsInTheManualsTextExist(t *testing.T) {
	known := pflag.NewFlagSet("", pflag.ContinueOnError)
	for todo := []*cobra.Command{manualRoot()}; len(todo) > 0; todo = append(todo[1:], todo[0].Commands()...) {
		todo[0].InitDefaultHelpFlag()
		todo[0].Flags().VisitAll(func(f *pflag.Flag) {
			if known.Lookup(f.Name) == nil {
				known.Bool(f.Name, false, "")
			}
		})
	}
	for _, page := range manualPages(t) {
		for _, m := range flagInText.FindAllStringSubmatch(page.Prose, -1) {
			if known.Lookup(m[1]) == nil && !slices.Contains(foreignFlags[page.Path], m[1]) {
				t.Errorf("%s names --%s, which no command has: correct it, or add it to foreignFlags", page.Path, m[1])
			}
		}
	}
}

func TestManualStatesTheDefaultsOfListeners(t *testing.T) {
	page := manual.Read(t, "docs/deploy/configuration.md")
	serve, _, err := manualRoot().Find([]string{"serve"})
	if err != nil {
		t.Fatal(err)
	}
	for _, listener := range []string{"kafka", "peer", "nats-routes", "nats", "nats-websocket", "http"} {
		row := "| `--" + listener + "` | " + strings.Trim(serve.Flag(listener).DefValue, "[]") + " |"
		if !strings.Contains(page.Text, row) {
			t.Errorf("%s lacks %q", page.Path, row)
		}
	}
}
