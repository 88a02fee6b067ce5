package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/loglimit/logtest"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/nodetest"
	"github.com/troupe/troupe/gateway/schema/schemaid"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/ports"
)

// wantExactly runs a command, and compares its whole output.
func (test *txnTest) wantExactly(line, want string) {
	test.Helper()
	if got := runShell(test.T, test.env, "", shellFields(line)...); got != want {
		test.Errorf("troupe %s: got %q, want %q", line, got, want)
	}
}

// background is a command that runs beside its test.
type background struct {
	out, err  logtest.Buffer
	interrupt context.CancelFunc
	code      chan int
}

func runInBackground(t *testing.T, env map[string]string, line string) *background {
	ctx, cancel := context.WithTimeout(t.Context(), hangAfter)
	b := &background{interrupt: cancel, code: make(chan int, 1)}
	s := cli.Shell{Out: &b.out, Err: &b.err, Lookup: func(name string) (string, bool) { v, ok := env[name]; return v, ok }}
	go func() {
		defer close(b.code)
		b.code <- run(ctx, s, strings.Fields(line))
	}()
	t.Cleanup(func() { cancel(); <-b.code })
	return b
}

func awaitText(t *testing.T, in *logtest.Buffer, want string) {
	t.Helper()
	poll.NoError(t, func() error {
		return poll.Want(strings.Contains(in.String(), want), "got %q, want %q in it", in.String(), want)
	})
}

func TestConsumeWaitsForAnOpenTransactionAndNamesIt(t *testing.T) {
	long.Test(t)
	t.Parallel()
	kafka, operator, nats := nodetest.Serve(t)
	test := &txnTest{T: t, ctx: t.Context(), env: map[string]string{"TROUPE_BOOTSTRAP": kafka, "TROUPE_OPERATOR": operator}}
	test.want("a\n", "produce orders", "produced")
	open := test.connect(kgo.TransactionalID("mover"), kgo.DefaultProduceTopic("orders"), kgo.TransactionTimeout(5*hangAfter))
	if err := cmp.Or(open.BeginTransaction(), open.ProduceSync(test.ctx, kgo.StringRecord("x")).FirstErr()); err != nil {
		t.Fatal(err)
	}
	test.want("b\n", "produce orders", "produced")
	waiting := map[string]*background{}
	for _, flags := range []string{"--until-end", "--count 2", "--last 5", "--group g --until-end", "--until-end -b nats://" + nats} {
		waiting[flags] = runInBackground(t, test.env, "consume orders "+flags)
	}
	for flags, b := range waiting {
		awaitText(t, &b.err, "--read-committed=false")
		if got := b.err.String(); !strings.Contains(got, "offset 1 of orders:0") ||
			strings.Contains(got, "mover") == strings.Contains(flags, "nats") {
			t.Errorf("%s: got %q, want the offset, and over Kafka's protocol the transactional id", flags, got)
		}
	}
	test.wantExactly("consume orders --until-end --read-committed=false", "a\nx\nb\n")
	if err := open.EndTransaction(test.ctx, kgo.TryAbort); err != nil {
		t.Fatal(err)
	}
	for flags, b := range waiting {
		if code, got := <-b.code, b.out.String(); code != cli.ExitDone || got != "a\nb\n" {
			t.Errorf("%s: got %q and exit code %d, want a, b and success", flags, got, code)
		}
	}
}

func TestPropertiesDecideWhatIsReadAndWhereItIsStored(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	writeGaps(test)
	with := func(line string) string { return " --client-config " + savedAs(t, "app.properties", line) }
	const last = "consume gaps -p 0 --from 32 --count 1"
	test.wantExactly(last+with("isolation.level=read_uncommitted"), "x\n")
	test.wantExactly(last+" --until-end --read-committed"+with("isolation.level=read_uncommitted"), "")
	test.want("", last+with("isolation.level=committed"), "invalid isolation.level", "exit 2")

	test.want("", "topic create accounts -p 7", "created")
	for partitioner, want := range map[string]int{"consistent_random": 0, "fnv1a": 3, "murmur2": 5} { // as kcat chooses them
		test.want("x\n", "produce accounts -k k2-ü15838 --json"+with("partitioner="+partitioner), fmt.Sprintf(`"partition": %d`, want))
	}
	for _, line := range []string{"partitioner=crc", "partitioner.class=com.example.ByRegion"} {
		test.want("x\n", "produce accounts"+with(line), "choose the partition with --partition", "exit 2")
		test.want("x\n", "produce accounts --partition 1"+with(line), "produced 1 record")
	}
	test.want("x\n", "produce accounts -k ann --if-key-absent"+with("partitioner=consistent"), "give --partition", "exit 2")
}

// interruptingWriter interrupts a command at its first output.
type interruptingWriter struct{ interrupt context.CancelFunc }

func (w interruptingWriter) Write(b []byte) (int, error) {
	w.interrupt()
	return len(b), nil
}

func TestInterruptedConsumeFailsOnlyIfItHasAnEnd(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	test.want(strings.Repeat(strings.Repeat("x", 9999)+"\n", 20), "produce orders", "produced")
	for flags, want := range map[string]int{"": cli.ExitDone, "--group a": cli.ExitDone, "--count 21": cli.ExitFailed,
		"--until-end":           cli.ExitFailed,
		"--group b --until-end": cli.ExitFailed} {
		ctx, cancel := context.WithCancel(test.ctx)
		s := cli.Shell{Out: interruptingWriter{cancel}, Err: io.Discard, Lookup: func(string) (string, bool) { return "", false }}
		if got := run(ctx, s, strings.Fields("consume orders -b "+test.env["TROUPE_BOOTSTRAP"]+" "+flags)); got != want {
			t.Errorf("%q: got exit code %d, want %d", flags, got, want)
		}
		cancel()
	}
}

func TestConsumeFailsOnceIfRecordsWereDeletedUnderItsGroup(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	for topic, start := range map[string]int64{"some": 3, "all": 4} {
		test.fill(topic, 4)
		test.want("", "group reset "+topic+" --topic "+topic+" --to 1 --execute", topic)
		deleted, err := test.admin.DeleteRecords(test.ctx, kadm.OffsetsList{{Topic: topic, At: start}}.Offsets())
		if err != nil || deleted.Error() != nil {
			t.Fatal(err, deleted)
		}
		line := "consume " + topic + " --until-end --format %o --group " + topic
		test.want("", line, fmt.Sprintf("offsets 1 to %d of", start-1), "were deleted", "exit 1")
		test.wantExactly(line, map[string]string{"some": "3"}[topic])
	}
}

func TestConsumeCommitsNoRecordThatItsFormatOmits(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	test.want("tea\n", "produce orders", "produced")
	test.want("", "consume orders --group g --until-end --format yaml", "prints nothing of a record", "exit 2")
	test.want("", "consume orders --group g --until-end --follow=false --format json", `"value":"tea"`)
}

func TestFlagsOfRecordsAndGroupsAreRejectedWithoutACluster(t *testing.T) {
	for line, want := range map[string]string{
		"consume t --json --null x":                                     "--null has no effect",
		"consume t --count 0":                                           "invalid --count",
		"consume t --until-end --follow":                                "can't be combined",
		"produce t --partition -2":                                      "invalid --partition",
		"group list --state Stabel":                                     "invalid --state",
		"group list --type classic,queue":                               "invalid --type",
		"group reset g --to yesterday":                                  "--to yesterday",
		"group describe --watch=-1s":                                    "invalid --watch",
		"group alter g --unset share.record.lock.duration":              "did you mean share.record.lock.duration.ms",
		"group alter g --unset share.ordering=key":                      "no group config",
		"group alter g --unset share.ordering --set share.ordering=key": "both name",
	} {
		got := runShell(t, map[string]string{"TROUPE_BOOTSTRAP": ports.Free(t, 1)[0]}, "", strings.Fields(line)...)
		if !strings.Contains(got, want) || !strings.HasSuffix(got, "exit 2\n") {
			t.Errorf("%s: got %q, want %q and exit code 2", line, got, want)
		}
	}
}

func TestDecodingToJSONLosesNothing(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	test.want("", "schema register a "+savedAs(t, "1.proto", `syntax = "proto3"; message Placed { string id = 1; }`), "with id 1")
	test.want("", "schema register b "+savedAs(t, "2.avsc", `"string"`), "with id 2")
	undeclared, latin1 := append(schemaid.Prefix(1), "\x00\x0a\x017\x10\x05"...), append(schemaid.Prefix(2), "\x04a\xfc"...)
	producer := test.connect(kgo.DefaultProduceTopic("orders"))
	if err := producer.ProduceSync(test.ctx, kgo.SliceRecord(undeclared), kgo.SliceRecord(latin1)).FirstErr(); err != nil {
		t.Fatal(err)
	}
	text, _, _ := strings.Cut(runShell(t, test.env, "", "consume", "orders", "--until-end", "--decode", "--json"), "! warning")
	if !strings.Contains(text, `"@unknown"`) || strings.Count(text, "value_stored_base64") != 1 {
		t.Errorf("got %s, want the undeclared field in the JSON, and stored bytes only for the string", text)
	}
	test.want(text, "produce copy --input-format json", "produced 2 records")
	if got, want := test.storedRecords("copy", 2), test.storedRecords("orders", 2); !slices.Equal(got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
	test.want(strings.Replace(text, `"value":"a`, `"value":"b`, 1), "produce edited --input-format json", "produced 2 records")
	test.want("", "consume edited --until-end --decode", `"b`)
}
