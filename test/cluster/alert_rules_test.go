package cluster

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/manual"
)

const alertRules = "../../cmd/troupe/packaging/helm/troupe/monitoring/alerts.yaml"

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readText(t testing.TB, paths ...string) (all string) {
	t.Helper()
	for _, path := range paths {
		text, err := os.ReadFile(path)
		must(t, err)
		all += string(text)
	}
	return all
}

func ruleTests(t testing.TB) []string {
	paths, err := filepath.Glob("testdata/alerts/*.yaml")
	must(t, err)
	return paths
}

func TestAlertRulesPassTheirTests(t *testing.T) {
	long.NeedCommands(t, "promtool")
	t.Parallel()
	if out, err := exec.Command("promtool", append([]string{"test", "rules"}, ruleTests(t)...)...).CombinedOutput(); err != nil {
		t.Errorf("promtool: %v\n%s", err, out)
	}
}

func TestAlertRulesEachHaveARunbookAndATest(t *testing.T) {
	tests := readText(t, ruleTests(t)...)
	runbook := regexp.MustCompile(`runbook_url: https://github.com/troupe/troupe/blob/main/(\S+)#(\S+)`)
	for _, rule := range strings.Split(readText(t, alertRules), "- alert: ")[1:] {
		name, _, _ := strings.Cut(rule, "\n")
		if link := runbook.FindStringSubmatch(rule); link == nil || !slices.Contains(manual.Read(t, link[1]).Anchors, link[2]) {
			t.Errorf("%s: got the runbook %q, want a heading of the manual", name, link)
		}
		if !regexp.MustCompile(name + `\b`).MatchString(tests) {
			t.Errorf("%s: got no test, want one in testdata/alerts", name)
		}
	}
}
