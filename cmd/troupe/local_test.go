package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/ports"
	"github.com/troupe/troupe/test/program"
)

// town is `troupe local` in a process of its own.
type town struct {
	t     testing.TB
	cmd   *exec.Cmd
	lines chan string // of both outputs, closed at their end
}

// localTown starts `troupe local`.
func localTown(t testing.TB, args ...string) *town {
	t.Helper()
	w := &town{t: t, cmd: exec.Command(program.Troupe(t), append([]string{"local"}, args...)...), lines: make(chan string, 100)}
	out, err := w.cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	errs, err := w.cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := w.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	var reading sync.WaitGroup
	for _, from := range []io.Reader{out, errs} {
		reading.Go(func() {
			for lines := bufio.NewScanner(from); lines.Scan(); {
				w.lines <- lines.Text()
			}
		})
	}
	go func() {
		reading.Wait()
		close(w.lines)
	}()
	t.Cleanup(func() {
		w.cmd.Process.Signal(syscall.SIGTERM) // it then waits for its nodes, which use the directories of the test
		for range w.lines {
		}
		w.cmd.Wait()
	})
	return w
}

// until reads up to a line that begins so, and returns it with those before.
func (w *town) until(start string) (before []string, line string) {
	w.t.Helper()
	late := time.After(hangAfter)
	for {
		select {
		case line, more := <-w.lines:
			if !more {
				w.t.Fatalf("it ended without a line %q: %q", start, before)
			}
			if strings.HasPrefix(line, start) {
				return before, line
			}
			if !strings.Contains(line, "is not ready after") { // only a stalled machine prints it
				before = append(before, line)
			}
		case <-late:
			w.t.Fatalf("no line %q within %v: %q", start, hangAfter, before)
		}
	}
}

// freePort is a first port for `troupe local`, all of whose ports are reserved, and so are those that lie higher by the shifts.
func freePort(t testing.TB, shifts ...int) int {
	t.Helper()
	l, offsets := localPorts{}, slices.Clone(cli.PortOffsets)
	for _, shift := range shifts {
		for _, offset := range cli.PortOffsets {
			offsets = append(offsets, offset+shift)
		}
	}
	for range 100 {
		l.port = 29_000 + rand.IntN(3000) // with its offsets, above the ports that other test packages reserve first
		free := true
		for i := range 3 {
			for _, offset := range offsets {
				free = free && ports.Claim(t, l.address(i+1, offset))
			}
		}
		if free {
			return l.port
		}
	}
	t.Fatal("no free ports")
	return 0
}

func TestALocalClusterSurvivesAKill(t *testing.T) {
	t.Parallel()
	port := freePort(t)
	w := localTown(t, "--nodes", "3", "--data", filepath.Join(t.TempDir(), "data"), "--port", strconv.Itoa(port), "--restart-after", "1s")
	nodes, ready := w.until("ready bootstrap=")
	if len(nodes) != 4 || !strings.HasPrefix(nodes[0], "NODE  PID") {
		t.Fatalf("the table of nodes: %q", nodes)
	}
	bootstrap, _, _ := strings.Cut(strings.TrimPrefix(ready, "ready bootstrap="), " ")
	ctx, cancel := context.WithTimeout(context.Background(), 2*hangAfter)
	defer cancel()
	k, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(bootstrap, ",")...), kgo.DefaultProduceTopic("orders"), kgo.AlwaysRetryEOF(),
		kgo.ConsumeTopics("orders"),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		t.Fatal(err)
	}
	defer k.Close()
	made, err := kadm.NewClient(k).CreateTopic(ctx, 3, -1, nil, "orders")
	if err != nil || made.ReplicationFactor != 3 {
		t.Fatalf("%v: replication factor %d, want 3 by default", err, made.ReplicationFactor)
	}
	produce := func(from, to int) {
		t.Helper()
		for i := from; i < to; i++ {
			if err := k.ProduceSync(ctx, kgo.StringRecord(fmt.Sprint(i))).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
	}
	produce(0, 50)
	pid, err := strconv.Atoi(strings.Fields(nodes[2])[1])
	if err != nil {
		t.Fatalf("%q: %v", nodes[2], err)
	}
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	w.until("node 2 died (signal: killed); it is started again in 1s")
	produce(50, 100)
	w.until("node 2 serves again pid=")
	produce(100, 150)
	seen := map[string]bool{}
	for len(seen) < 150 {
		fetches := k.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("after %d records: %v", len(seen), err)
		}
		fetches.EachRecord(func(r *kgo.Record) { seen[string(r.Value)] = true })
	}
	w.cmd.Process.Signal(syscall.SIGTERM)
	for range w.lines {
	}
	if err := w.cmd.Wait(); err != nil {
		t.Errorf("stopped: %v", err)
	}
	if conn, err := net.DialTimeout("tcp", strings.Split(bootstrap, ",")[0], time.Second); err == nil {
		conn.Close()
		t.Error("node 1 outlives the command")
	}
}

func TestALocalClusterOnAnotherPortKeepsDeletingObjects(t *testing.T) {
	long.Test(t)
	t.Parallel()
	data := filepath.Join(t.TempDir(), "data")
	for _, step := range [][2]string{
		{"topic create events --set remote.storage.enable=true", "created"}, {"storage adopt", "deletion is not suspended"},
	} {
		l := localPorts{freePort(t)}
		w := localTown(t, "--nodes", "1", "--data", data, "--port", strconv.Itoa(l.port))
		w.until("ready bootstrap=")
		env := map[string]string{"TROUPE_BOOTSTRAP": l.address(1, 0), "TROUPE_OPERATOR": l.address(1, cli.HTTPPort)}
		if got := runShell(t, env, "", strings.Fields(step[0])...); !strings.Contains(got, step[1]) {
			t.Fatalf("%s: got %q, want %q", step[0], got, step[1])
		}
		w.cmd.Process.Signal(syscall.SIGTERM)
		for range w.lines {
		}
	}
}

func TestALocalClusterThatCanNotStart(t *testing.T) {
	port := freePort(t)
	taken, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	w := localTown(t, "--data", filepath.Join(t.TempDir(), "data"), "--port", strconv.Itoa(port))
	if _, line := w.until("troupe: node 1 did not start"); !strings.Contains(line, "address already in use") || !advisesLocalFlags(line) {
		t.Errorf("got %q, want the cause, and no flags but --port and --data", line)
	}
	for range w.lines {
	}
	if w.cmd.Wait(); w.cmd.ProcessState.ExitCode() != cli.ExitFailed {
		t.Errorf("exit code %d", w.cmd.ProcessState.ExitCode())
	}
}

func advisesLocalFlags(text string) bool {
	flags := regexp.MustCompile(`--[a-z-]+`).FindAllString(text, -1)
	slices.Sort(flags)
	return slices.Equal(slices.Compact(flags), []string{"--data", "--port"})
}

func TestALocalClusterInAUsedDirectoryNamesItsFlagsAndIsNotReady(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	spawn(t, filepath.Join(dir, "node1"))
	w := localTown(t, "--nodes", "1", "--data", dir, "--port", strconv.Itoa(freePort(t)))
	var lines []string
	for line := range w.lines {
		lines = append(lines, line)
	}
	if len(lines) != 1 || !strings.Contains(lines[0], "in use by another process") || !advisesLocalFlags(lines[0]) {
		t.Errorf("got %q, want one line with the cause, --port and --data", lines)
	}
}

// localPorts has the addresses that `troupe local --port` gives its nodes.
type localPorts struct{ port int }

func (l localPorts) address(node, offset int) string {
	return net.JoinHostPort("127.0.0.1", strconv.Itoa(l.port+(node-1)*cli.PortStep+offset))
}
