//go:build e2e

package lint

import (
	"go/ast"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestTheTagE2ECoversWholePackages(t *testing.T) {
	isTagged := func(s source) bool {
		return len(s.file.Comments) > 0 && strings.HasPrefix(s.file.Comments[0].List[0].Text, "//go:build e2e")
	}
	tagged := map[string]bool{}
	for _, s := range sources(t) {
		tagged[s.pkg] = tagged[s.pkg] || isTagged(s)
	}
	for _, s := range sources(t) {
		if s.isTest && tagged[s.pkg] && !isTagged(s) {
			t.Errorf("%s: got no build tag, want //go:build e2e as in the package's other tests", s.path)
		}
	}
}

// `go test` passes if -run matches nothing, and ignores a variable that no test reads.
func TestSoakTableNamesWhatExists(t *testing.T) {
	table, err := os.ReadFile("../soak/table.txt")
	if err != nil {
		t.Fatal(err)
	}
	rows := regexp.MustCompile(`(?m)^  .*?\./(\S+)(?: -run (\S+))?.*`).FindAllStringSubmatch(string(table), -1)
	if len(rows) < 10 {
		t.Fatalf("got %d rows, want at least 10", len(rows))
	}
	setting := regexp.MustCompile(` (?:-([\w.]+)|(\w+)=)`)
	for _, row := range rows {
		tests, literals := testsAndLiterals(t, row[1])
		if tests == "" || !regexp.MustCompile("(?m)"+row[2]).MatchString(tests) {
			t.Errorf("%s: got no such test, want one", row[0])
		}
		for _, m := range setting.FindAllStringSubmatch(row[0], -1) {
			if name := m[1] + m[2]; name != "run" && name != "parallel" && !literals[`"`+name+`"`] {
				t.Errorf("%s: got no test that reads %s, want one", row[0], name)
			}
		}
	}
}

// testsAndLiterals returns the names of a package's tests, one per line, and the literals in its source.
func testsAndLiterals(t *testing.T, pkg string) (tests string, literals map[string]bool) {
	literals = map[string]bool{}
	for _, s := range sources(t) {
		if s.pkg != pkg {
			continue
		}
		for n := range ast.Preorder(s.file) {
			if f, ok := n.(*ast.FuncDecl); ok && strings.HasPrefix(f.Name.Name, "Test") {
				tests += f.Name.Name + "\n"
			} else if l, ok := n.(*ast.BasicLit); ok {
				literals[l.Value] = true
			}
		}
	}
	return tests, literals
}

func TestSoakScalesTheSelectedTestsAndReportsFailures(t *testing.T) {
	dir := t.TempDir()
	const failsInLoss = "#!/bin/sh\necho \"ran $* $TROUPE_LOSS_ROUNDS\"\n[ -z \"$TROUPE_LOSS_ROUNDS\" ]\n"
	if err := os.WriteFile(filepath.Join(dir, "go"), []byte(failsInLoss), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		only, length, want string
		passes             bool
	}{
		{"", "", `^sim-seeds +a minute`, true},
		{"sim-regions", "2", `ran test .*invariants.* -sim.regions=20 \n`, true},
		{"loss|copies", "1", `(?s)-run Loss 1\n.*-copies.for=1m.*FAIL loss.*ok +copies`, false},
		{"nothing", "", "no soak test matches", false},
		{"loss", "10m", "give a percentage", false},
	} {
		run := exec.Command("../soak/run.sh")
		run.Env = append(os.Environ(), "PATH="+dir+string(os.PathListSeparator)+os.Getenv("PATH"), "ONLY="+tt.only, "LENGTH="+tt.length)
		if out, err := run.CombinedOutput(); (err == nil) != tt.passes || !regexp.MustCompile(tt.want).Match(out) {
			t.Errorf("got %v and\n%s\nwant %+v", err, out, tt)
		}
	}
}
