package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// afterPowerLoss returns a data directory whose log lacks its last entry, which is in the commit log.
func afterPowerLoss(t *testing.T) (data, log string) {
	t.Helper()
	data = t.TempDir()
	if err := os.CopyFS(data, os.DirFS("../../wal/testdata/format3/power-lost")); err != nil {
		t.Fatal(err)
	}
	return data, filepath.Join(data, "partitions", "a-0")
}

// checkLogCommand runs a log command, and checks that it prints all of want, and whether it exits with 1.
func checkLogCommand(t *testing.T, command, dir string, fails bool, want ...string) {
	t.Helper()
	got := runShell(t, nil, "", append(strings.Fields("log "+command), dir)...)
	if strings.HasSuffix(got, "exit 1\n") != fails {
		t.Errorf("log %s: got\n%s\nwant exit 1 = %v", command, got, fails)
	}
	for _, text := range want {
		if !strings.Contains(got, text) {
			t.Errorf("log %s: got\n%s\nwant it to contain %q", command, got, text)
		}
	}
}

func TestLogCommandsShowWhatTheNextStartReplays(t *testing.T) {
	data, log := afterPowerLoss(t)
	for _, dir := range []string{data, log} {
		checkLogCommand(t, "verify", dir, false, ", whole\n  the commit log has 1 of them, which the next start replays\n")
		checkLogCommand(t, "verify --json", dir, false, `"replay_entries": 1`)
		checkLogCommand(t, "dump", dir, false, "index 66", "  in the commit log: the next start replays it\n")
		checkLogCommand(t, "dump --json", dir, false, `"replay":true`)
		checkLogCommand(t, "repair", dir, false, "0 of 1 log damaged\n")
	}
	before := runShell(t, nil, "", "log", "verify", data)
	checkLogCommand(t, "repair --apply", log, false, "0 of 1 log damaged\n")
	if got := runShell(t, nil, "", "log", "verify", data); got != strings.SplitAfter(before, "\n")[0] {
		t.Errorf("after the repair: got %s, want only the first line of %s", got, before)
	}
}

func TestLogCommandsReportAndRepairACorruptCommitLog(t *testing.T) {
	data, log := afterPowerLoss(t)
	path := filepath.Join(data, "commitlog")
	content, _ := os.ReadFile(path)
	content[50] ^= 1
	if err := os.WriteFile(path, content, 0o640); err != nil {
		t.Fatal(err)
	}
	const damage = "DAMAGED  commitlog: reading cycle 1 at byte 0 of "
	checkLogCommand(t, "repair --apply", log+"0", true, "no such file")
	for _, dir := range []string{data, log} {
		checkLogCommand(t, "verify", dir, true, damage, "1 log may lack acknowledged records", "troupe log repair "+data+"\n")
		checkLogCommand(t, "dump", dir, true, damage)
		checkLogCommand(t, "repair", dir, true, damage, "may be missing from 1 log", "\n    a-0\n", dir+" --apply\n")
		for _, command := range []string{"verify", "dump", "repair"} {
			checkLogCommand(t, command+" --json", dir, true, `"commitlog"`)
		}
	}
	got := runShell(t, nil, "", "serve", "--data", data, "--kafka", "127.0.0.1:0", "--http", "off", "--peer", "off", "--nats", "off",
		"--nats-routes", "off")
	if !strings.Contains(got, "the commit log is corrupt") || !strings.Contains(got, "troupe log repair") ||
		!strings.HasSuffix(got, "exit 1\n") {
		t.Errorf("serve: got %s, want the corrupt commit log, the next step, and exit 1", got)
	}
	checkLogCommand(t, "repair --apply", data, false, "may be missing from 1 log", "the commit log is discarded")
	checkLogCommand(t, "verify", data, false, ", whole\n")
}
