package main

import (
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/troupe/troupe/cmd/troupe/cli"
)

func TestErrorThatEndsANodeHasItsPriorityInTheJournal(t *testing.T) {
	for inodeError, want := range []string{"<3>troupe: ", "troupe: "} {
		got := journalOutput(t, 0, uint64(inodeError), func(w *os.File, lookup func(string) (string, bool)) {
			run(t.Context(), cli.Shell{Out: io.Discard, Err: w, Lookup: lookup}, []string{"serve", "--no-such-flag"})
		})
		if !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want it to begin with %q", got, want)
		}
	}
}

// journalOutput returns what write sends to a pipe, while JOURNAL_STREAM names that pipe with these errors in its device and inode.
func journalOutput(t *testing.T, deviceError, inodeError uint64, write func(*os.File, func(string) (string, bool))) string {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	info, err := w.Stat()
	if err != nil {
		t.Fatal(err)
	}
	stat := info.Sys().(*syscall.Stat_t)
	write(w, func(name string) (string, bool) {
		if name != "JOURNAL_STREAM" {
			return "", false
		}
		return fmt.Sprintf("%d:%d", uint64(stat.Dev)+deviceError, stat.Ino+inodeError), true
	})
	w.WriteString("\x00") // a queue keeps a descriptor of its own, so the pipe does not end
	w.Close()
	var got []byte
	for b := make([]byte, 1); ; got = append(got, b[0]) {
		if _, err := io.ReadFull(r, b); err != nil || b[0] == 0 {
			return string(got)
		}
	}
}
