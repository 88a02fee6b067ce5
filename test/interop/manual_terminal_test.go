//go:build e2e

package interop

import (
	"bufio"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/manual"
	"github.com/troupe/troupe/test/program"
)

// terminal is where a reader of the manual types its examples.
type terminal struct {
	dir string
	env []string
	// renames has pairs of a text of the examples, such as an address, and what stands for it in this test.
	renames []string
}

// newTerminal returns a terminal in an empty directory, in which troupe and nats are commands and curl fails for an error status.
func newTerminal(t *testing.T, env, renames []string) terminal {
	t.Helper()
	long.NeedCommands(t, "bash", "curl", "jq")
	bin := t.TempDir()
	for name, target := range map[string]string{
		"troupe": program.Troupe(t), "nats": filepath.Join(manual.Root(t), "test/interop/testdata/nats-cli.py"),
	} {
		if err := os.Symlink(target, filepath.Join(bin, name)); err != nil {
			t.Fatal(err)
		}
	}
	terminal{dir: bin}.save(t, ".curlrc", "silent\nshow-error\nfail-with-body\nnoproxy = \"*\"\n")
	env = append(env, "PATH="+bin+string(os.PathListSeparator)+os.Getenv("PATH"), "CURL_HOME="+bin)
	return terminal{t.TempDir(), append(os.Environ(), env...), renames}
}

// apart returns a terminal whose examples have a topic and a group of their own.
func (m terminal) apart(suffix string) terminal {
	m.renames = append([]string{"orders", "orders_" + suffix, "billing", "billing_" + suffix}, m.renames...)
	return m
}

func (m terminal) renamed(text string) string { return strings.NewReplacer(m.renames...).Replace(text) }

// save writes a file into the terminal's directory, and returns its path.
func (m terminal) save(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(m.dir, name)
	if err := os.WriteFile(path, []byte(m.renamed(text)), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// command returns a shell that stops at the first failure. It is killed with its children after a time that only a hang takes.
func (m terminal) command(t *testing.T, script string) (cmd *exec.Cmd, stderr *strings.Builder, kill func()) {
	ctx, kill := context.WithTimeout(t.Context(), 5*time.Minute)
	cmd, stderr = exec.CommandContext(ctx, "bash", "-e", "-o", "pipefail", "-c", m.renamed(script)), &strings.Builder{}
	cmd.Dir, cmd.Env, cmd.Stderr, cmd.SysProcAttr = m.dir, m.env, stderr, &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	return cmd, stderr, kill
}

// run runs a script that must succeed, and returns its standard output.
func (m terminal) run(t *testing.T, script string) string {
	t.Helper()
	cmd, stderr, kill := m.command(t, script)
	defer kill()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s\ngot %v, want success:\n%s%s", script, err, out, stderr)
	}
	return string(out)
}

// expect runs a script that must succeed and print a text.
func (m terminal) expect(t *testing.T, script, want string) {
	t.Helper()
	if got := m.run(t, script); !strings.Contains(got, m.renamed(want)) {
		t.Errorf("%s\ngot:\n%s\nwant %q in it", script, got, m.renamed(want))
	}
}

// start runs a script until it has printed a line with a text, and returns the function that kills it.
func (m terminal) start(t *testing.T, script, want string) (stop func()) {
	t.Helper()
	cmd, stderr, kill := m.command(t, script)
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	stop = func() {
		kill()
		cmd.Wait()
	}
	var got []string
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if got = append(got, lines.Text()); strings.Contains(lines.Text(), want) {
			return stop
		}
	}
	stop()
	t.Fatalf("%s\ngot %q, want a line with %q:\n%s", script, got, want, stderr)
	return nil
}
