package main

import (
	"strconv"
	"strings"
	"syscall"
	"testing"
)

func TestALocalClusterWithFewerNodesNamesARemedyThatWorks(t *testing.T) {
	t.Parallel()
	dir, port := t.TempDir(), strconv.Itoa(freePort(t))
	run := func(nodes, until string) string {
		w := localTown(t, "--nodes", nodes, "--data", dir, "--port", port)
		before, line := w.until(until)
		w.cmd.Process.Signal(syscall.SIGTERM)
		for range w.lines {
		}
		return strings.Join(append(before, line), "\n")
	}
	run("3", "ready ")
	if got := run("1", "warning: "); !strings.Contains(got, "majority") || !strings.Contains(got, "use --nodes 3") {
		t.Errorf("got %q, want the majority as the cause, and --nodes 3 as the remedy", got)
	}
	if got := run("3", "ready "); strings.Contains(got, "warning") {
		t.Errorf("got %q with all nodes, want no warning", got)
	}
}
