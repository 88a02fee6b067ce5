//go:build e2e

package lint

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"
)

// maxColumns is the width of a line, where a tab counts as four columns.
const maxColumns = 140

// TestLinesFitInTheirWidth leaves out drawings, and lines with a raw string, which can't be broken.
func TestLinesFitInTheirWidth(t *testing.T) {
	for _, s := range sources(t) {
		text, err := os.ReadFile(filepath.Join("../..", filepath.FromSlash(s.path)))
		if err != nil {
			t.Fatal(err)
		}
		number := 0
		for line := range strings.Lines(string(text)) {
			number++
			line = strings.TrimRight(line, "\n")
			columns := utf8.RuneCountInString(line) + 3*strings.Count(line, "\t")
			if columns > maxColumns && !strings.ContainsAny(line, "`─▶") {
				t.Errorf("%s:%d: %d columns, more than %d", s.path, number, columns, maxColumns)
			}
		}
	}
}
