//go:build e2e

package lint

import (
	"os"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/manual"
)

const maturityPage = "docs/reference/maturity.md"

func TestEvidenceOfMaturityExists(t *testing.T) {
	links := regexp.MustCompile("\\[`(Test\\w+)`\\]\\(([^)]+)\\)").FindAllStringSubmatch(manual.Read(t, maturityPage).Prose, -1)
	if len(links) == 0 {
		t.Fatalf("%s links to no test", maturityPage)
	}
	for _, link := range links {
		text, err := os.ReadFile(path.Join(manual.Root(t), path.Dir(maturityPage), link[2]))
		if err != nil || !strings.Contains(string(text), "\nfunc "+link[1]+"(") {
			t.Errorf("%s: got no %s in %s (%v), want that test", maturityPage, link[1], link[2], err)
		}
	}
}

// A page that describes features of several classes has the notice if one of them is young.
func TestOnlyGuidesOfYoungFeaturesBeginWithANotice(t *testing.T) {
	_, table, _ := strings.Cut(manual.Read(t, maturityPage).Prose, "\n## Young\n")
	table, _, _ = strings.Cut(table, "\n## ")
	young := map[string]bool{}
	for _, target := range relativeLinks(t, manual.Page{Path: maturityPage, Prose: table}) {
		young[target.Path] = true
	}
	notice := regexp.MustCompile(`\A# .*\n\n.*\byoung\b.*maturity\.md#`)
	for _, page := range manual.Pages(t) {
		if got, want := notice.MatchString(page.Prose), young[page.Path]; got != want && page.Path != maturityPage {
			t.Errorf("%s: got a notice below the title: %t, want %t, as in the table of young features", page.Path, got, want)
		}
	}
}
