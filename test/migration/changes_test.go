//go:build e2e

package migration

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/troupe/troupe/gateway/mirror/importer"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/process"
)

// pair is a source and a target. Each test imports topics of its own.
type pair struct {
	source, target string
}

// TestImportNoticesWhatTheSourceHasChanged shares two nodes. Finishing deletes the ledger of all imports, which must do no harm.
func TestImportNoticesWhatTheSourceHasChanged(t *testing.T) {
	long.Test(t)
	t.Parallel()
	source := process.Start(t, process.Args("--set", "log.cleaner.backoff.ms=50", "--set", "transaction.state.log.num.partitions=1",
		"--set", "offsets.topic.num.partitions=1"))
	p := pair{source.Bootstrap, process.Start(t, process.Args("--set", "offsets.topic.num.partitions=1")).Bootstrap}
	t.Run("idle partition", func(t *testing.T) { p.idlePartition(t, source.HTTP) }) // first, while no other log closes
	t.Run("missed tombstone", p.missedTombstone)
	t.Run("topic without an id is created again", p.createdAgain)
	t.Run("offsets wait for the output", p.offsetsWait)
	t.Run("finish fails unless all is done", p.unfinished)
	t.Run("forgotten producer", p.forgottenProducer)
}

func (p pair) forgottenProducer(t *testing.T) {
	write := func(at, topic string, count int) {
		cl := client(t, at, kgo.DefaultProduceTopic(topic))
		for range count {
			produce(t, cl, kgo.StringRecord(at))
		}
	}
	report := func(args ...string) string {
		return strings.Join(strings.Fields(run(t, p.source, p.target, args...)), " ")
	}
	troupe(t, p.source, "topic create late --partitions 1")
	write(p.source, "late", 2)
	contains(t, report("--topic=late", "--finish", "--skip=groups"), "late finished 1 2 0 0")
	write(p.target, "late", 20)
	write(p.source, "late", 7)
	const missing = "missing here: late:0 (offsets 2 to 8)"
	contains(t, report("--topic=late", "--dry-run"), "late finished 1 9 7 20", missing)
	contains(t, report("--topic=late", "--finish", "--json"), "warning: the source got records", missing)
	contains(t, report("--topic=late"), missing)

	for _, at := range []string{p.source, p.target} {
		troupe(t, at, "topic create namesake --partitions 1")
		write(at, "namesake", 3)
	}
	contains(t, report("--topic=namesake", "--dry-run"), "namesake unrelated 1 3 3 3")
}

func (p pair) unfinished(t *testing.T) {
	troupe(t, p.source, "topic create sales --partitions 1")
	contains(t, fails(t, p.source, p.target, "--finish", "--topic", "sales", "--topic", "slaes", "--topic", "slaes-*"),
		"--topic slaes: the source lists no such topic", "--topic slaes-*: ")

	open := client(t, p.source, kgo.TransactionalID("open"), kgo.TransactionTimeout(10*time.Minute)) // keeps the import from finishing
	if err := open.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	produce(t, open, &kgo.Record{Topic: "sales"})
	command := startImport(t, p.source, p.target, "--finish", "--topic", "sales")
	poll.Until(t, "the import runs", func() bool { return strings.Contains(command.said(), " copied, ") })
	if err := command.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	if err := command.Wait(); command.ProcessState.ExitCode() != 1 {
		t.Errorf("an interrupted --finish: got %v, want exit code 1", err)
	}

	report := run(t, p.source, p.target, "--dry-run", "--topic", "sale*", "--topic", "slaes")
	contains(t, report, "importing", "not compared: --topic slaes")
	if strings.Contains(report, "in the source, and") || strings.Contains(report, "hides") {
		t.Errorf("got\n%s\nwant no configs that differ, and nothing hidden", report)
	}
}

func (p pair) idlePartition(t *testing.T, metricsAt string) {
	troupe(t, p.source, "topic create idle --partitions 1")
	produce(t, client(t, p.source), &kgo.Record{Topic: "idle"})
	openTails := func() string {
		r, err := http.Get("http://" + metricsAt + "/metrics")
		if err != nil {
			t.Fatal(err)
		}
		defer r.Body.Close()
		text, _ := io.ReadAll(r.Body)
		return string(regexp.MustCompile(`\ntroupe_wal_open_tails \d+`).Find(text))
	}
	before := openTails()
	poll.Until(t, "the partition is closed", func() bool {
		time.Sleep(2 * time.Second) // that takes half a minute
		return openTails() != before
	})
	startImport(t, p.source, p.target, "--topic", "idle")
	poll.Until(t, "the record is copied", func() bool { return end(t, p.target, "idle") == 1 })
}

func (p pair) missedTombstone(t *testing.T) {
	troupe(t, p.source, "topic create users --partitions 1 --set cleanup.policy=compact --set segment.ms=100 "+
		"--set min.cleanable.dirty.ratio=0.001 --set delete.retention.ms=1")
	cl := client(t, p.source, kgo.DefaultProduceTopic("users"))
	produce(t, cl, kgo.KeyStringRecord("ann", "1"), kgo.KeyStringRecord("bob", "1"))
	first := startImport(t, p.source, p.target, "--topic", "users")
	poll.Until(t, "the records are copied", func() bool { return end(t, p.target, "users") == 2 })
	first.kill()
	produce(t, cl, &kgo.Record{Key: []byte("ann")})
	hasAnn := func(at string) bool {
		return strings.Contains(strings.Join(contentsOf(t, at, "users", 0, end(t, at, "users")), "\n"), "ann=")
	}
	poll.Until(t, "the tombstone is removed", func() bool {
		time.Sleep(200 * time.Millisecond) // for another segment
		produce(t, cl, kgo.KeyStringRecord("filler", "x"))
		return !hasAnn(p.source)
	})

	const want = "the copy has a value at offset 0 whose key the source no longer has"
	contains(t, run(t, p.source, p.target, "--topic", "users", "--dry-run"), want)
	contains(t, fails(t, p.source, p.target, "--topic", "users", "--finish"), want, "not finished")
	second := startImport(t, p.source, p.target, "--topic", "users") // the copy is past the hole now
	poll.Until(t, "the next import finds the key, too", func() bool { return strings.Contains(second.said(), want) })
	troupe(t, p.target, "topic delete users")
	poll.Until(t, "the running import copies the topic again", func() bool {
		return strings.Contains(second.said(), "everything is copied")
	})
	if hasAnn(p.target) {
		t.Error("the new copy has the deleted key")
	}
}

func (p pair) createdAgain(t *testing.T) {
	fill := func(value string, count int) {
		troupe(t, p.source, "topic create clicks --partitions 1")
		cl := client(t, p.source, kgo.DefaultProduceTopic("clicks"))
		for range count {
			produce(t, cl, kgo.StringRecord(value))
		}
	}
	copyClicks := func(ctx context.Context, finish bool) error {
		i, err := importer.New(ctx, importer.Options{Target: client(t, p.target), Timeout: time.Minute, ReplicationFactor: -1,
			Selected: func(topic string) bool { return topic == "clicks" }, Say: func(string) {},
			Source: func(context.Context, ...kgo.Opt) (*kgo.Client, error) {
				return client(t, p.source, kgo.MaxVersions(kversion.V2_7_0())), nil
			}})
		if err != nil {
			return err
		}
		defer i.Close()
		return i.Copy(ctx, finish)
	}
	fill("old", 3)
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- copyClicks(ctx, false) }()
	poll.Until(t, "the records are copied", func() bool { return end(t, p.target, "clicks") == 3 || len(ended) > 0 })
	stop()
	if err := <-ended; err != nil {
		t.Fatal(err)
	}
	troupe(t, p.source, "topic delete clicks")
	fill("new", 5)
	contains(t, fmt.Sprint(copyClicks(t.Context(), true)), "different records at offset 0", "created again")
	if got := end(t, p.target, "clicks"); got != 3 {
		t.Errorf("the copy ends at offset %d, want 3", got)
	}
}

// offsetsWait has a job whose output lies behind the open transaction of another producer, and so can't be copied yet.
func (p pair) offsetsWait(t *testing.T) {
	troupe(t, p.source, "topic create job-in --partitions 1")
	troupe(t, p.source, "topic create job-out --partitions 1")
	other := client(t, p.source, kgo.TransactionalID("other"), kgo.TransactionTimeout(10*time.Minute))
	if err := other.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	produce(t, other, &kgo.Record{Topic: "job-out"})
	produce(t, client(t, p.source), &kgo.Record{Topic: "job-in"}, &kgo.Record{Topic: "job-out"})
	troupe(t, p.source, "group reset billing --topic job-in --to 1 --execute")

	command := startImport(t, p.source, p.target, "--topic", "job-*")
	poll.Until(t, "the import names what it waits for", func() bool {
		return strings.Contains(command.said(), "the offsets of groups wait for the records of job-out:0") ||
			committed(t, p.target) != "null"
	})
	if got := committed(t, p.target); got != "null" {
		t.Fatalf("before its output is copied, the group has the offsets %s, want none", got)
	}
	if err := other.EndTransaction(t.Context(), kgo.TryAbort); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the offsets are copied", func() bool { return committed(t, p.target) == committed(t, p.source) })
}

// TestImportStopsWhenTheSourceLosesRecordsAndGrowsAgain puts the source's directory back to an earlier state. It grows where the
// running import can't reach it.
func TestImportStopsWhenTheSourceLosesRecordsAndGrowsAgain(t *testing.T) {
	long.Test(t)
	t.Parallel()
	source, target := process.Start(t), process.Start(t).Bootstrap
	troupe(t, source.Bootstrap, "topic create orders --partitions 1")
	write := func(at string, values ...string) {
		cl := client(t, at, kgo.DefaultProduceTopic("orders"))
		for _, value := range values {
			produce(t, cl, kgo.StringRecord(value))
		}
	}
	write(source.Bootstrap, "kept")
	earlier := filepath.Join(t.TempDir(), "earlier")
	if err := source.Stop(); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(earlier, os.DirFS(source.Dir)); err != nil {
		t.Fatal(err)
	}
	elsewhere := process.Start(t, process.Dir(earlier))
	write(elsewhere.Bootstrap, "other", "more")
	elsewhere.Kill()
	source.Restart()
	write(source.Bootstrap, "lost")

	command := startImport(t, source.Bootstrap, target)
	poll.Until(t, "the records are copied", func() bool { return end(t, target, "orders") == 2 })
	source.Kill()
	source.Dir = earlier
	source.Restart()
	poll.Until(t, "the import reacts", func() bool {
		return strings.Contains(command.said(), "different records at offset 1") || end(t, target, "orders") > 2
	})
	if got := end(t, target, "orders"); got != 2 {
		t.Errorf("the copy ends at offset %d, want 2", got)
	}
}

// end returns where the first partition of a topic ends, or -1.
func end(t *testing.T, at, topic string) int64 {
	cl := client(t, at)
	defer cl.Close()
	ends, _ := kadm.NewClient(cl).ListEndOffsets(t.Context(), topic)
	if o, ok := ends.Lookup(topic, 0); ok && o.Err == nil {
		return o.Offset
	}
	return -1
}

// fails runs an import that has to fail, and returns what it prints.
func fails(t *testing.T, source, target string, args ...string) string {
	t.Helper()
	out, err := tryImport(t, source, target, args...)
	if err == nil {
		t.Fatalf("troupe import %s has succeeded, want an error:\n%s", strings.Join(args, " "), out)
	}
	return out
}

func contains(t *testing.T, got string, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if !strings.Contains(got, want) {
			t.Errorf("got\n%s\nwant %q in it", got, want)
		}
	}
}
