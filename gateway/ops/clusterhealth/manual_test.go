package clusterhealth

import (
	"os"
	"strings"
	"testing"
)

func TestManualDefinesEachCause(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/diagnostics.md")
	if err != nil {
		t.Fatal(err)
	}
	var defined string
	for line := range strings.Lines(string(page)) {
		if cells := strings.Split(line, "|"); len(cells) > 2 {
			defined += cells[1]
		}
	}
	for _, k := range kinds {
		if !strings.Contains(defined, "`"+string(k.cause)+"`") {
			t.Errorf("%s: got no row in the manual's table of faults, want one", k.cause)
		}
	}
}
