// Package process runs programs as child processes of a test, above all the real binary as a node on free loopback ports. No child
// outlives its test. The package serves this repository's tests and is not part of the public API.
package process

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/ports"
	"github.com/troupe/troupe/test/program"
)

// Node is a child process that serves one data directory. Its addresses stay the same over restarts.
type Node struct {
	*Child
	// Bootstrap is the address for Kafka clients.
	Bootstrap string
	// Dir is the data directory.
	Dir string
	// HTTP is the address of the HTTP listener.
	HTTP string

	binary string
	// listeners are the values of --kafka.
	listeners []string
	args      []string
	env       []string
	openFiles int
}

// Option configures a node.
type Option func(*Node)

// Dir sets the data directory. By default it is a temporary one of the test.
func Dir(dir string) Option { return func(n *Node) { n.Dir = dir } }

// Listeners replaces the Kafka listener at Bootstrap with others, each NAME=HOST:PORT.
func Listeners(all ...string) Option { return func(n *Node) { n.listeners = all } }

// Args adds arguments to the command line of serve.
func Args(args ...string) Option { return func(n *Node) { n.args = append(n.args, args...) } }

// OnlyArgs replaces the arguments that Args has added.
func OnlyArgs(args ...string) Option { return func(n *Node) { n.args = args } }

// Env adds environment variables of the form NAME=value.
func Env(vars ...string) Option { return func(n *Node) { n.env = append(n.env, vars...) } }

// OnlyEnv replaces the environment variables that Env has added.
func OnlyEnv(vars ...string) Option { return func(n *Node) { n.env = vars } }

// Binary runs another program than ./cmd/troupe, with the same command line.
func Binary(path string) Option { return func(n *Node) { n.binary = path } }

// OpenFiles sets the limit of open files.
func OpenFiles(limit int) Option { return func(n *Node) { n.openFiles = limit } }

// Start starts a node and waits until it reports that it is ready.
func Start(t testing.TB, options ...Option) *Node {
	t.Helper()
	at := ports.Free(t, 2)
	n := &Node{Bootstrap: at[0], HTTP: at[1]}
	for _, o := range options {
		o(n)
	}
	if n.Dir == "" {
		n.Dir = filepath.Join(t.TempDir(), "data")
	}
	if n.binary == "" {
		n.binary = program.Troupe(t)
	}
	n.Child = New(t, "the node")
	n.Restart()
	return n
}

// Restart starts the process again after Kill or Stop, and waits until it is ready.
func (n *Node) Restart() {
	n.t.Helper()
	if err := n.TryRestart(); err != nil {
		n.t.Fatal(err)
	}
}

// TryRestart is like Restart, but returns an error if the node does not start.
func (n *Node) TryRestart() error {
	args := []string{"serve", "--data", n.Dir, "--http", n.HTTP, "--peer", "off", "--nats-routes", "off", "--nats", "off"}
	listeners := n.listeners
	if listeners == nil {
		listeners = []string{n.Bootstrap}
	}
	for _, l := range listeners {
		args = append(args, "--kafka", l)
	}
	cmd := exec.Command(n.binary, append(args, n.args...)...)
	if n.openFiles > 0 {
		cmd = exec.Command("sh", append([]string{"-c", fmt.Sprintf(`ulimit -n %d && exec "$0" "$@"`, n.openFiles)}, cmd.Args...)...)
	}
	cmd.Env = append(os.Environ(), n.env...)
	if err := n.Start(cmd); err != nil {
		return err
	}
	if _, err := n.AwaitReady(); err != nil {
		n.Kill()
		return fmt.Errorf("starting %s: %w", n.binary, err)
	}
	return nil
}

// FailedAssertion returns the first line of a node's log that reports a failed assertion, or "".
func FailedAssertion(log string) string {
	for line := range strings.Lines(log) {
		if strings.Contains(line, "assertion failed: ") {
			return strings.TrimSpace(line)
		}
	}
	return ""
}
