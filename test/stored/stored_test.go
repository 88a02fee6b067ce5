//go:build e2e

package stored

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/process"
)

var (
	writer = flag.String("stored.writer", "", "write new directories with this `binary` of troupe, below -stored.dir")
	target = flag.String("stored.dir", "testdata/new", "where to write the `directory`")
)

// TestDirectoriesOfEarlierReleasesOpenWhole reads all that a release stored, and goes on with it.
func TestDirectoriesOfEarlierReleasesOpenWhole(t *testing.T) {
	if *writer != "" {
		write(t)
		return
	}
	t.Parallel()
	dirs, err := filepath.Glob("testdata/*/*/format")
	if err != nil || len(dirs) == 0 {
		t.Fatalf("found %d directories, %v", len(dirs), err)
	}
	for _, format := range dirs {
		stored := filepath.Dir(format)
		t.Run(stored, func(t *testing.T) {
			t.Parallel()
			n, sasl := startCopy(t, stored)
			release := filepath.Dir(stored)
			checkAll := func(rounds int) {
				check(t, n, rounds)
				if filepath.Base(release) != firstRelease {
					checkFeatures(t, n, sasl)
				}
				if hasTiering(release) {
					checkTiered(t, n)
					checkStreamsGroup(t, n)
				}
				if hasPoints(release) {
					checkBounds(t, n)
				}
				if hasHandover(release) {
					checkLongLog(t, n)
				}
				if hasLosses(release) {
					checkLoss(t, n)
				}
			}
			checkAll(1)
			if hasQueues(release) {
				checkReplayed(t, n)
				continueQueue(t, n)
				continueDelays(t, n)
				continueConditions(t, n)
				continueLink(t, n, release)
			}
			if hasTiering(release) {
				continueTiered(t, n)
				continueBacklog(t, n)
			}
			if hasPoints(release) {
				continuePoints(t, n, stored)
			}
			if hasKeptJobs(release) {
				continueKeptJobs(t, n)
			}
			produce(t, n, 2)
			n.Kill()
			n.Restart()
			checkAll(2)
		})
	}
}

// write makes the directories that a clean stop and a kill leave behind.
func write(t *testing.T) {
	store := t.TempDir()
	n, _ := start(t, process.Binary(*writer), process.Args("--set", "log.cleaner.enable=true", "--set", "log.cleaner.backoff.ms=10",
		"--commit-log-size", "128KiB", "--object-store", store, "--set", "log.retention.check.interval.ms=100"))
	prepare(t, n, 1)
	produce(t, n, 1)
	trim(t, n)
	check(t, n, 1)
	writeFeatures(t, n)
	writeQueue(t, n)
	writeBacklog(t, n)
	writeTiered(t, n)
	writeStreamsGroup(t, n)
	writeConditions(t, n)
	writeLink(t, n)
	writeBackups(t, n)
	writeBounds(t, n)
	writeLoss(t, n) // it waits for the coordinator, and a delay would become due meanwhile
	writeDelays(t, n)
	writePoints(t, n)
	writeLongLog(t, n)
	writeKeptJobs(t, n)
	writeGarbage(t, n, store)
	killWithUnsyncedRecord(t, n)
	keep(t, n, "killed")
	keepStore(t, store, "killed")
	n.Restart()
	awaitPending(t, n, "overdue", "distant")
	if err := n.Stop(); err != nil {
		t.Fatal(err)
	}
	keep(t, n, "stopped")
	keepStore(t, store, "stopped")
}

// keep copies a node's directory, but for what only takes room or identifies this machine.
func keep(t *testing.T, n *process.Node, name string) {
	t.Helper()
	to := filepath.Join(*target, name)
	if err := errors.Join(os.MkdirAll(*target, 0o755), os.CopyFS(to, os.DirFS(n.Dir)),
		os.Remove(filepath.Join(to, "ballast")),
		os.WriteFile(filepath.Join(to, "boot"), []byte("00000000-0000-0000-0000-000000000000\n"), 0o644)); err != nil {
		t.Fatal(err)
	}
	segments, err := filepath.Glob(filepath.Join(to, "partitions", "*", "*"))
	must(t, err)
	for _, path := range segments {
		data, err := os.ReadFile(path)
		must(t, err)
		must(t, os.Truncate(path, int64(min(len(data), len(bytes.TrimRight(data, "\x00"))+keptZeros))))
	}
}

// keptZeros is how many of the preallocated zeros at the end of a segment are kept. No entry ends with as many.
const keptZeros = 256

const (
	plain     = "plain"     // every codec, two partitions
	trimmed   = "trimmed"   // its first records were deleted
	compacted = "compacted" // several values of each key
	group     = "readers"
	each      = 10 // records of a codec
)

var codecs = map[string]kgo.CompressionCodec{
	"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(), "lz4": kgo.Lz4Compression(),
	"zstd": kgo.ZstdCompression(),
}

func client(t *testing.T, n *process.Node, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	cl, err := franz.NewClient(append([]kgo.Opt{kgo.SeedBrokers(n.Bootstrap), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.MetadataMinAge(10 * time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 10 * time.Millisecond })}, opts...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	return cl
}

func patience(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

func prepare(t *testing.T, n *process.Node, replicas int16) {
	t.Helper()
	adm, ctx := kadm.NewClient(client(t, n)), patience(t)
	for topic, config := range map[string]map[string]*string{
		plain:     {"retention.ms": kadm.StringPtr("-1")},
		trimmed:   {"retention.ms": kadm.StringPtr("-1"), "segment.bytes": kadm.StringPtr("1048576")},
		compacted: {"cleanup.policy": kadm.StringPtr("compact")},
	} {
		if _, err := adm.CreateTopic(ctx, 2, replicas, config, topic); err != nil {
			t.Fatal(err)
		}
	}
}

// records are what one round produces to a topic with a codec. Each is its own in every field.
func records(topic, codec string, round int) (all []*kgo.Record) {
	for i := range each {
		r := &kgo.Record{
			Topic: topic, Partition: int32(i % 2), Timestamp: time.UnixMilli(1_700_000_000_000 + int64(i)),
			Key: fmt.Appendf(nil, "%s-%d", codec, i%4), Value: fmt.Appendf(nil, "%s %s %d.%d", topic, codec, round, i),
			Headers: []kgo.RecordHeader{{Key: "round", Value: fmt.Append(nil, round)}},
		}
		if i == 7 {
			r.Value = nil
		}
		all = append(all, r)
	}
	return all
}

func produce(t *testing.T, n *process.Node, round int) {
	t.Helper()
	for name, codec := range codecs {
		cl := client(t, n, kgo.ProducerBatchCompression(codec))
		for _, topic := range []string{plain, trimmed, compacted} {
			if err := cl.ProduceSync(patience(t), records(topic, name, round)...).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		cl.Close()
	}
}

const (
	trimmedTo   = 6 // the log start of both partitions of the topic that was trimmed
	committedAt = 9 // what the group has committed
)

func trim(t *testing.T, n *process.Node) {
	t.Helper()
	adm, ctx := kadm.NewClient(client(t, n)), patience(t)
	starts, offsets := kadm.Offsets{}, kadm.Offsets{}
	for p := range int32(2) {
		starts.Add(kadm.Offset{Topic: trimmed, Partition: p, At: trimmedTo})
		offsets.Add(kadm.Offset{Topic: plain, Partition: p, At: committedAt, LeaderEpoch: -1, Metadata: "half way"})
	}
	answers, err := adm.DeleteRecords(ctx, starts)
	if err == nil {
		err = answers.Error()
	}
	if err == nil {
		err = adm.CommitAllOffsets(ctx, group, offsets)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// check reads everything that some rounds have stored.
func check(t *testing.T, n *process.Node, rounds int) {
	t.Helper()
	checkRecords(t, n, rounds, plain, trimmed, compacted)
	checkOffsets(t, n)
	configs, err := kadm.NewClient(client(t, n)).DescribeTopicConfigs(patience(t), compacted)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range configs[0].Configs {
		if c.Key == "cleanup.policy" && c.MaybeValue() != "compact" {
			t.Errorf("cleanup.policy of %s: got %s, want compact", compacted, c.MaybeValue())
		}
	}
}

func checkRecords(t *testing.T, n *process.Node, rounds int, topics ...string) {
	t.Helper()
	for _, topic := range topics {
		want := map[string]bool{}
		for round := 1; round <= rounds; round++ {
			for codec := range codecs {
				for _, r := range records(topic, codec, round) {
					want[describe(r)] = true
				}
			}
		}
		first := int64(0)
		if topic == trimmed {
			first = trimmedTo
		}
		for _, r := range read(t, n, topic, first, rounds) {
			if !want[describe(r)] {
				t.Errorf("%s: offset %d of partition %d holds %s, which was never produced or is there twice", topic, r.Offset, r.Partition,
					describe(r))
			}
			delete(want, describe(r))
		}
		if lost := len(want) - 2*int(first); lost != 0 {
			t.Errorf("%s: %d records are lost", topic, lost)
		}
	}
}

func checkOffsets(t *testing.T, n *process.Node) {
	t.Helper()
	adm := kadm.NewClient(client(t, n))
	var committed kadm.OffsetResponses
	poll.NoError(t, func() (err error) { // a cluster may have to elect the coordinator
		committed, err = adm.FetchOffsets(patience(t), group)
		return err
	})
	for p := range int32(2) {
		if got, _ := committed.Lookup(plain, p); got.At != committedAt || got.Metadata != "half way" {
			t.Errorf("committed offset of partition %d: got %d, %q; want %d, %q", p, got.At, got.Metadata, committedAt, "half way")
		}
	}
}

func describe(r *kgo.Record) string {
	return fmt.Sprintf("%d %q %q %v %d", r.Partition, r.Key, r.Value, r.Headers, r.Timestamp.UnixMilli())
}

// read reads a topic, whose partitions begin at first and hold what some rounds have produced.
func read(t *testing.T, n *process.Node, topic string, first int64, rounds int) (all []*kgo.Record) {
	t.Helper()
	cl, ctx := client(t, n, kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart())), patience(t)
	defer cl.Close()
	for want := rounds*len(codecs)*each - 2*int(first); len(all) < want; {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("%s: read %d of %d records: %v", topic, len(all), want, err)
		}
		for _, r := range fetches.Records() {
			if r.Offset < first {
				t.Errorf("%s: offset %d of partition %d was deleted", topic, r.Offset, r.Partition)
			}
			all = append(all, r)
		}
	}
	return all
}
