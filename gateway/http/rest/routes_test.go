package rest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/manual"
)

func TestDocumentationListsTheRightsOfEveryRoute(t *testing.T) {
	var table strings.Builder
	for _, r := range (&API{}).table() {
		fmt.Fprintf(&table, "| `%s` | %s |\n", r.pattern, r.rights)
	}
	if !strings.Contains(manual.Read(t, "docs/reference/rest-api.md").Text, "| --- | --- |\n"+table.String()+"\n") {
		t.Errorf("the table in docs/reference/rest-api.md is not that of the routes; replace it with\n%s", table.String())
	}
}

func TestParametersBelongToRoutes(t *testing.T) {
	known := map[string]bool{}
	for _, r := range (&API{}).table() {
		known[r.pattern] = true
	}
	for pattern := range parameters {
		if !known[pattern] {
			t.Errorf("there is no route %s", pattern)
		}
	}
}
