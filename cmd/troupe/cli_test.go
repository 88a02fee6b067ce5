package main

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/troupe/troupe/cmd/node"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/nodetest"
)

// hangAfter is a time that only a hang reaches.
const hangAfter = 2 * time.Minute

// TestScripts runs command lines against a fresh node each script. The first line is the command line, as a shell would
// take it with single quotes; what follows is standard input. Printed are standard output, standard error behind "!", and
// the exit code where it is not 0. IDs and times are masked. NATS in a command line stands for the URL of the node's NATS listener.
func TestScripts(t *testing.T) {
	t.Parallel()
	datadriven.Walk(t, "testdata/cli", func(t *testing.T, path string) {
		kafka, http, nats := nodetest.Serve(t)
		env := map[string]string{"TROUPE_BOOTSTRAP": kafka, "TROUPE_OPERATOR": http}
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			if d.Cmd != "troupe" {
				d.Fatalf(t, "there is only the command troupe")
			}
			line, in, _ := strings.Cut(d.Input, "\n")
			line = strings.ReplaceAll(line, "NATS", "nats://"+nats)
			return masked(runShell(t, env, in, shellFields(line)...))
		})
	})
}

// serveNodeIn starts a node with a given data directory.
func serveNodeIn(t *testing.T, dir string) (kafka, http, nats string) {
	t.Helper()
	return nodetest.Serve(t, func(o *node.Options) { o.Dir = dir })
}

func runShell(t *testing.T, env map[string]string, in string, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), hangAfter)
	defer cancel()
	var out, err bytes.Buffer
	s := cli.Shell{In: strings.NewReader(in), Out: &out, Err: &err, Lookup: func(name string) (string, bool) {
		v, ok := env[name]
		// Without these two, `serve` would leave the test's process with an idle node's memory limit, and collecting garbage all the time.
		return v, ok || name == "GOGC" || name == "GOMEMLIMIT"
	}, Variables: slices.Collect(maps.Keys(env))}
	code := run(ctx, s, args)
	for line := range strings.Lines(err.String()) {
		if !strings.Contains(line, "still trying: no response for") { // that depends on the machine's load
			out.WriteString("! " + line)
		}
	}
	if code != 0 {
		fmt.Fprintf(&out, "exit %d\n", code)
	}
	return out.String()
}

var masks = []struct {
	what *regexp.Regexp
	by   string
}{
	{regexp.MustCompile(`id [A-Za-z0-9_-]{22}`), "id ID"},
	{regexp.MustCompile(`"id": "[A-Za-z0-9_-]{22}"`), `"id": "ID"`},
	{regexp.MustCompile(`  [A-Za-z0-9_-]{22}  [0-9.]+ K?i?B\n`), "  ID  SIZE\n"},
	{regexp.MustCompile(`partition [A-Za-z0-9_-]{22}-`), "partition ID-"},
	{regexp.MustCompile(`cluster [A-Za-z0-9_-]{22}`), "cluster CLUSTER"},
	{regexp.MustCompile(`"cluster": "[A-Za-z0-9_-]{22}"`), `"cluster": "CLUSTER"`},
	{regexp.MustCompile(`(localhost|127\.0\.0\.1):\d{5}`), "localhost:PORT"},
	{regexp.MustCompile(`troupe-[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`), "MEMBER"},
	{regexp.MustCompile(`after [0-9.]+m?s of`), "after SOME TIME of"},
	{regexp.MustCompile(`20\d\d-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}(Z|[-+]\d\d:\d\d)`), "TIME"},
}

func masked(text string) string {
	for _, m := range masks {
		text = m.what.ReplaceAllString(text, m.by)
	}
	return text
}

// shellFields cuts a command line at blanks; single quotes keep them.
func shellFields(line string) []string {
	var fields []string
	for i, part := range strings.Split(line, "'") {
		if i%2 == 1 {
			fields = append(fields, part)
		} else {
			fields = append(fields, strings.Fields(part)...)
		}
	}
	return fields
}
