package main

import (
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/flagcheck"
	"github.com/troupe/troupe/cmd/troupe/nodetest"
	"github.com/troupe/troupe/cmd/troupe/serve"
)

const signedURL = "gs://bucket/x?signature=hidden"

// suggestsPath is wider than pathPlaceholder, and applies to a flag's name and whole help, so that it finds a path that is not declared.
var suggestsPath = regexp.MustCompile(`(?i)(file|\bdir|director(y|ie)|path|folder|location|archive)s?\b|^(out|output|input)\b|^\S*-config `)

// notPaths are the flags that only seem to take one. --object-store takes URLs, too.
var notPaths = []string{"message", "key-message", "commit-log-size", "input-format", "object-store"}

func expectRejectedURL(t *testing.T, what string, err error) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), "want a local path") || strings.Contains(err.Error(), "signature") {
		t.Errorf("%s: got %v, want the URL rejected and not shown; the help must call a path `FILE` or `DIR`", what, err)
	}
}

func rootWith(env map[string]string) *cobra.Command {
	return rootCommand(cli.Shell{Lookup: func(name string) (string, bool) { value, ok := env[name]; return value, ok }})
}

func eachLikelyPathFlag(flags *pflag.FlagSet, visit func(*pflag.Flag)) {
	flags.VisitAll(func(f *pflag.Flag) {
		_, isSpelling := f.Value.(flagcheck.Forwarder) // it sets another flag
		isText := strings.HasPrefix(f.Value.Type(), "string") && !isSpelling && !strings.Contains(f.Usage, "`TOPIC`")
		if isText && (f.Usage == "" || suggestsPath.MatchString(f.Name+" "+f.Usage)) && !slices.Contains(notPaths, f.Name) {
			visit(f)
		}
	})
}

func TestEveryPathFlagAndArgumentRejectsURLs(t *testing.T) {
	for _, c := range commandTree(rootWith(nil)) {
		words := strings.Fields(c.Use)
		for i, word := range words[1:] {
			if suggestsPath.MatchString(word) && !strings.HasPrefix(words[i], "--") {
				expectRejectedURL(t, c.UseLine(), c.ValidateArgs(append(make([]string, i), signedURL)))
			}
		}
		eachLikelyPathFlag(c.LocalFlags(), func(f *pflag.Flag) {
			var urls pflag.FlagSet
			urls.String("url", signedURL, "")
			original := f.Value
			f.Value = urls.Lookup("url").Value // unlike Set, this can be undone for a list
			expectRejectedURL(t, c.CommandPath()+" --"+f.Name, c.ValidateArgs(nil))
			f.Value = original
		})
	}
}

func TestEveryPathSettingRejectsURLsFromEverySource(t *testing.T) {
	failure := func(env map[string]string, args ...string) error {
		root := rootWith(env)
		root.SetOut(io.Discard)
		root.SetArgs(args)
		return root.Execute()
	}
	eachLikelyPathFlag(serve.Command(cli.Shell{}).Flags(), func(f *pflag.Flag) {
		expectRejectedURL(t, cli.Variable(f.Name), failure(map[string]string{cli.Variable(f.Name): signedURL}, "config"))
		if f.Name != "config" {
			expectRejectedURL(t, f.Name+" in a file", failure(nil, "config", "--config", savedAs(t, "troupe.yaml", f.Name+": "+signedURL)))
		}
	})
	expectRejectedURL(t, "log.dirs", failure(nil, "config", "--config", savedAs(t, "troupe.yaml", "log.dirs=/first, "+signedURL)))
	expectRejectedURL(t, "object-store", failure(nil, "storage", "check", "--object-store", "file:/objects"))
	c, _, _ := rootWith(map[string]string{"TROUPE_TLS_CA": signedURL}).Find([]string{"topic", "list"})
	expectRejectedURL(t, "TROUPE_TLS_CA", c.ValidateArgs(nil))
}

func TestDirectoryNamedLikeAURLIsReachedAsTheErrorSays(t *testing.T) {
	kafka, http, _ := nodetest.Serve(t)
	env := map[string]string{"TROUPE_BOOTSTRAP": kafka, "TROUPE_OPERATOR": http}
	t.Chdir(t.TempDir())
	for _, step := range [][2]string{
		{"produce t --key s3://key", "produced 1 record"},
		{"topic backup t --to s3://bucket/x", "invalid --to: got a URL (s3://…)"},
		{"topic backup t --to ./s3://bucket/x", "backed up t"},
		{"topic restore s3://bucket/x --as u", "put ./ before the URL"},
		{"topic restore ./s3://bucket/x --as u", "restored u"},
		{"topic backup t --to at-12:30/x", "backed up t"},
	} {
		if got := runShell(t, env, "x", strings.Fields(step[0])...); !strings.Contains(got, step[1]) {
			t.Fatalf("%s: got %q, want %q", step[0], got, step[1])
		}
	}
	if _, err := os.Stat("s3:/bucket/x"); err != nil {
		t.Errorf("got %v, want the backup where 0.4.0 wrote it", err)
	}
}

func TestURLIsNoDataDirectoryEvenIfOneHasItsName(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.MkdirAll("file:/old", 0o700); err != nil {
		t.Fatal(err)
	}
	for url, want := range map[string]string{"file:///old": "put ./ before the URL", "./file:///old": "./file:///old"} {
		if got := runShell(t, nil, "", "config", "--data", url); !strings.Contains(got, want) {
			t.Errorf("--data %s: got %q, want %q", url, got, want)
		}
	}
}
