package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/troupe/troupe/test/bench/figures"
	"github.com/troupe/troupe/test/bench/trio"
)

// figure is a named count.
type figure struct {
	name  string
	value float64
}

// counters are what a node has used since its start.
type counters []figure

// fromMetrics are the rows that come from the node's metrics. Go counts every eighth switch to a goroutine.
var fromMetrics = []struct {
	row, metric string
	times       float64
}{
	{"goroutine switches", "go_sched_latencies_seconds_count", 8},
	{"allocations", "go_memstats_mallocs_total", 1},
	{"bytes allocated", "go_memstats_alloc_bytes_total", 1},
	{"syncs", "troupe_wal_syncs_total", 1},
}

// readAll reads the counters of all nodes.
func readAll(c *trio.Cluster) (all []counters, err error) {
	for i, cmd := range c.Processes {
		dir := fmt.Sprintf("/proc/%d", cmd.Process.Pid)
		n := counters{{"CPU, µs", figures.CPUSeconds(cmd) * 1e6}}
		tasks, _ := filepath.Glob(dir + "/task/*/status")
		n = append(n, figure{"threads woken", figures.SumOf(tasks, "voluntary_ctxt_switches:")})
		metrics, err := figures.Scrape(c.HTTP[i])
		if err != nil {
			return nil, fmt.Errorf("reading the metrics of node %d: %w", i+1, err)
		}
		for _, m := range fromMetrics {
			n = append(n, figure{m.row, m.times * metrics[m.metric]})
		}
		io := []string{dir + "/io"}
		n = append(n, figure{"bytes read", figures.SumOf(io, "rchar:")}, figure{"bytes written", figures.SumOf(io, "wchar:")})
		all = append(all, n)
	}
	return all, nil
}

// until returns by how much the counters have grown.
func (c counters) until(later counters) counters {
	for i := range later {
		later[i].value -= c[i].value
	}
	return later
}

// systemCalls are those that nodes make for records, as the kernel names them.
var systemCalls = []string{"futex", "epoll_pwait", "read", "write", "writev", "sendfile64", "pread64", "pwrite64", "fdatasync", "fsync",
	"nanosleep"}

// callCounter counts the system calls of nodes with one perf for each. Without perf it counts nothing.
type callCounter struct {
	perf []*exec.Cmd
	out  []*bytes.Buffer
}

func countCalls(c *trio.Cluster) *callCounter {
	events := "raw_syscalls:sys_enter" // all
	for _, name := range systemCalls {
		events += ",syscalls:sys_enter_" + name
	}
	n := &callCounter{}
	for _, cmd := range c.Processes {
		perf, out := exec.Command("perf", "stat", "-x", " ", "-e", events, "-p", strconv.Itoa(cmd.Process.Pid)), &bytes.Buffer{}
		perf.Stderr = out
		_ = perf.Start()
		n.perf, n.out = append(n.perf, perf), append(n.out, out)
	}
	return n
}

// stop returns each node's calls since the start.
func (n *callCounter) stop() (all []counters) {
	for i, perf := range n.perf {
		if perf.Process != nil {
			_ = perf.Process.Signal(os.Interrupt)
			_ = perf.Wait() // it reports the signal
		}
		all = append(all, parseCalls(n.out[i].String()))
	}
	return all
}

// parseCalls reads the output of perf: lines that begin with a count and the name of an event.
func parseCalls(out string) (calls counters) {
	for line := range strings.Lines(out) {
		f := strings.Fields(line)
		if len(f) < 2 {
			continue
		}
		count, err := strconv.ParseFloat(f[0], 64)
		if err != nil || count == 0 {
			continue
		}
		if name, one := strings.CutPrefix(f[1], "syscalls:sys_enter_"); one {
			calls = append(calls, figure{"of these, " + name, count})
		} else {
			calls = append(calls, figure{"system calls", count})
		}
	}
	return calls
}
