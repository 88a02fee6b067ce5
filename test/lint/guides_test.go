//go:build e2e

package lint

import (
	"strconv"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/guides"
)

// With -v, the test lists the blocks that no test runs.
func TestEachBlockOfTheGuidesIsRunOrListed(t *testing.T) {
	code, listed := 0, 0
	for _, p := range guides.Plan(t) {
		if !p.IsGuide() {
			continue
		}
		if p.By != nil {
			tests, literals := testsAndLiterals(t, p.By.Package)
			if !strings.Contains(tests, p.By.Name+"\n") || !literals[strconv.Quote(p.Path)] {
				t.Errorf("%s: got no %s in %s that reads the page, want one: see test/guides/plan.go", p.Path, p.By.Name, p.By.Package)
			}
		}
		for _, b := range p.Blocks {
			if b.IsOutput {
				continue
			}
			code++
			if b.Unrun != "" {
				listed++
				t.Logf("%s: %s", b, b.Unrun)
			}
		}
	}
	t.Logf("%d blocks of code: %d run, %d listed", code, code-listed, listed)
}
