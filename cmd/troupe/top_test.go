package main

import (
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/troupe/troupe/gateway/ops/top"
)

func TestTopFitsTheTerminalAndKeepsNamesText(t *testing.T) {
	name := "\x1b[2J\n" + strings.Repeat("ä", 100)
	s := &top.Snapshot{
		Findings: []top.Finding{{Text: name + " commits after each record"}},
		Clients:  slices.Repeat([]top.Client{{Identity: top.Identity{ID: name}}}, 50),
		Users:    []top.User{{User: "ann"}},
	}
	text := fitTop(s, 50, 80, 24)
	lines := slices.Collect(strings.Lines(text))
	if len(lines) != 23 || slices.ContainsFunc(lines, func(line string) bool { return utf8.RuneCountInString(line) > 80 }) {
		t.Errorf("got\n%s\nwant 23 lines of less than 80 characters", text)
	}
	if strings.Contains(text, "\x1b") || !strings.Contains(text, "after each record") || !strings.Contains(text, "\nann ") {
		t.Errorf("got %q, want the whole finding and the last table, without escape sequences", text)
	}
}
