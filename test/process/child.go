package process

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/loglimit/logtest"
	"github.com/troupe/troupe/test/poll"
)

// hangAfter limits how long a process may take to start or to stop. A node's start alone may wait 30 s for leaders.
const hangAfter = 2 * time.Minute

// Child runs one process at a time. The zero value has no log, and its owner must end it.
type Child struct {
	// Cmd is that of the last start. Only the Child waits for it.
	Cmd *exec.Cmd

	t      testing.TB
	log    *os.File
	output *logtest.Buffer
	ready  chan string
	exited chan struct{}
}

// New returns a Child that is killed at the end of the test. The test then fails if the log has a failed assertion, and a failed test
// prints the end of the log.
func New(t testing.TB, name string) *Child {
	t.Helper()
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	c := &Child{t: t, log: log}
	t.Cleanup(func() {
		c.Kill()
		log.Close()
		text := c.Log()
		if line := FailedAssertion(text); line != "" {
			t.Error(line)
		}
		if t.Failed() {
			t.Logf("%s said:\n%s", name, text[max(0, len(text)-4000):])
		}
	})
	return c
}

// Launch starts a command in a new Child. Both of its outputs go to the log, unless the command has others.
func Launch(t testing.TB, cmd *exec.Cmd) *Child {
	t.Helper()
	c := New(t, filepath.Base(cmd.Args[0]))
	if cmd.Stdout == nil {
		cmd.Stdout = c.log
	}
	if err := c.Start(cmd); err != nil {
		t.Fatal(err)
	}
	return c
}

// Start starts a command and returns at once. Unless the command has other outputs, its standard error goes to the log, and its
// standard output to Output and AwaitReady.
func (c *Child) Start(cmd *exec.Cmd) error {
	if cmd.Stderr == nil && c.log != nil {
		cmd.Stderr = c.log
	}
	lines := bufio.NewScanner(strings.NewReader(""))
	if cmd.Stdout == nil {
		out, err := cmd.StdoutPipe()
		if err != nil {
			return err
		}
		lines = bufio.NewScanner(out)
	}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("starting %s: %w", cmd.Path, err)
	}
	output, ready, exited := &logtest.Buffer{}, make(chan string, 1), make(chan struct{})
	c.Cmd, c.output, c.ready, c.exited = cmd, output, ready, exited
	go func() {
		for isReady := false; lines.Scan(); {
			fmt.Fprintln(output, lines.Text())
			if !isReady && strings.HasPrefix(lines.Text(), "ready") {
				isReady = true
				ready <- lines.Text()
				close(ready)
			}
		}
		cmd.Wait() // the ProcessState holds the result
		close(exited)
	}()
	return nil
}

// AwaitReady waits for a line of the standard output that begins with "ready". The first call after a start returns that line.
func (c *Child) AwaitReady() (string, error) {
	select {
	case line := <-c.ready:
		return line, nil
	case <-c.exited:
		return "", fmt.Errorf("it ended before it was ready: %v", c.Cmd.ProcessState)
	case <-time.After(hangAfter):
		return "", fmt.Errorf("it was not ready after %s", hangAfter)
	}
}

// Runs reports whether a process was started and has not ended.
func (c *Child) Runs() bool {
	select {
	case <-c.exited:
		return false
	default:
		return c.Cmd != nil
	}
}

// Exited returns a channel that is closed when the process has ended.
func (c *Child) Exited() <-chan struct{} { return c.exited }

// Signal sends a signal to the process.
func (c *Child) Signal(s os.Signal) error { return c.Cmd.Process.Signal(s) }

// Kill ends the process with SIGKILL, if it runs, and waits until it is gone.
func (c *Child) Kill() {
	if c.Runs() {
		c.Cmd.Process.Kill()
		<-c.exited
	}
}

// Stop sends SIGTERM, and then is like Wait.
func (c *Child) Stop() error {
	if err := c.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	return c.Wait()
}

// Wait waits until the process has ended, and returns an error unless its exit code is 0.
func (c *Child) Wait() error {
	select {
	case <-c.exited:
	case <-time.After(hangAfter):
		return fmt.Errorf("it still runs after %s", hangAfter)
	}
	if !c.Cmd.ProcessState.Success() {
		return fmt.Errorf("it ended with %v", c.Cmd.ProcessState)
	}
	return nil
}

// ExitCode waits until the process has ended, and returns its exit code, or -1 after a signal.
func (c *Child) ExitCode() int {
	if err := c.Wait(); c.Runs() {
		c.t.Fatal(err)
	}
	return c.Cmd.ProcessState.ExitCode()
}

// Pid returns the process id.
func (c *Child) Pid() int { return c.Cmd.Process.Pid }

// Output returns the standard output since the last start.
func (c *Child) Output() string { return c.output.String() }

// Log returns the log of all runs.
func (c *Child) Log() string {
	text, err := os.ReadFile(c.log.Name())
	if err != nil {
		c.t.Fatal(err)
	}
	return string(text)
}

// AwaitLog waits until the log has a text.
func (c *Child) AwaitLog(text string) {
	c.t.Helper()
	poll.NoError(c.t, func() error {
		got := c.Log()
		return poll.Want(strings.Contains(got, text), "%s: got %s, want %q in it", c.Cmd.Args[0], got, text)
	})
}
