// Package terminal runs shell scripts as a reader of the manual types them. No process outlives its test.
package terminal

import (
	"context"
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/program"
)

//go:embed nats-cli.py
var natsCLI string

// Terminal is a working directory and an environment. Its copies share the directory and the commands.
type Terminal struct {
	Dir string
	Env []string
	// Renames has pairs of a text of the examples, such as an address, and what stands for it in this test.
	Renames []string
	// HangAfter is the time after which a script is killed.
	HangAfter time.Duration

	bin string
}

// New returns a terminal in an empty directory, in which troupe and nats are commands and curl fails for an error status.
func New(t *testing.T, env, renames []string) Terminal {
	t.Helper()
	long.NeedCommands(t, "bash", "curl", "jq")
	m := Terminal{Dir: t.TempDir(), Renames: renames, HangAfter: 10 * time.Minute, bin: t.TempDir()}
	path := m.bin + string(os.PathListSeparator) + os.Getenv("PATH")
	m.Env = slices.Concat(os.Environ(), env, []string{"PATH=" + path, "CURL_HOME=" + m.bin})
	if err := os.Symlink(program.Troupe(t), filepath.Join(m.bin, "troupe")); err != nil {
		t.Fatal(err)
	}
	m.Install(t, "nats", natsCLI)
	m.Install(t, ".curlrc", "silent\nshow-error\nfail-with-body\nnoproxy = \"*\"\n")
	return m
}

// Renamed applies Renames to a text.
func (m Terminal) Renamed(text string) string { return strings.NewReplacer(m.Renames...).Replace(text) }

// Save writes an executable file into the terminal's directory, and returns its path.
func (m Terminal) Save(t *testing.T, name, text string) string {
	t.Helper()
	// If this process forked while it had the file open, the file could not be executed: "text file busy".
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	path := filepath.Join(m.Dir, name)
	if err := os.WriteFile(path, []byte(m.Renamed(text)), 0o700); err != nil {
		t.Fatal(err)
	}
	return path
}

// Install makes a script a command.
func (m Terminal) Install(t *testing.T, name, script string) {
	t.Helper()
	Terminal{Dir: m.bin}.Save(t, name, script)
}

// Command returns a shell that stops at the first failure. It is killed with its children after HangAfter, or with the test.
func (m Terminal) Command(t *testing.T, script string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(t.Context(), m.HangAfter)
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, "bash", "-e", "-o", "pipefail", "-c", m.Renamed(script))
	cmd.Dir, cmd.Env, cmd.SysProcAttr = m.Dir, m.Env, &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	return cmd
}

// Run runs a script that must succeed, and returns its standard output.
func (m Terminal) Run(t *testing.T, script string) string {
	t.Helper()
	cmd, stderr := m.Command(t, script), &strings.Builder{}
	cmd.Stderr = stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s\ngot %v, want success:\n%s%s", script, err, out, stderr)
	}
	return string(out)
}

// Expect runs a script that must succeed and print a text.
func (m Terminal) Expect(t *testing.T, script, want string) {
	t.Helper()
	if got := m.Run(t, script); !strings.Contains(got, m.Renamed(want)) {
		t.Errorf("%s\ngot:\n%s\nwant %q in it", script, got, m.Renamed(want))
	}
}

// Job is a script that runs in the background. Output has its standard output, and Log its standard error.
type Job struct {
	*process.Child
	t *testing.T
}

// Start runs a script until it has printed a text, which may be empty, and leaves it running.
func (m Terminal) Start(t *testing.T, script, want string) Job {
	t.Helper()
	j := Job{process.New(t, fmt.Sprintf("the script %.80q", script)), t}
	if err := j.Child.Start(m.Command(t, script)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(j.Kill)
	j.Await(want)
	return j
}

// Await waits until the job has printed a text.
func (j Job) Await(want string) {
	j.t.Helper()
	j.Until(func() error {
		return poll.Want(strings.Contains(j.Output(), want), "got the output %q, want %q in it", j.Output(), want)
	})
}

// Until waits until check returns nil, and fails at once if the job ends before that.
func (j Job) Until(check func() error) {
	j.t.Helper()
	poll.NoError(j.t, func() error {
		ran := j.Runs()
		err := check()
		if err != nil && !ran {
			j.t.Fatalf("the script has ended with %v: %v", j.Cmd.ProcessState, err)
		}
		return err
	})
}

// Signal sends a signal to all processes of the job, as Ctrl-C does.
func (j Job) Signal(s syscall.Signal) {
	if j.Runs() {
		_ = syscall.Kill(-j.Pid(), s) // it fails if the job has just ended
	}
}

// Kill ends all processes of the job, and waits until they are gone.
func (j Job) Kill() {
	j.Signal(syscall.SIGKILL)
	<-j.Exited()
}
