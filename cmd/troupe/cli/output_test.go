package cli

import (
	"strings"
	"testing"
)

func TestTablesDoNotCommandTheTerminal(t *testing.T) {
	var out strings.Builder
	if err := Table(&out, [][]string{{"GROUP", "STATE"}, {"a\x1b[2Jb\tc\nd\u009b1m\u202ex", "Zürich ✅"}}); err != nil {
		t.Fatal(err)
	}
	if got, want := out.String(), "GROUP                           STATE\n"+`a\x1b[2Jb\tc\nd\u009b1m\u202ex  Zürich ✅`+"\n"; got != want {
		t.Errorf("table\n%q, want\n%q", got, want)
	}
}
