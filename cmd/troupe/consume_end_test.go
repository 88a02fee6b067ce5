package main

import (
	"context"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/cmd/node"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/nodetest"
	"github.com/troupe/troupe/gateway/ops/anygroup"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/program"
)

// writeGaps fills a topic whose offsets say little about its records. Timestamps rise from a to e.
//
//	partition 0   a  c  commit  30 times x  abort  open
//	partition 1   b  commit  d  e  commit
//	partition 2   is empty
func writeGaps(test *txnTest) {
	test.Helper()
	check := func(err error) {
		test.Helper()
		if err != nil {
			test.Fatal(err)
		}
	}
	_, err := test.admin.CreateTopic(test.ctx, 3, -1, nil, "gaps")
	check(err)
	cl := test.connect(kgo.TransactionalID("gaps"), kgo.DefaultProduceTopic("gaps"), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.TransactionTimeout(10*time.Minute))
	at := time.Now().Add(-time.Minute)
	write := func(values ...string) {
		check(cl.BeginTransaction())
		var records []*kgo.Record
		for _, v := range values {
			at = at.Add(time.Millisecond)
			records = append(records, &kgo.Record{Partition: int32(v[0] - '0'), Value: []byte(v[1:]), Timestamp: at})
		}
		check(cl.ProduceSync(test.ctx, records...).FirstErr())
	}
	write("0a", "1b", "0c")
	check(cl.EndTransaction(test.ctx, kgo.TryCommit))
	write("1d", "1e")
	check(cl.EndTransaction(test.ctx, kgo.TryCommit))
	write(strings.Fields(strings.Repeat("0x ", 30))...)
	check(cl.EndTransaction(test.ctx, kgo.TryAbort))
	write("0open") // it is acknowledged only after the markers of the earlier transactions are written
}

func TestConsumeFindsTheEndAcrossMarkersAndAbortedRecords(t *testing.T) {
	t.Parallel()
	kafka, _, nats := nodetest.Serve(t)
	test := &txnTest{T: t, ctx: t.Context(), env: map[string]string{"TROUPE_BOOTSTRAP": kafka}}
	test.admin = kadm.NewClient(test.connect())
	writeGaps(test)
	for group, address := range map[string]string{"kafka": kafka, "nats": "nats://" + nats} {
		consume := func(flags string) string {
			return runShell(t, nil, "", strings.Fields("consume gaps --format %v, -b "+address+" "+flags)...)
		}
		for _, c := range []struct{ flags, want string }{
			{"--last 2 --read-committed=false", "x,open,"},
			{"--last 3 --read-committed", "c,d,e,"},
			{"--last 99 --isolation-level read_committed -p 0,2", "a,c,"},
			{"--from -2 --until-end -p 1", "e,"},
			{"--group " + group + " --from end --until-end --read-committed=false", ""},
		} {
			if got := consume(c.flags); got != c.want {
				t.Errorf("%s over %s: got %q, want %q", c.flags, group, got, c.want)
			}
		}
		toEnd := "--read-committed --until-end --group " + group
		if got := consume(toEnd); !sameItems(got, "a,b,c,d,e,") {
			t.Errorf("%s: got %q, want a to e", toEnd, got)
		}
		// The open transaction begins at offset 34 of partition 0.
		wantCommitted(test, group, 34, 5)
		awaitNoMembers(test, group)
		test.want("", "group reset "+group+" --topic gaps:0 --to 2 --execute", "gaps   0          34    2\n")
		if got := consume(toEnd); got != "" {
			t.Errorf("%s for the second time: got %q, want nothing", toEnd, got)
		}
		wantCommitted(test, group, 34, 5)
		// As after a recovery that has lost records. A member then starts again at the beginning.
		awaitNoMembers(test, group)
		var beyond kadm.Offsets
		beyond.Add(kadm.Offset{Topic: "gaps", Partition: 1, At: 1000, LeaderEpoch: -1})
		if err := test.admin.CommitAllOffsets(test.ctx, group, beyond); err != nil {
			t.Fatal(err)
		}
		if got, want := consume(toEnd), "b,d,e,"; got != want {
			t.Errorf("%s from beyond the end: got %q, want %q", toEnd, got, want)
		}
	}
}

// awaitNoMembers is needed after a NATS member has left, whose node waits only briefly for the coordinator.
func awaitNoMembers(test *txnTest, group string) {
	test.Helper()
	poll.NoError(test, func() error {
		g := anygroup.Find(test.ctx, test.connect(), group)
		return poll.Want(g.Err == nil && len(g.Members) == 0, "got group %+v, want no members", g)
	})
}

// committedGaps returns the committed offsets of a group in the first two partitions of gaps.
func committedGaps(test *txnTest, group string) [2]int64 {
	test.Helper()
	offsets, err := test.admin.FetchOffsets(test.ctx, group)
	if err != nil {
		test.Fatal(err)
	}
	return [2]int64{offsets["gaps"][0].At, offsets["gaps"][1].At}
}

func wantCommitted(test *txnTest, group string, first, second int64) {
	test.Helper()
	if got, want := committedGaps(test, group), [2]int64{first, second}; got != want {
		test.Errorf("committed offsets of group %s: got %v, want %v", group, got, want)
	}
}

func TestFollowingGroupCommitsPastTrailingMarkers(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	writeGaps(test)
	test.want("", "group reset idle --topic gaps:0,1 --to start --execute", "gaps   1")
	ctx, cancel := context.WithCancel(test.ctx)
	s := cli.Shell{Out: io.Discard, Err: io.Discard, Lookup: func(string) (string, bool) { return "", false }}
	done := make(chan int)
	go func() {
		done <- run(ctx, s, strings.Fields("consume gaps -g idle --read-committed -b "+test.env["TROUPE_BOOTSTRAP"]))
	}()
	defer func() { cancel(); <-done }()
	poll.Until(t, "the commit past the markers", func() bool { return committedGaps(test, "idle") == [2]int64{34, 5} })
	test.want("", "group reset idle --to start", "! warning: group idle has members, so --execute will be rejected")
}

func TestConsumeLeavesItsGroupOnABrokenPipe(t *testing.T) {
	t.Parallel()
	binary := program.Troupe(t)
	test := newTxnTest(t)
	test.want("a\nb\n", "produce orders", "produced 2 records")
	gone, out, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	gone.Close()
	var said strings.Builder
	cmd := exec.CommandContext(test.ctx, binary, "consume", "orders", "-g", "head", "-e", "-b", test.env["TROUPE_BOOTSTRAP"])
	cmd.Stdout, cmd.Stderr = out, &said
	if err := cmd.Run(); cmd.ProcessState.ExitCode() != cli.ExitBrokenPipe || said.Len() > 0 {
		t.Fatalf("got %v and %q, want exit code %d and silence", err, said.String(), cli.ExitBrokenPipe)
	}
	if g := anygroup.Find(test.ctx, test.connect(), "head"); len(g.Members) > 0 {
		t.Errorf("got the members %v, want none", g.Members)
	}
	test.want("", "consume orders -g head -e", "a\nb\n")
}

func sameItems(a, b string) bool {
	return slices.Equal(slices.Sorted(strings.SplitSeq(a, ",")), slices.Sorted(strings.SplitSeq(b, ",")))
}

func TestConsumeFollowsAfterTheLastRecords(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	test.want("a\nb\n", "produce orders", "produced 2 records")
	ctx, cancel := context.WithTimeout(t.Context(), hangAfter)
	defer cancel()
	printed, out := io.Pipe()
	s := cli.Shell{Out: out, Err: out, Lookup: func(string) (string, bool) { return "", false }}
	go func() {
		defer out.Close()
		run(ctx, s, strings.Fields("consume orders --last 1 --follow --count 2 -b "+test.env["TROUPE_BOOTSTRAP"]))
	}()
	first := make([]byte, 2)
	if _, err := io.ReadFull(printed, first); err != nil {
		t.Fatal(err)
	}
	test.want("c\n", "produce orders", "produced 1 record")
	if rest, err := io.ReadAll(printed); err != nil || string(first)+string(rest) != "b\nc\n" {
		t.Errorf("got %q and then %q, %v, want b and c", first, rest, err)
	}
}

func TestGroupCommitsOnlyWhatWasPrinted(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	test.want("a\nb\nc\n", "produce orders", "produced 3 records")
	gone, out := io.Pipe()
	gone.Close()
	s := cli.Shell{Out: out, Err: io.Discard, Lookup: func(string) (string, bool) { return "", false }}
	for _, end := range []string{"--count 1", "--count 3", "--until-end"} {
		line := "consume orders --group billing " + end + " -b " + test.env["TROUPE_BOOTSTRAP"]
		if got := run(test.ctx, s, strings.Fields(line)); got != cli.ExitFailed {
			t.Errorf("%s into a closed pipe: got exit code %d, want %d", end, got, cli.ExitFailed)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), hangAfter)
	defer cancel()
	var printed strings.Builder
	s.Out = &printed
	code := run(ctx, s, strings.Fields("consume orders --group billing --follow=false -b "+test.env["TROUPE_BOOTSTRAP"]))
	if got, want := printed.String(), "a\nb\nc\n"; got != want || code != cli.ExitDone || ctx.Err() != nil {
		t.Errorf("got %q, exit code %d and %v, want %q and success before the timeout", got, code, ctx.Err(), want)
	}
}

func TestProduceCreatesNoTopicIfTheClusterForbidsIt(t *testing.T) {
	t.Parallel()
	kafka, _, nats := nodetest.Serve(t, func(o *node.Options) { o.Static["auto.create.topics.enable"] = "false" })
	for _, address := range []string{kafka, "nats://" + nats} {
		got := runShell(t, nil, "x\n", "produce", "orders", "-b", address)
		if want := "(see auto.create.topics.enable); create it with `troupe topic create orders`\nexit 1\n"; !strings.HasSuffix(got, want) {
			t.Errorf("over %s: got %q, want it to end with %q", address, got, want)
		}
	}
}
