package main

import (
	"bytes"
	"io"
	"os"
	"os/exec"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/cmd/troupe/nodetest"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/program"
)

func TestKilledMemberHasCommittedOnlyWhatItsPipeTook(t *testing.T) {
	t.Parallel()
	kafka, _, _ := nodetest.Serve(t)
	const records = 20_000 // their lines are more than a pipe holds
	nodetest.Fill(t, kafka, "orders", records)
	admin := kadm.NewClient(nodetest.Connect(t, kafka))
	committed := func() int64 {
		offsets, _ := admin.FetchOffsets(t.Context(), "billing")
		return offsets["orders"][0].At
	}
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	member := exec.CommandContext(t.Context(), program.Troupe(t), "consume", "orders", "-b", kafka, "--group", "billing", "--json")
	member.Stdout = w
	if err := member.Start(); err != nil {
		t.Fatal(err)
	}
	w.Close()
	read := make([]byte, 10_000)
	if _, err := io.ReadFull(r, read); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "an automatic commit", func() bool { return committed() > 0 })
	_ = member.Process.Kill()
	_ = member.Wait()
	rest, err := io.ReadAll(r)
	text := append(read, rest...)
	written := int64(bytes.Count(text, []byte("\n")))
	if got := committed(); err != nil || got > written || written == records || !bytes.HasSuffix(text, []byte("\n")) {
		t.Errorf("got the offset %d, and %d lines in the pipe (%v); want whole lines, and no offset beyond them", got, written,
			err)
	}
}
