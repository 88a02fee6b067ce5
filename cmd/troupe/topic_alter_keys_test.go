package main

import (
	"strings"
	"testing"

	"github.com/troupe/troupe/cmd/troupe/nodetest"
)

func TestKeyIndexForATopicWithRecordsWarns(t *testing.T) {
	t.Parallel()
	kafka, _, _ := nodetest.Serve(t)
	run := func(in, line string) string {
		return runShell(t, nil, in, append(strings.Fields(line), "-b", kafka)...)
	}
	for _, line := range []string{"topic create empty -p 2", "topic create single -p 1", "topic create grown -p 1", "produce single -k a",
		"produce grown -k a", "topic alter grown -p 4"} {
		if got := run("1\n", line); strings.Contains(got, "exit") {
			t.Fatalf("troupe %s: got %q, want success", line, got)
		}
	}
	const warning = "existing keys can pass as absent"
	if got := run("", "topic alter grown --set conditional.writes=key --set retension.ms=1"); strings.Contains(got, warning) {
		t.Errorf("a rejected change: got %q, want no warning", got)
	}
	for _, step := range []struct {
		change string
		warns  bool
	}{
		{"empty --set conditional.writes=key", false},
		{"single --set conditional.writes=key", false},
		{"grown --set conditional.writes=partition", false},
		{"grown --set conditional.writes=key", true},
		{"grown --set conditional.writes=key", false},
	} {
		if got := run("", "topic alter "+step.change); !strings.Contains(got, "altered") || strings.Contains(got, warning) != step.warns {
			t.Errorf("troupe topic alter %s: got %q, want success, and a warning: %v", step.change, got, step.warns)
		}
	}
}
