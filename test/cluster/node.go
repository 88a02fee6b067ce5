package cluster

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/process"
)

// Node is one node of a cluster. Its process can be restarted, and keeps its addresses and data directory.
type Node struct {
	ID msg.NodeID
	// Kafka is the address for Kafka clients, NATS that for NATS clients and WebSocket that for NATS clients that use
	// WebSocket. HTTP is the address of the HTTP listener for operators, Peer that of the links between nodes.
	Kafka, NATS, WebSocket, HTTP, Peer string
	// Dir is the data directory. Disks are all of them, if there are several, and Dir is the first one.
	Dir   string
	Disks []string

	t       testing.TB
	cluster string // "east " or "west " in a Pair
	spec    childSpec
	log     *os.File
	child   process.Child
	input   io.WriteCloser
	boots   int
}

// hangAfter is a time that only a hang reaches. A start alone may wait 30 s for leaders, and a lost request 10 s for its timeout.
const hangAfter = 2 * time.Minute

// launch starts the process and returns at once.
func (n *Node) launch() error {
	text, err := json.Marshal(n.spec)
	if err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	cmd := exec.Command(self)
	cmd.Env = append(os.Environ(), childVariable+"="+string(text))
	cmd.Stderr = n.log
	if n.input, err = cmd.StdinPipe(); err != nil {
		return err
	}
	return n.named(n.child.Start(cmd))
}

// named adds the node's id to an error.
func (n *Node) named(err error) error {
	if err != nil {
		return fmt.Errorf("node %d: %w", n.ID, err)
	}
	return nil
}

// awaitReady waits until the node serves.
func (n *Node) awaitReady() error {
	_, err := n.child.AwaitReady()
	return n.named(err)
}

// Start starts the node again after Kill or Stop, and waits until it serves.
func (n *Node) Start() {
	n.t.Helper()
	if err := n.TryStart(); err != nil {
		n.t.Fatal(err)
	}
}

// TryStart is like Start, but returns an error if the node does not start.
func (n *Node) TryStart() error {
	if n.Up() {
		return fmt.Errorf("node %d runs already", n.ID)
	}
	if err := n.launch(); err != nil {
		return err
	}
	return n.awaitReady()
}

// Up reports whether the process runs.
func (n *Node) Up() bool { return n.child.Runs() }

// Kill ends the process with SIGKILL and waits until it is gone.
func (n *Node) Kill() { n.child.Kill() }

// Stop stops the process cleanly, waits until it has ended, and returns an error if that failed.
func (n *Node) Stop() error {
	if !n.Up() {
		return nil
	}
	if _, err := fmt.Fprintln(n.input, "stop"); err != nil {
		return err
	}
	return n.named(n.child.Wait())
}

// Pause suspends the process (SIGSTOP), as happens to a machine that swaps or a virtual machine that is migrated.
func (n *Node) Pause() {
	n.signal(syscall.SIGSTOP)
	for until := time.Now().Add(hangAfter); n.scheduled() && time.Now().Before(until); {
		time.Sleep(time.Millisecond) // the other threads continue until one has handled the signal
	}
}

// scheduled reports whether Linux shows the process as running or sleeping.
func (n *Node) scheduled() bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", n.PID()))
	state := strings.TrimSpace(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	return err == nil && strings.IndexAny(state, "RSD") == 0
}

// Resume continues a paused process.
func (n *Node) Resume() { n.signal(syscall.SIGCONT) }

func (n *Node) signal(s os.Signal) {
	n.t.Helper()
	if err := n.child.Signal(s); err != nil {
		n.t.Errorf("signal %s to node %d: %v", s, n.ID, err)
	}
}

// PID returns the process id, for measurements.
func (n *Node) PID() int { return n.child.Pid() }

// SlowDisk delays every sync of the node by the given time; 0 ends the delay.
func (n *Node) SlowDisk(by time.Duration) { n.tell("slow " + by.String()) }

// BreakDisk makes every sync of the node fail until the node is started again. The node exits with node.ExitStorage.
func (n *Node) BreakDisk() { n.tell("break") }

// BreakOneDisk makes every sync in one of several data directories fail until the node is started again.
func (n *Node) BreakOneDisk(dir string) { n.tell("break " + dir) }

// FillDisk leaves the node no disk space for records.
func (n *Node) FillDisk() { n.tell("full") }

// FreeDisk ends FillDisk.
func (n *Node) FreeDisk() { n.tell("room") }

// tell sends a command to the process. The comment of obey lists them.
func (n *Node) tell(what string) {
	n.t.Helper()
	if _, err := fmt.Fprintln(n.input, what); err != nil {
		n.t.Errorf("telling node %d to %q: %v", n.ID, what, err)
	}
}

// Rot flips every bit of the byte in the middle of a file, not counting the zeros that are allocated at its end. The node must
// be stopped. The file's name is relative to the node's directory. After a kill, the next start restores recent records from the
// commit log, so stop the node cleanly if they are to stay corrupt.
func (n *Node) Rot(file string) {
	n.t.Helper()
	if n.Up() {
		n.t.Fatalf("node %d runs: it would find out whenever it reads", n.ID)
	}
	path := filepath.Join(n.Dir, file)
	all, err := os.ReadFile(path)
	if err != nil {
		n.t.Fatal(err)
	}
	if len(all) == 0 {
		n.t.Fatalf("corrupting %s of node %d: the file is empty", file, n.ID)
	}
	all[len(bytes.TrimRight(all, "\x00"))/2] ^= 0xff
	if err := os.WriteFile(path, all, 0o600); err != nil {
		n.t.Fatal(err)
	}
}

// AwaitExit waits until the process has ended by itself and returns its exit code, -1 after a signal.
func (n *Node) AwaitExit() int {
	n.t.Helper()
	if err := n.child.Wait(); n.Up() {
		n.t.Fatal(n.named(err))
	}
	return n.child.Cmd.ProcessState.ExitCode()
}

// Wipe empties all data directories. The node must be stopped.
func (n *Node) Wipe() { n.ReplaceDisks(n.Disks...) }

// ReplaceDisks empties some of the data directories. The node must be stopped.
func (n *Node) ReplaceDisks(dirs ...string) {
	n.t.Helper()
	if n.Up() {
		n.t.Fatalf("node %d runs: a running node's directory is not wiped", n.ID)
	}
	for _, dir := range dirs {
		if err := os.RemoveAll(dir); err != nil {
			n.t.Fatal(err)
		}
	}
}

// Reboot kills the process as if its machine had gone down: the next process assumes that the kernel's page cache may
// have been lost.
func (n *Node) Reboot() {
	n.Kill()
	n.boots++
	n.spec.Boot = fmt.Sprint("boot ", n.boots)
}

// Log returns everything that the node has logged since it was first started.
func (n *Node) Log() string {
	text, err := os.ReadFile(n.log.Name())
	if err != nil {
		return err.Error()
	}
	return string(text)
}

// openLog creates the node's log file.
func (n *Node) openLog(dir string) error {
	var err error
	n.log, err = os.Create(filepath.Join(dir, fmt.Sprintf("node%d.log", n.ID)))
	return err
}

// logsVariable is an environment variable with a directory to which the nodes' logs are copied when a test fails.
const logsVariable = "TROUPE_TEST_LOGS"

func (n *Node) keepLog(text string) {
	dir := os.Getenv(logsVariable)
	if dir == "" {
		return
	}
	name := fmt.Sprintf("%s-%snode%d.log", n.t.Name(), n.cluster, n.ID)
	name = strings.NewReplacer("/", "-", " ", "-").Replace(name)
	if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
		n.t.Log(err)
	}
}

// firstRace returns the race detector's first report in a log, or "".
func firstRace(log string) string {
	const begin, end = "WARNING: DATA RACE", "=================="
	_, report, found := strings.Cut(log, begin)
	if !found {
		return ""
	}
	report, _, _ = strings.Cut(report, end)
	return begin + report
}

// end stops the node at the end of its test. The test fails if the race detector has reported anything in the node, or if
// an assertion has failed there, which a failover would hide.
func (n *Node) end() {
	if n.Up() {
		n.child.Signal(syscall.SIGCONT) // a paused process does not end
	}
	n.Kill()
	n.log.Close()
	text := n.Log()
	if report := firstRace(text); report != "" {
		n.t.Errorf("node %d: %s", n.ID, report)
	}
	if line := process.FailedAssertion(text); line != "" {
		n.t.Errorf("node %d: %s", n.ID, line)
	}
	if n.t.Failed() {
		n.keepLog(text)
		if cut := len(text) - 6000; cut > 0 {
			text = text[cut:]
			_, text, _ = strings.Cut(text, "\n")
		}
		n.t.Logf("%snode %d said:\n%s", n.cluster, n.ID, text)
	}
}
