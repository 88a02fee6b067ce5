//go:build e2e

package manual

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/program"
)

// originVariable has the path of the git repository in the process that follows the pages.
const originVariable = "MANUAL_TEST_ORIGIN"

// notFollowed is the only example that is not run: CI runs it as a step of its own.
const notFollowed = "make test\n"

// TestREADMEAndTutorialWorkAsWritten types the examples of both pages into shells, and compares the output. It does so in a fresh
// clone, and in a copy of this process that has its own network, mounts and process ids. So the default ports are free, nothing is
// downloaded, and no process outlives the test.
func TestREADMEAndTutorialWorkAsWritten(t *testing.T) {
	long.NeedCommands(t, "git", "bash")
	origin, isolated := os.LookupEnv(originVariable)
	if !isolated {
		program.Troupe(t) // so that the result is not cached when the program changes
		runIsolated(t, commitSources(t))
		return
	}
	enableLoopback(t)
	bin := t.TempDir()
	n := &newcomer{t: t, dir: clone(t, origin), tmp: t.TempDir(), env: slices.DeleteFunc(os.Environ(), isSetting)}
	n.env = append(n.env, "GOBIN="+bin, "PATH="+bin+":"+os.Getenv("PATH"), "TMPDIR="+n.tmp, "LC_ALL=C")
	n.follow(Read(t, "README.md").Examples)
	n.dir = t.TempDir()
	n.follow(Read(t, "docs/start/tutorial.md").Examples)
}

func isSetting(variable string) bool { return strings.HasPrefix(variable, "TROUPE_") }

// commitSources returns a new git repository with the files that a commit of the working tree would have.
func commitSources(t *testing.T) string {
	origin := t.TempDir()
	git(t, "init", "--quiet", "--bare", origin)
	for _, args := range [][]string{{"add", "--all"}, {"commit", "--quiet", "--message", "Sources"}} {
		git(t, append([]string{"-C", Root(t), "--git-dir", origin, "--work-tree", "."}, args...)...)
	}
	return origin
}

// clone returns the directory of a new clone. It is mounted at the path of this repository, since Go reuses a compiled package only
// in the directory in which it was compiled.
func clone(t *testing.T, origin string) string {
	dir, root := t.TempDir(), Root(t)
	git(t, "clone", "--quiet", "file://"+origin, dir)
	if err := unix.Mount(dir, root, "", unix.MS_BIND, ""); err != nil {
		t.Fatalf("mounting %s at %s: %v", dir, root, err)
	}
	return root
}

// runIsolated runs the current test again, as the first process of new namespaces.
func runIsolated(t *testing.T, origin string) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*hangAfter)
	defer cancel()
	cmd := exec.CommandContext(ctx, self, "-test.v", "-test.run", "^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), originVariable+"="+origin, "TMPDIR="+t.TempDir())
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWPID, Unshareflags: syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL,
	}
	out, err := cmd.CombinedOutput()
	if errors.Is(err, syscall.EPERM) {
		long.Missing(t, fmt.Errorf("creating namespaces: %w: run the test as root", err))
	}
	if err != nil || !strings.Contains(string(out), "--- PASS: "+t.Name()) {
		t.Fatalf("got %v, want a pass:\n%s", err, out)
	}
	t.Logf("CPU time: %s", cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime())
}

func enableLoopback(t *testing.T) {
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(socket)
	request, err := unix.NewIfreq("lo")
	if err == nil {
		request.SetUint16(unix.IFF_UP)
		err = unix.IoctlIfreq(socket, unix.SIOCSIFFLAGS, request)
	}
	if err != nil {
		t.Fatalf("enabling the loopback interface: %v", err)
	}
}

// git runs git without the user's settings.
func git(t *testing.T, args ...string) {
	t.Helper()
	cmd := exec.Command("git", args...)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(variable string) bool { return strings.HasPrefix(variable, "GIT_") })
	cmd.Env = append(cmd.Env, "GIT_CONFIG_GLOBAL=/dev/null", "GIT_CONFIG_NOSYSTEM=1", "GIT_AUTHOR_NAME=Test", "GIT_COMMITTER_NAME=Test",
		"EMAIL=test@example.com")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("git %q: %v\n%s", args, err, out)
	}
}
