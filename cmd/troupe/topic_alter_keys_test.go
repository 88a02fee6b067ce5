package main

import (
	"strings"
	"testing"

	"github.com/troupe/troupe/cmd/troupe/nodetest"
)

func TestKeyIndexIsRejectedWhereKeysCouldPassAsAbsent(t *testing.T) {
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
	for _, step := range []struct{ line, want string }{
		{"topic alter empty --set conditional.writes=key", "altered"},
		{"topic alter single --set conditional.writes=key", "altered"},
		{"topic alter grown --set conditional.writes=partition", "altered"},
		{"topic alter grown --set conditional.writes=key", "would pass as absent"},
		{"topic alter grown --set misplaced.keys=warn", "altered"},
		{"topic alter grown --set conditional.writes=key", "would pass as absent"},
		{"lookup grown a", "no key index"},
		{"topic alter grown --set conditional.writes=key --set misplaced.keys=reject", "altered"},
		{"topic alter grown --set conditional.writes=key", "altered"},
	} {
		if got := run("", step.line); !strings.Contains(got, step.want) {
			t.Errorf("troupe %s: got %q, want %q", step.line, got, step.want)
		}
	}
}
