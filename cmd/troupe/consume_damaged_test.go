package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/long"
)

func TestDamagedPartitionIsNamedAndOthersCanBeRead(t *testing.T) {
	long.Test(t) // the clients retry for many seconds
	t.Parallel()
	dir := t.TempDir()
	t.Run("write", func(t *testing.T) { // the node stops at the end
		kafka, _, _ := serveNodeIn(t, dir)
		runShell(t, nil, "", "topic", "create", "orders", "--partitions", "2", "--bootstrap", kafka)
		for _, p := range []string{"0", "1"} {
			got := runShell(t, nil, "in "+p+"\n", "produce", "orders", "--partition", p, "--bootstrap", kafka)
			if !strings.HasPrefix(got, "produced 1 record") {
				t.Fatal(got)
			}
		}
	})
	logs, err := filepath.Glob(filepath.Join(dir, "partitions", "*-1", "00000000000000000001"))
	if err != nil || len(logs) != 1 {
		t.Fatalf("got %v, %v, want the log of partition 1", logs, err)
	}
	if err := flipByte(logs[0]); err != nil {
		t.Fatal(err)
	}
	kafka, _, nats := serveNodeIn(t, dir)
	run := func(t *testing.T, address, line string) string {
		return runShell(t, nil, "", append(shellFields(line), "--bootstrap", address)...)
	}
	namesIt := func(t *testing.T, address, line string) {
		t.Helper()
		if got := run(t, address, line); !strings.Contains(got, "partition 1 of orders") || !strings.HasSuffix(got, "exit 1\n") {
			t.Errorf("%s: got %s\nwant an error that names partition 1", line, got)
		}
	}
	namesIt(t, kafka, "consume orders --until-end") // its fetch finds the damage; from then on, lookups of offsets fail
	namesIt(t, kafka, "topic backup orders --to '"+t.TempDir()+"'")
	for protocol, address := range map[string]string{"kafka": kafka, "nats": "nats://" + nats} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			namesIt(t, address, "consume orders --until-end")
			for _, flags := range []string{"", "--read-committed", "--from 1h"} {
				if got := run(t, address, "consume orders --partition 0 --until-end "+flags); got != "in 0\n" {
					t.Errorf("partition 0 with %q: got %s\nwant its record", flags, got)
				}
			}
		})
	}
}
