package main

import (
	"strings"
	"testing"

	"github.com/troupe/troupe/cmd/node"
)

func TestGroupResetDoesNotTakeAnEmptyTopicForAll(t *testing.T) {
	t.Parallel()
	kafka, _, _ := serveNodeWith(t, func(*node.Options) {})
	run := func(command string) string {
		return runShell(t, map[string]string{"TROUPE_BOOTSTRAP": kafka}, "", strings.Fields(command)...)
	}
	run("topic create orders")
	run("group reset billing --topic orders --to start --execute")
	if got, want := run("group reset billing --topic= --to end --execute"), "invalid --topic"; !strings.Contains(got, want) {
		t.Errorf("got %s, want %q", got, want)
	}
}
