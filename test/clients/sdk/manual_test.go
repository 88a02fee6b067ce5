package sdk

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"text/template"
	"time"

	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/manual"
)

// The manual's Go examples are linked once, into the program of testdata/examples.go.tmpl.
func TestManualsExamplesWork(t *testing.T) {
	long.Test(t)
	binary := build(t, assembleExamples(t))
	for name, url := range map[string]func(*cluster.Cluster) string{
		"nats":  (*cluster.Cluster).NATS,
		"kafka": func(c *cluster.Cluster) string { return "kafka://" + strings.Join(c.Bootstrap(), ",") },
	} {
		t.Run(name+"/each runs and leaves nothing behind", func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 3*patience)
			defer cancel()
			run := exec.CommandContext(ctx, binary, url(oneNode(t)), "all")
			run.Dir = t.TempDir()
			out, err := run.CombinedOutput()
			for _, want := range []string{"ann: two apples\n", "ann 00:00:00 2\nann 00:01:00 2\n"} {
				if err != nil || !strings.Contains(string(out), want) {
					t.Fatalf("got error %v and this output, want %q in it:\n%s", err, want, out)
				}
			}
		})
		t.Run(name+"/the service survives kills", func(t *testing.T) {
			c := cluster.Start(t, cluster.Nodes(3), cluster.Direct(), cluster.Room(0), cluster.LogLevel("warn"),
				cluster.Set("group.initial.rebalance.delay.ms", "0"))
			killUnderService(&world{T: t, dial: dialer(url(c))}, c, binary, url(c))
		})
	}
}

func TestEveryGoExampleOfTheManualHasATest(t *testing.T) { assembleExamples(t) }

// pagesOfOtherTests has the pages whose examples test/sim and test/clients/serde run.
var pagesOfOtherTests = []string{"docs/build/testing-applications.md", "docs/build/schemas.md"}

// assembleExamples returns the files of the program, by their paths.
func assembleExamples(t *testing.T) map[string]string {
	var unused []manual.Example
	for _, page := range manual.Pages(t) {
		for _, e := range page.Examples {
			if e.Language == "go" && !slices.Contains(pagesOfOtherTests, e.Path) && !strings.HasPrefix(e.Text, "// From ") {
				unused = append(unused, e)
			}
		}
	}
	example := func(page, part string) string {
		i := slices.IndexFunc(unused, func(e manual.Example) bool {
			return strings.HasSuffix(e.Path, page) && strings.Contains(e.Text, part)
		})
		if i < 0 {
			t.Fatalf("got no further example with %q in %s, want one", part, page)
		}
		text := regexp.MustCompile(`"(kafka|nats)://.*?"`).ReplaceAllString(unused[i].Text, "URL")
		unused = slices.Delete(unused, i, i+1)
		return strings.NewReplacer("/var/lib/app/", "", // and the partitions of a killed service move sooner:
			"client.Concurrency(16)", "client.Concurrency(16), client.SessionTimeout(6e9)").Replace(text)
	}
	files := map[string]string{}
	program := func(name, page string) string {
		files[name+"/main.go"] = strings.Replace(example(page, "package main"), "package main", "package "+name, 1) +
			"\nvar URL string\n\nfunc Main(url string) { URL = url; main() }\n"
		return fmt.Sprintf("%q", "github.com/troupe/troupe/test/clients/sdk/example/"+name)
	}
	var text strings.Builder
	source := template.New("examples.go.tmpl").Funcs(template.FuncMap{"example": example, "program": program})
	if err := template.Must(source.ParseFiles("testdata/examples.go.tmpl")).Execute(&text, nil); err != nil {
		t.Fatal(err)
	}
	if len(unused) > 0 {
		t.Fatalf("got examples that no test runs, want them in testdata/examples.go.tmpl: %v", unused)
	}
	files["main.go"] = text.String()
	return files
}

// build compiles a program as if it were in the module's tree, so that it can import the client.
func build(t *testing.T, files map[string]string) (binary string) {
	t.Helper()
	w, dir, places := &world{T: t}, t.TempDir(), map[string]string{}
	for name, text := range files {
		place, err := filepath.Abs("example/" + name)
		w.must(err)
		places[place] = filepath.Join(dir, strings.ReplaceAll(name, "/", "-"))
		w.must(os.WriteFile(places[place], []byte(text), 0o600))
	}
	replace, err := json.Marshal(map[string]any{"Replace": places})
	w.must(err)
	overlay, binary := filepath.Join(dir, "overlay.json"), filepath.Join(dir, "example")
	w.must(os.WriteFile(overlay, replace, 0o600))
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute)
	defer cancel()
	if out, err := exec.CommandContext(ctx, "go", "build", "-ldflags=-s -w", "-overlay", overlay, "-o", binary, "./example").
		CombinedOutput(); err != nil {
		t.Fatalf("the program does not compile: %v\n%s\n%s", err, out, files["main.go"])
	}
	return binary
}
