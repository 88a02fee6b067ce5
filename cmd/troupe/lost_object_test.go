package main

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// cancelOnText is a log that ends a context once a line has a text.
type cancelOnText struct {
	text   string
	cancel func()
}

func (c cancelOnText) Write(p []byte) (int, error) {
	if strings.Contains(string(p), c.text) {
		c.cancel()
	}
	return len(p), nil
}

func TestLostObjectIsNamedByTheDoctorAndWaitingConsumersWarn(t *testing.T) {
	long.Test(t) // consumers warn after some seconds
	t.Parallel()
	s := newClaimedStore(t)
	run := func(input, line string) string {
		return runShell(t, nil, input, append(shellFields(line), "--bootstrap", s.kafka)...)
	}
	run("", "topic create t --set remote.storage.enable=true --set segment.bytes=1MiB --set local.retention.bytes=1")
	poll.Until(s.t, "a dropped file", func() bool {
		run(strings.Repeat("x", 400<<10)+"\n", "produce t --compression none")
		_, table, _ := strings.Cut(run("", "topic describe t"), "BACKLOG-BYTES")
		row := strings.Fields(table)
		return len(row) > 1 && row[1] != "0"
	})
	stored, _ := filepath.Glob(filepath.Join(s.dir, "*", "0", "*.0"))
	for _, path := range stored {
		_ = os.Remove(path) // the collector may have been first
	}
	poll.Until(s.t, "the doctor's finding", func() bool {
		return strings.Contains(run("", "cluster doctor"), "partition 0 of t: offsets 0 to")
	})

	ctx, cancel := context.WithTimeout(t.Context(), hangAfter)
	defer cancel()
	log := slog.New(slog.NewTextHandler(cancelOnText{"waiting for records that the node can't read", cancel}, nil))
	cl, err := client.Connect(t.Context(), "kafka://"+s.kafka, client.WithLogger(log))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	for m, err := range cl.Consumer("t", client.From(client.Earliest())).Messages(ctx) {
		t.Errorf("got offset %d and error %v, want the consumer to wait", m.Offset, err)
	}
	if got := ctx.Err(); !errors.Is(got, context.Canceled) {
		t.Errorf("got %v, want a warning", got)
	}
}
