package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/troupe/troupe/cmd/troupe/cli"
)

// leakedDefault matches a default that is only how the program stores "not given", or one that contradicts the description before it.
var leakedDefault = regexp.MustCompile(`\(default\s+(-\d\w*|\[\]|map\[\]|0s?|false|""|<nil>)\)|\(default:[^()]*\)\s+\(default\s`)

func TestEveryHelpBeginsWithItsSummaryAndLeaksNoDefault(t *testing.T) {
	root := rootCommand(cli.Shell{Lookup: func(string) (string, bool) { return "", false }})
	for _, c := range append(listedCommands(root), root) {
		help := runShell(t, nil, "", append(strings.Fields(c.CommandPath())[1:], "--help")...)
		if first, _, _ := strings.Cut(help, "\n"); first != c.Short || first == "" {
			t.Errorf("%s: got the first line %q, want the summary %q", c.CommandPath(), first, c.Short)
		}
		if leaked := leakedDefault.FindString(help); leaked != "" {
			t.Errorf("%s: got %q in the help, want the description to say what applies without the flag", c.CommandPath(), leaked)
		}
	}
}
