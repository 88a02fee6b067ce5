package main

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/program"
)

func TestSimAppNamesWhyItCannotTest(t *testing.T) {
	long.Test(t)
	t.Parallel()
	samples := filepath.Join(t.TempDir(), "samples")
	if err := os.WriteFile(samples, []byte("a:{{id}}\n\nb\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for args, want := range map[string]string{
		"-- true":                                     `with --topic`,
		"--topic t -- no-such-program":                `invalid command.*not found`,
		"--topic t --output t true":                   `another topic`,
		"--topic t --faults 1 true":                   `needs a single seed`,
		"--topic t --seeds 1 --faults 0 true":         `invalid --faults.*from 1 to 15`,
		"--topic t --allow-exits often true":          `want always or never`,
		"--topic t --reset false true":                `running --reset: exit status 1`,
		"--topic t --progress-timeout 1s sleep 999":   `(?s)has not connected.*KAFKA_BOOTSTRAP_SERVERS`,
		"--topic t --json echo {{bootstrap}}":         `"result": "error",\s+"error": ".*exited 3 times.*127.0.0.1:\d+.*must keep running`,
		"--topic t --dead-letters t true":             `invalid --dead-letters`,
		"--topic t --stored a --lookup b true":        `only one of them`,
		"--topic t --replays 2 true":                  `needs --faults`,
		"--topic t --schema missing.avsc true":        `is no file`,
		"--topic t --stored echo${IFS}rec-00001 true": `empty the database in --reset`,

		"--topic t --outages=false --outage-duration 1s true":    `no effect with --outages=false`,
		"--topic t --outages --strict --seeds 1 --faults 0 true": `from 1 to 15`,
		"--topic t --outages=false --seeds 1 --faults 0 true":    `from 1 to 10`,
		"--topic t --strict=false --seeds 1 --faults 0 true":     `from 1 to 14`,

		"--topic t --output o --samples " + samples + " true":        `line 3 of --samples has no {{id}}`,
		"--topic t --key-separator : --samples " + samples + " true": `line 3 of --samples lacks`,
	} {
		cmd := exec.Command(program.Troupe(t), strings.Fields("sim app "+args)...)
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != cli.ExitMisused || !regexp.MustCompile(want).Match(out) {
			t.Errorf("%s: got %v, want exit code 2 and %q in:\n%s", args, err, want, out)
		}
	}
}

func TestSimAppTakesOneOutput(t *testing.T) {
	t.Parallel()
	for flags, want := range map[string]string{
		"--output a --output b": `^troupe: invalid --output: got two values`,
		"--output t --output t": `^troupe: .*another topic`,
	} {
		args := strings.Fields("sim app --topic t --reset false " + flags + " true")
		out, err := exec.Command(program.Troupe(t), args...).CombinedOutput()
		if !regexp.MustCompile(want).Match(out) {
			t.Errorf("%s: got %v, want %q in:\n%s", flags, err, want, out)
		}
	}
}

func TestInterruptedSimAppLeavesNothingBehind(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	cmd := exec.Command(program.Troupe(t), "sim", "app", "--topic", "t", "--verbose", "sh", "-c", `trap "" TERM; sleep 999 & echo $!; wait`)
	cmd.Env = append(os.Environ(), "TMPDIR="+dir)
	progress, err := cmd.StderrPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	pid := 0
	for lines := bufio.NewScanner(progress); lines.Scan(); {
		if _, err := fmt.Sscanf(lines.Text(), "a: %d", &pid); err == nil {
			_ = cmd.Process.Signal(os.Interrupt) // the exit code shows whether it has arrived
		}
	}
	if err := cmd.Wait(); cmd.ProcessState.ExitCode() != 130 {
		t.Errorf("got %v, want exit code 130", err)
	}
	if running, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)); len(running) > 0 {
		t.Errorf("got the process %q, want none", running)
	}
	if left, err := os.ReadDir(dir); len(left) > 0 || err != nil {
		t.Errorf("got the files %v, %v, want none", left, err)
	}
}
