package top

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

func TestTopShowsDashesWhileItIsMeasuring(t *testing.T) {
	for ready, want := range map[bool]string{
		false: "- active clients; per second: - in, - out, - requests, - errors\nmeasuring: 0 of 5 seconds\n",
		true:  "0 active clients; per second: 0 B in, 0 B out, 0 requests, 0 errors\n",
	} {
		if got := formatTop(&top.Snapshot{Ready: ready}, 10); got != want {
			t.Errorf("ready is %t: got %q, want %q", ready, got, want)
		}
	}
}
