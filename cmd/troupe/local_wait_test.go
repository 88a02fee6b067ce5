package main

import (
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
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

func TestALocalClusterNamesTheNodesThatItWaitsFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var printed strings.Builder
		l := &local{nodes: 2, data: "data", port: 9092, err: &printed, mu: new(sync.Mutex), pids: map[int]int{1: 77}}
		var ready sync.WaitGroup
		ready.Go(func() { time.Sleep(2 * slowStart) })
		l.awaitNodes(&ready)
		synctest.Wait()
		want := "node 2 is not ready after 30s: http://127.0.0.1:8180/readyz and data/node2.log say what it waits for\n"
		if got := printed.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
