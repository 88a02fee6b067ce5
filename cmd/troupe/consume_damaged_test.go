package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/long"
)

func TestConsumeUntilEndNamesDamagedPartition(t *testing.T) {
	long.Test(t) // the Kafka client retries for many seconds
	dir := t.TempDir()
	t.Run("write", func(t *testing.T) { // the node stops at the end
		kafka, _, _ := serveNodeIn(t, dir)
		runShell(t, nil, "", "topic", "create", "orders", "--partitions", "1", "--bootstrap", kafka)
		if got := runShell(t, nil, "one\n", "produce", "orders", "--bootstrap", kafka); !strings.HasPrefix(got, "produced 1 record") {
			t.Fatal(got)
		}
	})
	logs, err := filepath.Glob(filepath.Join(dir, "partitions", "*", "00000000000000000001"))
	if err != nil {
		t.Fatal(err)
	}
	for _, log := range logs {
		if !strings.Contains(log, "AAAAAAAAAAAAAAAAAAAAAQ") { // the cluster's metadata
			if err := flipByte(log); err != nil {
				t.Fatal(err)
			}
		}
	}
	kafka, _, nats := serveNodeIn(t, dir)
	for _, address := range []string{kafka, "nats://" + nats} {
		got := runShell(t, nil, "", "consume", "orders", "--until-end", "--timeout", "500ms", "--bootstrap", address)
		if !strings.Contains(got, "partition 0 of orders") || !strings.HasSuffix(got, "exit 1\n") {
			t.Errorf("from %s: %s\nwant an error that names the partition", address, got)
		}
	}
}
