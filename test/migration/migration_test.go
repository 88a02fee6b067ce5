//go:build e2e

package migration

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/program"
)

// TestImportedTopicsEqualTheirSource imports while producers write to the source and a consumer reads the copy. The command is killed
// several times, and the target once. Another node copies the same source with a cluster link.
func TestImportedTopicsEqualTheirSource(t *testing.T) {
	long.Test(t)
	for name, start := range sources {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			source := start(t)
			target := process.Start(t)
			create(t, source)
			link := startLink(t, source)
			writing, stop := context.WithCancel(t.Context())
			var work sync.WaitGroup
			defer work.Wait()
			defer stop()
			work.Go(func() { write(writing, t, source) })
			reader := follow(t, target.Bootstrap, "orders")

			for round := range 4 {
				command := startImport(t, source, target.Bootstrap, "--max-rate", "8MiB")
				poll.Until(t, "the import has started", func() bool { return strings.Contains(command.said(), " copied, ") })
				before := size(t, target.Bootstrap)
				poll.Until(t, "the import copies records", func() bool { return size(t, target.Bootstrap) > before+100 })
				if round == 2 {
					target.Kill()
					target.Restart()
					link.Kill()
					link.Restart()
					after := size(t, target.Bootstrap)
					poll.Until(t, "the import goes on after the target's death", func() bool {
						return size(t, target.Bootstrap) > after+100
					})
				}
				command.kill()
			}
			stop()
			work.Wait()
			writeLast(t, source)
			commit(t, source)
			startQueue(t, source)
			run(t, source, target.Bootstrap, "--finish")
			continueQueue(t, target.Bootstrap, name)

			for topic := range topics {
				compare(t, source, target.Bootstrap, topic)
			}
			want := contents(t, source, "orders")
			poll.Until(t, "the consumer has read all orders", func() bool { return reader.count() >= len(want) })
			if got := reader.sorted(); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
				t.Errorf("a consumer of the copy got %d records, which differ from the source's %d", len(got), len(want))
			}
			if got, want := committed(t, target.Bootstrap), committed(t, source); got != want {
				t.Errorf("the group billing has the offsets %s, want %s", got, want)
			}
			produce(t, client(t, target.Bootstrap), &kgo.Record{Topic: "orders", Value: []byte("the first record after the switch")})
			link.failOver(t)
		})
	}
}

// compare compares the offsets and records of a topic. Compaction goes on independently, so what counts there is the last record of
// each key.
func compare(t *testing.T, source, target, topic string) {
	t.Helper()
	if got, want := ranges(t, target, topic), ranges(t, source, topic); got != want {
		t.Errorf("%s has the offsets %s, want %s", topic, got, want)
	}
	got, want := contents(t, target, topic), contents(t, source, topic)
	if strings.Contains(topics[topic]["cleanup.policy"], "compact") {
		got, want = lastOfKeys(got), lastOfKeys(want)
	}
	if len(got) != len(want) {
		t.Errorf("%s has %d records, want %d", topic, len(got), len(want))
	}
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			t.Fatalf("%s has\n%.300s\nwant\n%.300s", topic, got[i], want[i])
		}
	}
}

// lastOfKeys returns the records that no later one with the same key replaces.
func lastOfKeys(records []string) (last []string) {
	seen := map[string]bool{}
	for _, r := range slices.Backward(records) {
		_, after, _ := strings.Cut(r, "]: ")
		key, _, _ := strings.Cut(after, "=")
		partition, _, _ := strings.Cut(r, " ")
		if !seen[partition+key] {
			last = append(last, r)
		}
		seen[partition+key] = true
	}
	return last
}

func ranges(t *testing.T, at, topic string) string {
	t.Helper()
	admin := kadm.NewClient(client(t, at))
	starts, err := admin.ListStartOffsets(t.Context(), topic)
	if err != nil {
		t.Fatal(err)
	}
	ends, err := admin.ListEndOffsets(t.Context(), topic)
	if err != nil {
		t.Fatal(err)
	}
	var all []int64
	for p := range int32(partitions) {
		start, _ := starts.Lookup(topic, p)
		end, _ := ends.Lookup(topic, p)
		all = append(all, start.Offset, end.Offset)
	}
	text, _ := json.Marshal(all)
	return string(text)
}

// size returns the number of offsets that the topics have in a cluster, 0 if there are none.
func size(t *testing.T, at string) (n int64) {
	cl := client(t, at)
	defer cl.Close()
	ends, err := kadm.NewClient(cl).ListEndOffsets(t.Context())
	if err != nil {
		return 0
	}
	ends.Each(func(o kadm.ListedOffset) {
		if topics[o.Topic] != nil && o.Err == nil {
			n += o.Offset
		}
	})
	return n
}

func importCommand(t *testing.T, source, target string, args ...string) *exec.Cmd {
	binary := program.Troupe(t)
	return exec.Command(binary, append([]string{"import", "--from", source, "--bootstrap", target}, args...)...)
}

// importing is a running import.
type importing struct {
	*exec.Cmd
	log string
}

func startImport(t *testing.T, source, target string, args ...string) importing {
	t.Helper()
	c := importing{importCommand(t, source, target, args...), filepath.Join(t.TempDir(), "log")}
	log, err := os.Create(c.log)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	c.Stderr = log
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		c.kill()
		if t.Failed() {
			t.Logf("an import said:\n%s", c.said())
		}
	})
	return c
}

func (c importing) kill() {
	c.Process.Kill()
	c.Wait()
}

// said returns what the command has written to standard error.
func (c importing) said() string {
	text, _ := os.ReadFile(c.log)
	return string(text)
}

// tryImport runs an import to its end, and returns what it prints.
func tryImport(t *testing.T, source, target string, args ...string) (string, error) {
	c := importCommand(t, source, target, args...)
	late := time.AfterFunc(2*time.Minute, func() { c.Process.Kill() })
	defer late.Stop()
	out, err := c.CombinedOutput()
	return string(out), err
}

func run(t *testing.T, source, target string, args ...string) string {
	t.Helper()
	out, err := tryImport(t, source, target, args...)
	if err != nil {
		t.Fatalf("troupe import %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return out
}

// commit commits offsets of the group billing.
func commit(t *testing.T, at string) {
	t.Helper()
	offsets := kadm.Offsets{}
	for p := range int32(partitions) {
		offsets.Add(kadm.Offset{Topic: "orders", Partition: p, At: int64(10 + p), LeaderEpoch: -1, Metadata: "by hand"})
	}
	if err := kadm.NewClient(client(t, at)).CommitAllOffsets(t.Context(), "billing", offsets); err != nil {
		t.Fatal(err)
	}
}

func committed(t *testing.T, at string) string {
	t.Helper()
	offsets, err := kadm.NewClient(client(t, at)).FetchOffsets(t.Context(), "billing")
	if err != nil {
		t.Fatal(err)
	}
	var all []any
	for _, o := range offsets.Sorted() {
		all = append(all, o.Topic, o.Partition, o.At, o.Metadata)
	}
	text, _ := json.Marshal(all)
	return string(text)
}

// reading is a consumer that reads a topic from its beginning.
type reading struct {
	mu      sync.Mutex
	records []string
}

func follow(t *testing.T, at, topic string) *reading {
	r := &reading{}
	cl := client(t, at, kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.MetadataMaxAge(time.Second))
	go func() {
		for t.Context().Err() == nil {
			fetched := cl.PollFetches(t.Context())
			r.mu.Lock()
			fetched.EachRecord(func(one *kgo.Record) { r.records = append(r.records, text(one)) })
			r.mu.Unlock()
		}
	}()
	return r
}

func (r *reading) count() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.records)
}

func (r *reading) sorted() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Sorted(slices.Values(r.records))
}
