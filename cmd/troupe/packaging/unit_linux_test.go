//go:build e2e

package main

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

// unitWords returns the words of all lines of the unit with a key, except for deny lists.
func unitWords(key string) []string {
	var words []string
	for _, line := range regexp.MustCompile(`(?m)^`+key+`=([^~].*)$`).FindAllSubmatch(unit, -1) {
		words = append(words, strings.Fields(string(line[1]))...)
	}
	return words
}

func TestUnitRestartsACrashedProcess(t *testing.T) {
	const child = "CRASH_THIS_TEST"
	if os.Getenv(child) != "" {
		if err := syscall.Setrlimit(syscall.RLIMIT_CORE, &syscall.Rlimit{}); err != nil {
			t.Fatal(err)
		}
		panic("a bug")
	}
	cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = append(unitWords("Environment"), child+"=1")
	if out, _ := cmd.CombinedOutput(); !strings.Contains(string(out), "panic: a bug") {
		t.Fatalf("got the output %q, want a panic", out)
	}
	if final := unitWords("RestartPreventExitStatus"); slices.Contains(final, strconv.Itoa(cmd.ProcessState.ExitCode())) {
		t.Errorf("a crash ends with %v, want none of the exit codes %v", cmd.ProcessState, final)
	}
	if got := unitWords("LimitCORE"); !slices.Equal(got, []string{"0"}) {
		t.Errorf("got LimitCORE=%v, want 0", got)
	}
}

func TestUnitReloadsWithASignalAndRestartsWhatDiesOfIt(t *testing.T) {
	node := exec.CommandContext(t.Context(), "env", "--default-signal=HUP", "sh", "-c", "echo; exec sleep 60")
	out, err := node.StdoutPipe()
	if err == nil {
		err = node.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	out.Read(make([]byte, 1))
	reload := exec.Command("sh", "-c", strings.Join(unitWords("ExecReload"), " "))
	reload.Env = append(os.Environ(), "MAINPID="+strconv.Itoa(node.Process.Pid))
	if out, err := reload.CombinedOutput(); err != nil {
		t.Fatalf("ExecReload: got %v: %s, want success", err, out)
	}
	node.Wait()
	if node.ProcessState.Sys().(syscall.WaitStatus).Signal() != syscall.SIGHUP {
		t.Errorf("after ExecReload: got %v, want SIGHUP", node.ProcessState)
	}
	if got := unitWords("RestartForceExitStatus"); !slices.Equal(got, []string{"SIGHUP"}) {
		t.Errorf("got RestartForceExitStatus=%v, want SIGHUP", got)
	}
}

// A system call that has no function in Go's libraries is likely to be missing in systemd's groups, too.
func TestUnitAllowsRawSystemCalls(t *testing.T) {
	allowed, raw := unitWords("SystemCallFilter"), regexp.MustCompile(`\.SYS_(\w+)`)
	err := filepath.WalkDir("../../..", func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() && (d.Name() == "test" || d.Name() == ".git") {
			return filepath.SkipDir
		}
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := os.ReadFile(path)
		for _, call := range raw.FindAllSubmatch(text, -1) {
			if name := strings.ToLower(string(call[1])); !slices.Contains(allowed, name) {
				t.Errorf("%s calls %s: got SystemCallFilter=%v, want it named there", path, name, allowed)
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
