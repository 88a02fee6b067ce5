package main

import (
	"context"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/test/poll"
)

// consumeIntoPipe starts consume for the topic orders, and returns the pipe that it prints to, and what waits for its exit code.
func (test *txnTest) consumeIntoPipe(flags string) (*os.File, func() int) {
	r, w, err := os.Pipe()
	if err != nil {
		test.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(test.ctx, hangAfter)
	code := make(chan int, 1)
	go func() {
		defer close(code)
		defer w.Close()
		s := cli.Shell{Out: w, Err: io.Discard, Lookup: func(string) (string, bool) { return "", false }}
		code <- run(ctx, s, strings.Fields("consume orders -b "+test.env["TROUPE_BOOTSTRAP"]+" "+flags))
	}()
	test.Cleanup(func() { cancel(); r.Close(); <-code })
	return r, func() int { return <-code }
}

func (test *txnTest) wantRead(r io.Reader, want string) {
	test.Helper()
	got := make([]byte, len(want))
	if _, err := io.ReadFull(r, got); err != nil || string(got) != want {
		test.Fatalf("got %q and %v, want %q", got, err, want)
	}
}

func TestGroupCommitsNoRecordThatIsStillInItsPipe(t *testing.T) {
	t.Parallel()
	for name, flags := range map[string]string{"following": "", "until the end": "--until-end", "counting": "--count 3"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test := newTxnTest(t)
			test.want("a\nb\nc\n", "produce orders", "produced 3 records")
			admin := kadm.NewClient(test.connect())
			committed := func() int64 {
				offsets, _ := admin.FetchOffsets(test.ctx, "head")
				return offsets["orders"][0].At
			}
			r, exitCode := test.consumeIntoPipe("--group head " + flags)
			test.wantRead(r, "a\n")
			poll.Until(t, "a commit", func() bool { return committed() > 0 })
			if got := committed(); got != 1 {
				t.Fatalf("got the offset %d after one line was read, want 1", got)
			}
			r.Close()
			if got := exitCode(); got != cli.ExitBrokenPipe {
				t.Errorf("got the exit code %d, want %d", got, cli.ExitBrokenPipe)
			}
			test.wantExactly("consume orders --group head --until-end", "b\nc\n")
		})
	}
}

func TestReaderMayExitAfterTheLastRecordOfACount(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	test.want("a\nb\nc\n", "produce orders", "produced 3 records")
	r, exitCode := test.consumeIntoPipe("--group head --count 2")
	test.wantRead(r, "a\nb\n")
	r.Close()
	if got := exitCode(); got != cli.ExitDone {
		t.Errorf("got the exit code %d, want %d", got, cli.ExitDone)
	}
	test.wantExactly("consume orders --group head --until-end", "c\n")
}
