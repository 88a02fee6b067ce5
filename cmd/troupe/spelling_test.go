package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/flagcheck"
	"github.com/troupe/troupe/cmd/troupe/spellings"
	"github.com/troupe/troupe/test/manual"
)

// meaningOf returns the command of a command line, and the values of the flags that its help lists.
func meaningOf(t *testing.T, line string) string {
	t.Helper()
	args := strings.Fields(line)
	c, rest, err := manualRoot(args...).Find(args)
	if err == nil {
		err = c.ParseFlags(rest)
	}
	if err == nil {
		err = c.ValidateArgs(c.Flags().Args())
	}
	if err != nil {
		t.Errorf("troupe %s: %v", line, err)
	}
	meaning := cli.PathOf(c)
	if c.Hidden {
		meaning = c.Name()
	}
	c.Flags().Visit(func(f *pflag.Flag) {
		if !f.Hidden {
			meaning += fmt.Sprintf(" --%s=%s", f.Name, f.Value)
		}
	})
	return meaning
}

func TestSpellingsInTheManualWorkOrNameOurs(t *testing.T) {
	_, section, _ := strings.Cut(manual.Read(t, "docs/reference/other-tools.md").Prose, "\n## Coming from")
	section += manual.Read(t, "cmd/troupe/testdata/rejected-spellings.txt").Text
	rows := regexp.MustCompile("(?m)^\\| (?:all|rpk|kcat|Kafka) \\| `([^`]+)` \\| `([^`]+)` \\|").FindAllStringSubmatch(section, -1)
	if len(rows) < 30 {
		t.Fatalf("got %d rows, want at least 30", len(rows))
	}
	for _, row := range rows {
		if typed, works := strings.CutPrefix(row[1], "troupe "); works {
			if got, want := meaningOf(t, typed), meaningOf(t, strings.TrimPrefix(row[2], "troupe ")); got != want {
				t.Errorf("%s: got %s, want %s", row[1], got, want)
			}
			continue
		}
		// The missing file keeps a command that is wrongly accepted from connecting.
		got := runShell(t, map[string]string{"TROUPE_CLIENT_CONFIG": "missing"}, "", strings.Fields(row[1])...)
		if !strings.Contains(got, row[2]) || !strings.HasSuffix(got, "exit 2\n") || strings.Contains(got, "secret") {
			t.Errorf("troupe %s: got %q, want exit code 2 and an error that names %s", row[1], got, row[2])
		}
	}
}

// A renamed command or flag must not turn a spelling off silently.
func TestSpellingsReferToCommandsAndFlagsThatExist(t *testing.T) {
	root := manualRoot()
	for _, path := range slices.Concat(cli.SortedKeys(spellings.CommandSpellings), cli.SortedKeys(spellings.CommandAliases)) {
		c, _, _ := root.Find(strings.Fields(path))
		if cli.PathOf(c) != path {
			t.Errorf("spellings of %q: got the command %q, want that one", path, cli.PathOf(c))
		}
		for _, s := range spellings.CommandSpellings[path] {
			if f := c.Flags().Lookup(s.Needs); s.Needs != "" && (f == nil || f.Hidden) {
				t.Errorf("troupe %s %s: got no flag --%s, want one", path, s.Names, s.Needs)
			}
		}
	}
	for path, advice := range cli.CommandAdvice {
		if _, rest, _ := root.Find(strings.Fields(path)); len(rest) != 1 {
			t.Errorf("advice for %q: got the unknown words %q, want the last one", path, rest)
		}
		for _, named := range regexp.MustCompile("`troupe ([^`]+)`").FindAllStringSubmatch(advice, -1) {
			if c, rest, _ := root.Find(strings.Fields(named[1])); c.HasSubCommands() && len(rest) > 0 {
				t.Errorf("advice for %q: got %s, want a command that exists", path, named[0])
			}
		}
	}
}

func TestVersionFlagPrintsWhatTheCommandPrints(t *testing.T) {
	if got, want := runShell(t, nil, "", "--version"), runShell(t, nil, "", "version"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

//troupe:norace
func TestHelpSetsConnectionFlagsApartAndHidesSpellings(t *testing.T) {
	for _, c := range commandTree(manualRoot()) {
		own, connection, _ := strings.Cut(c.UsageString(), "\nConnection flags:\n")
		c.Flags().VisitAll(func(f *pflag.Flag) {
			listed := regexp.MustCompile(`(?m)^  (-., |    )--` + regexp.QuoteMeta(f.Name) + ` `)
			connects := c.Flags().Lookup("client-config") != nil && slices.Contains(connectionFlags, f.Name)
			got := [2]bool{listed.MatchString(own), listed.MatchString(connection)}
			want := [2]bool{!connects && !f.Hidden, connects && !f.Hidden}
			if got != want {
				t.Errorf("%s --%s among the flags and the connection flags: got %v, want %v", c.CommandPath(), f.Name, got, want)
			}
		})
	}
	_, other, _ := strings.Cut(runShell(t, nil, "", "--help"), "Other commands:\n")
	other, _, _ = strings.Cut(other, "\n\n")
	if got := strings.Count(other, "\n") + 1; got != 3 {
		t.Errorf("got these other commands, want only completion, help and version; add yours to commandSections:\n%s", other)
	}
}

// What a spelling translates to can depend on its value, and a command may lack that flag.
//
//troupe:norace
func TestEverySpellingIsAcceptedOrRejectedByEveryCommand(t *testing.T) {
	values := strings.Fields(`1 -1 a json text end beginning stored 1:2 :end @1 s@1 e@1 %s %k%v read_committed print.key=true parse.key=true
		key.separator=: brokers=a admin.hosts=a registry.hosts=a user=a tls.ca=a tls.cert=a tls.key=a true`)
	for _, c := range commandTree(manualRoot()) {
		c.Flags().VisitAll(func(f *pflag.Flag) {
			if _, spelled := f.Value.(flagcheck.Forwarder); !spelled {
				return
			}
			for _, value := range values {
				if p := panicOf(func() { _ = f.Value.Set(value) }); p != nil {
					t.Errorf("%s, flag %s with %s: got the panic %v, want none", c.CommandPath(), f.Name, value, p)
				}
			}
		})
	}
	if got, want := meaningOf(t, "schema list -X registry.hosts=a:1"), "schema list --registry=a:1"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func panicOf(f func()) (p any) {
	defer func() { p = recover() }()
	f()
	return nil
}
