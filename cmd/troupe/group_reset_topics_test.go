package main

import (
	"strings"
	"testing"

	"github.com/troupe/troupe/cmd/node"
)

func TestGroupResetWarnsThatAnEmptyTopicSelectsAll(t *testing.T) {
	t.Parallel()
	kafka, _, _ := serveNodeWith(t, func(*node.Options) {})
	run := func(command string) string {
		return runShell(t, map[string]string{"TROUPE_BOOTSTRAP": kafka}, "", strings.Fields(command)...)
	}
	run("topic create orders")
	run("group reset billing --topic orders --to start --execute")
	got := run("group reset billing --topic= --to end --execute")
	for _, want := range []string{"warning: --topic is empty", "orders"} {
		if !strings.Contains(got, want) {
			t.Errorf("got %s, want %q", got, want)
		}
	}
}
