package sim_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/manual"
)

const (
	examplePage = "docs/build/testing-applications.md"
	exampleFile = "rebalance_test.go"
)

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestManualShowsTheTestedExample(t *testing.T) {
	got := manual.Read(t, examplePage).Section(t, "simulate-a-rebalance", "go")[0]
	if want := readFile(t, exampleFile); strings.TrimSpace(got.Text) != strings.TrimSpace(want) {
		t.Errorf("%v: got\n%s\nwant the text of %s:\n%s", got, got.Text, exampleFile, want)
	}
}

// The example is copied to a user's module twice: as it is, and with the manual's commit before the processing.
func TestExampleInItsOwnModulePassesAndFindsAnEarlyCommit(t *testing.T) {
	long.Test(t)
	correct := readFile(t, exampleFile)
	const work = "if err := sim.Work("
	bug := manual.Read(t, examplePage).Section(t, "read-a-failure", "go")[0].Text
	planted := replaceOnce(t, replaceOnce(t, correct, work, bug+"\n"+work), "TestEveryOrderIsBilled", "TestEarlyCommit")
	out := testInOwnModule(t, map[string]string{"correct_test.go": correct, "planted_test.go": planted, "other_test.go": otherExamples(t)})

	if got := strings.Count(out, "--- PASS: TestEveryOrderIsBilled/seed="); got != 10 {
		t.Errorf("the example passed %d seeds, want 10", got)
	}
	for _, want := range []string{
		`--- PASS: TestOrderIsRead `, `--- PASS: TestOrderSurvivesANode `, `--- PASS: TestOrderSurvivesANodeOverKafka `,
		`--- PASS: TestPaymentSchemaIsCompatible `,
		`--- PASS: TestEveryOrderIsBilled `, `--- FAIL: TestEarlyCommit/seed=\d+ `, `order \d+ is not billed`,
		`-run '\^TestEarlyCommit\$/\^seed=\d+\$'`, `s  a is killed`, `group billing, topic orders: b owns 0,1,2,3 \(committed 0@`,
	} {
		if !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("got no %q in the output", want)
		}
	}
	if t.Failed() || testing.Verbose() {
		t.Log(regexp.MustCompile(`(?m)^(=== RUN|\s+--- PASS).*\n`).ReplaceAllString(out, ""))
	}
}

// otherExamples returns a file with the page's other examples. That with real nodes is repeated with the address for Kafka's protocol.
func otherExamples(t *testing.T) string {
	page := manual.Read(t, examplePage)
	overNATS := page.Section(t, "a-cluster-of-real-nodes", "go")[0].Text
	overKafka := replaceOnce(t, replaceOnce(t, overNATS, "c.NATS()", `"kafka://"+c.Bootstrap()[0]`), "ANode(", "ANodeOverKafka(")
	return `package sim_test

import (
	"testing"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/serde/avroserde"
	"github.com/troupe/troupe/test/serdetest"
	"github.com/troupe/troupe/test/cluster"
)

` + page.Section(t, "a-cluster-in-memory", "go")[0].Text + page.Section(t, "serdes-with-schemas", "go")[0].Text + overNATS + overKafka
}

func replaceOnce(t *testing.T, text, old, with string) string {
	t.Helper()
	if got := strings.Count(text, old); got != 1 {
		t.Fatalf("the example contains %q %d times, want once", old, got)
	}
	return strings.Replace(text, old, with, 1)
}

// testInOwnModule returns the output of go test -v for a new module that imports this one. It uses no network.
//
// This module stays the main module, with the new one as a dependency. With -trimpath, a module's version is part of the keys of the
// build cache, so as a dependency this one would be compiled again. A go.work needs modules that go.mod does not list.
func testInOwnModule(t *testing.T, files map[string]string, flags ...string) string {
	const billing = "example.com/billing"
	root, dir := manual.Root(t), t.TempDir()
	mod := readFile(t, filepath.Join(root, "go.mod"))
	files["go.mod"] = "module " + billing + "\n" + regexp.MustCompile(`(?m)^go .*\n`).FindString(mod)
	files["main.mod"] = mod + "\nrequire " + billing + " v0.0.0\n\nreplace " + billing + " => " + strconv.Quote(dir) + "\n"
	files["main.sum"] = readFile(t, filepath.Join(root, "go.sum"))
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.Command("go", "test", "-v", "-vet=off", "-count=1", "-modfile", filepath.Join(dir, "main.mod"), billing)
	cmd.Args = append(append(cmd.Args, "-timeout=30m"), flags...) // the default is too short for a busy machine
	cmd.Dir, cmd.Env = root, append(os.Environ(), "GOPROXY=off", "GOWORK=off", "GOGC=400")
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return string(out)
}
