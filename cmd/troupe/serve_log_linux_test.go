package main

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"golang.org/x/sys/unix"

	"github.com/troupe/troupe/actors/logqueue"
	"github.com/troupe/troupe/cmd/node"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/nodetest"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/ports"
	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/program"
)

// pipedNode is a serving process whose standard output and error are one file.
type pipedNode struct {
	*process.Child
	t           *testing.T
	kafka, http string
}

func startPiped(t *testing.T, output *os.File, kafka, http string, args ...string) *pipedNode {
	defer output.Close()
	cmd := exec.Command(program.Troupe(t), append(args, "--data", filepath.Join(t.TempDir(), "data"))...)
	cmd.Stdout, cmd.Stderr = output, output
	return &pipedNode{process.Launch(t, cmd), t, kafka, http}
}

func servePiped(t *testing.T, output *os.File) *pipedNode {
	free := ports.Free(t, 2)
	n := startPiped(t, output, free[0], free[1], "serve", "--kafka", free[0], "--http", free[1], "--peer", "off", "--nats-routes", "off",
		"--nats", "off")
	n.awaitBody("/readyz", "ready")
	return n
}

// awaitBody waits until a route succeeds with a body that contains want.
func (n *pipedNode) awaitBody(path, want string) {
	n.t.Helper()
	var body []byte
	poll.NoError(n.t, func() error {
		if r, err := (&http.Client{Timeout: hangAfter}).Get("http://" + n.http + path); err == nil {
			body, _ = io.ReadAll(r.Body)
			r.Body.Close()
			if r.StatusCode == http.StatusOK && strings.Contains(string(body), want) {
				return nil
			}
		}
		return fmt.Errorf("GET %s: got %.500q, want %q in it", path, body, want)
	})
}

func (n *pipedNode) run(line string) string {
	return runShell(n.t, map[string]string{"TROUPE_BOOTSTRAP": n.kafka, "TROUPE_OPERATOR": n.http}, "", strings.Fields(line)...)
}

func (n *pipedNode) succeed(line string) {
	n.t.Helper()
	if got := n.run(line); strings.Contains(got, "\nexit ") {
		n.t.Fatalf("troupe %s: got %s, want success", line, got)
	}
}

func (n *pipedNode) wantExit(want int) {
	n.t.Helper()
	if n.ExitCode() != want {
		n.t.Errorf("got %v, want exit code %d", n.Cmd.ProcessState, want)
	}
}

func (n *pipedNode) stop() {
	n.t.Helper()
	n.Signal(syscall.SIGTERM)
	n.wantExit(cli.ExitDone)
}

func fullPipe(t *testing.T) (r, w *os.File) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Close() })
	size, err := unix.FcntlInt(w.Fd(), unix.F_GETPIPE_SZ, 0)
	if err != nil {
		t.Fatal(err)
	}
	w.WriteString(strings.Repeat("\n", size))
	return r, w
}

func TestNodeServesWhileItsLogIsStalledAndCatchesUp(t *testing.T) {
	t.Parallel()
	r, w := fullPipe(t)
	n := servePiped(t, w)
	n.succeed("topic create orders")
	n.awaitBody("/admin/faults", "failing_log_output")
	n.succeed("cluster check " + n.http)
	for _, line := range []string{"cluster status", "cluster doctor"} {
		if got := n.run(line); !strings.Contains(got, "check the program that reads the log") || strings.Contains(got, "sick") {
			t.Errorf("troupe %s: got %s, want the remedy, and no sick node", line, got)
		}
	}
	read := make(chan []byte, 1)
	go func() {
		text, _ := io.ReadAll(r)
		read <- text
	}()
	n.awaitBody("/admin/faults", "[]")
	n.stop()
	got := strings.TrimSpace(string(<-read))
	for _, want := range []string{"ready kafka=", `"action":"create-topic"`, `"message":"stopped"`} {
		if !strings.Contains(got, want) {
			t.Errorf("got the output %s, want %s in it", got, want)
		}
	}
}

func TestStalledLogBlocksNoExit(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]func(*testing.T, *os.File){
		"signal": func(t *testing.T, w *os.File) { servePiped(t, w).stop() },
		"error": func(t *testing.T, w *os.File) {
			startPiped(t, w, "", "", "serve", "--no-such-flag").wantExit(cli.ExitMisused)
		},
		"local": func(t *testing.T, w *os.File) {
			l := localPorts{freePort(t)}
			n := startPiped(t, w, l.address(1, 0), l.address(1, cli.HTTPPort), "local", "--nodes", "1", "--port", fmt.Sprint(l.port))
			n.awaitBody("/readyz", "ready")
			n.succeed("topic create orders")
			n.stop()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, w := fullPipe(t)
			test(t, w)
		})
	}
}

func TestLinesLostToAClosedPipeAreCountedAndReportedToTheNextReader(t *testing.T) {
	t.Parallel()
	r, w := fullPipe(t)
	r.Close()
	n := servePiped(t, w)
	n.succeed("topic create orders")
	n.run("topic create orders") // fails, so its line is not one of a change
	n.awaitBody("/metrics", `troupe_node_lost_log_lines_total{kind="audit"} 1`+"\n")
	n.awaitBody("/admin/faults", "failing_log_output")
	r, err := os.Open(fmt.Sprintf("/proc/%d/fd/1", n.Pid()))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	for lines := bufio.NewScanner(r); !strings.Contains(lines.Text(), `"audit_lines":1,`); {
		if !lines.Scan() {
			t.Fatal("got the end of the log, want the notice of one lost audit line")
		}
	}
	n.awaitBody("/admin/faults", "[]")
	n.stop()
}

// lateLog takes longer for a line than a node does for a response.
type lateLog struct {
	mu   sync.Mutex
	text string
}

func (l *lateLog) Write(line []byte) (int, error) {
	time.Sleep(150 * time.Millisecond)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text += string(line)
	return len(line), nil
}

func (l *lateLog) has(text string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Contains(l.text, text)
}

func TestResponsesFollowTheirAuditLines(t *testing.T) {
	t.Parallel()
	log, n := &lateLog{}, &pipedNode{t: t}
	queue := logqueue.New(log)
	n.kafka, n.http, _ = nodetest.Serve(t, func(o *node.Options) {
		o.LogQueue, o.AuditOutput, o.SetLogLevel = queue, queue.Audit(), func(zerolog.Level) {}
	})
	schema := filepath.Join(t.TempDir(), "order.avsc")
	if err := os.WriteFile(schema, []byte(`"string"`), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct{ action, line string }{
		{"create-topic", "topic create orders"},
		{"fork-topic", "topic fork orders copy"},
		{"set-offsets", "group reset shop --topic orders --to start --execute"},
		{"delete-offsets", "group delete-offsets shop --topic orders"},
		{"set-log-level", "cluster log-level warn"},
		{"register-schema", "schema register orders-value " + schema + " --registry http://" + n.http},
	} {
		queue.Flush(hangAfter)
		givesUp := time.Now().Add(logqueue.Patience)
		n.succeed(step.line)
		if !log.has(step.action) && time.Now().Before(givesUp) {
			t.Errorf("troupe %s: got the response first, want the line of %s", step.line, step.action)
		}
	}
}
