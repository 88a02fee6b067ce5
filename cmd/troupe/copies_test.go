package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/troupe/troupe/cmd/node"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/nodetest"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/ops/adminapi"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/wal/record"
)

// copyTest is a case of TestCopies, with a topic of two partitions. Records are written as "key=value", and tombstones as "key".
type copyTest struct {
	*testing.T
	kafka, http, topic string
	plain              *kgo.Client
}

const eagerCompaction = "--set cleanup.policy=compact --set segment.ms=1 --set min.cleanable.dirty.ratio=0.001"

func TestCopies(t *testing.T) {
	kafka, http, _ := nodetest.Serve(t, func(o *node.Options) {
		o.Static["log.cleaner.backoff.ms"], o.Static["transaction.state.log.num.partitions"] = "10", "1"
	})
	for i, c := range []struct {
		name, configs string
		run           func(*copyTest)
	}{
		{"a backup has the keys that are overwritten while it runs", eagerCompaction, backUpOverwrittenKey},
		{"a backup fails if it has missed a tombstone", eagerCompaction + " --set delete.retention.ms=0", backUpDeletedKey},
		{"a backup has what was committed behind an open transaction", "", backUpBehindOpenTransaction},
		{"a backup does not continue with another topic of the same name", "", backUpReplacedTopic},
		{"a fork has a whole transaction or none", "", func(c *copyTest) { forkWithinTransaction(c, kversion.Stable()) }},
		{"also if producers keep their epoch", "", func(c *copyTest) { forkWithinTransaction(c, kversion.V3_9_0()) }},
		{"a fork is rejected if compaction relied on a later commit", eagerCompaction, forkBeforeCompactedCommit},
		{"a fork of a restored topic warns of compaction in its original",
			"--set cleanup.policy=compact --set min.compaction.lag.ms=3600000", forkRestoredTopic},
		{"a late write of a restore is rejected", "", restoreWithLateWrite},
	} {
		t.Run(c.name, func(t *testing.T) {
			test := &copyTest{T: t, kafka: kafka, http: http, topic: fmt.Sprint("t", i)}
			test.troupe("topic create %s --partitions 2 %s", test.topic, c.configs)
			test.plain = test.client()
			c.run(test)
		})
	}
}

func (c *copyTest) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *copyTest) troupe(format string, args ...any) string {
	c.Helper()
	line := fmt.Sprintf(format, args...)
	env := map[string]string{"TROUPE_BOOTSTRAP": c.kafka, "TROUPE_OPERATOR": c.http}
	out := runShell(c.T, env, "", strings.Fields(line)...)
	if strings.Contains(out, "exit ") {
		c.Fatalf("troupe %s: %s", line, out)
	}
	return out
}

// eachLine is called with each line that a command prints.
type eachLine func(line string)

func (p eachLine) Write(line []byte) (int, error) {
	p(string(line))
	return len(line), nil
}

// command runs a command line, and calls said with what it prints on standard error.
func (c *copyTest) command(said func(line string), args ...string) error {
	root := rootCommand(cli.Shell{Out: io.Discard, Err: eachLine(said), Lookup: func(string) (string, bool) { return "", false }}, args...)
	root.SetArgs(append(args, "--bootstrap", c.kafka, "--timeout", "1m"))
	return root.ExecuteContext(c.Context())
}

func (c *copyTest) client(opts ...kgo.Opt) *kgo.Client {
	cl, err := kgo.NewClient(append(opts, kgo.SeedBrokers(c.kafka), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
		kgo.MetadataMinAge(10*time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return 10 * time.Millisecond }))...)
	c.must(err)
	c.Cleanup(cl.Close)
	return cl
}

func (c *copyTest) begin(id string, opts ...kgo.Opt) *kgo.Client {
	cl := c.client(append(opts, kgo.TransactionalID(c.topic+id), kgo.TransactionTimeout(10*time.Minute))...)
	c.must(cl.BeginTransaction())
	return cl
}

// put returns the offset after the record.
func (c *copyTest) put(cl *kgo.Client, partition int32, pair string) int64 {
	key, value, has := strings.Cut(pair, "=")
	r := &kgo.Record{Topic: c.topic, Partition: partition, Key: []byte(key)}
	if has {
		r.Value = []byte(value)
	}
	c.must(cl.ProduceSync(c.Context(), r).FirstErr())
	return r.Offset + 1
}

// records returns what a read_committed consumer gets of a partition, once no transaction is open there.
func (c *copyTest) records(topic string, partition int32) (all []string) {
	admin := kadm.NewClient(c.plain)
	found, err := kafkaclient.TopicNamed(c.Context(), admin, topic)
	c.must(err)
	ends, err := admin.ListEndOffsets(c.Context(), topic)
	c.must(errors.Join(err, ends.Error()))
	next, end := int64(0), ends[topic][partition].Offset
	visit := func(b record.Batch, visible bool) error {
		for r, err := range b.Records() {
			if c.must(err); visible && r.Offset < end && string(r.Key) != "filler" {
				all = append(all, strings.TrimSuffix(fmt.Sprintf("%s=%s", r.Key, r.Value), "="))
			}
		}
		next = b.LastOffset() + 1
		return nil
	}
	for deadline := time.Now().Add(2 * time.Minute); next < end; {
		q := kafkaclient.NewFetch(found, partition, next, 1<<20)
		q.IsolationLevel = 1
		r, err := q.RequestWith(c.Context(), c.plain)
		c.must(err)
		fetched, err := kafkaclient.Fetched(r)
		if time.Now().After(deadline) || err != nil && !kerr.IsRetriable(err) {
			c.Fatalf("partition %d of %s: got to offset %d and the error %v, want offset %d", partition, topic, next, err, end)
		}
		if err == nil {
			c.must(kafkaclient.EachBatch(fetched, visit))
		}
	}
	return all
}

func (c *copyTest) expect(topic string, want ...[]string) {
	c.Helper()
	for p := range want {
		if got := c.records(topic, int32(p)); !slices.Equal(got, want[p]) {
			c.Errorf("partition %d of %s: got %q, want %q", p, topic, got, want[p])
		}
	}
}

// awaitRemoval waits until compaction has removed a record. If fill is set, it gives the cleaner new files to work on.
func (c *copyTest) awaitRemoval(partition int32, pair string, fill bool) {
	for deadline := time.Now().Add(2 * time.Minute); slices.Contains(c.records(c.topic, partition), pair); {
		if time.Now().After(deadline) {
			c.Fatalf("%s was not compacted", pair)
		}
		time.Sleep(20 * time.Millisecond)
		if fill {
			c.put(c.plain, partition, "filler=x")
		}
	}
}

// backUp makes a backup, and calls meanwhile when partition 0 is copied for the first time.
func (c *copyTest) backUp(meanwhile func()) (dir string, err error) {
	meanwhile = sync.OnceFunc(meanwhile)
	dir = filepath.Join(c.TempDir(), "backup")
	return dir, c.command(func(line string) {
		if strings.HasPrefix(line, "partition 0") {
			meanwhile()
		}
	}, "topic", "backup", c.topic, "--to", dir)
}

func backUpOverwrittenKey(c *copyTest) {
	c.put(c.plain, 1, "ann=old")
	open := c.begin("open")
	c.put(c.plain, 0, "bob=1")
	c.put(open, 0, "open=x")
	c.put(c.plain, 0, "eve=1") // which the second round copies again
	dir, err := c.backUp(func() {
		c.must(open.EndTransaction(c.Context(), kgo.TryCommit))
		c.put(c.plain, 1, "ann=new")
		c.awaitRemoval(1, "ann=old", true)
	})
	c.must(err)
	c.troupe("topic restore %s --as %s-copy", dir, c.topic)
	c.expect(c.topic+"-copy", []string{"bob=1", "open=x", "eve=1"}, []string{"ann=new"})
}

func backUpDeletedKey(c *copyTest) {
	c.put(c.plain, 0, "ann=1")
	c.put(c.plain, 1, "bob=old")
	_, err := c.backUp(func() {
		c.put(c.plain, 0, "ann")
		c.awaitRemoval(0, "ann", true)
		c.put(c.plain, 1, "bob=new")
		c.awaitRemoval(1, "bob=old", true) // which moves the point behind the tombstone
	})
	if want := "removed the tombstones of 1 key"; err == nil || !strings.Contains(err.Error(), want) {
		c.Errorf("got %v, want %q", err, want)
	}
}

func backUpBehindOpenTransaction(c *copyTest) {
	transfer, slow, failed := c.begin("transfer"), c.begin("slow"), c.begin("failed")
	c.put(transfer, 0, "debit=100")
	c.put(slow, 0, "open=x")
	c.put(failed, 0, "aborted=x")
	c.put(transfer, 0, "credit=100")
	c.put(transfer, 1, "fee=1")
	c.must(failed.EndTransaction(c.Context(), kgo.TryAbort))
	c.put(c.plain, 0, "plain=1")
	c.must(transfer.EndTransaction(c.Context(), kgo.TryCommit))
	dir, err := c.backUp(func() {})
	c.must(err)
	c.troupe("topic restore %s --as %s-copy", dir, c.topic)
	c.expect(c.topic+"-copy", []string{"debit=100", "credit=100", "plain=1"}, []string{"fee=1"})
}

func backUpReplacedTopic(c *copyTest) {
	c.put(c.plain, 1, "ann=1")
	_, err := c.backUp(func() {
		_, err := kadm.NewClient(c.plain).DeleteTopic(c.Context(), c.topic)
		c.must(err)
		c.troupe("topic create %s --partitions 2", c.topic)
		c.put(c.client(), 1, "bob=1")
	})
	if want := "was deleted, and another one has its name"; err == nil || !strings.Contains(err.Error(), want) {
		c.Errorf("got %v, want %q", err, want)
	}
}

// fork returns the status and the body of the response.
func (c *copyTest) fork(name string, ends ...int64) string {
	body, err := json.Marshal(adminapi.Fork{Topic: name, Ends: ends})
	c.must(err)
	r, err := http.Post("http://"+c.http+"/admin/topics/"+c.topic+"/fork", "application/json", bytes.NewReader(body))
	c.must(err)
	defer r.Body.Close()
	body, err = io.ReadAll(r.Body)
	c.must(err)
	return fmt.Sprint(r.StatusCode, " ", string(body))
}

func forkWithinTransaction(c *copyTest, versions *kversion.Versions) {
	cl := c.begin("w", kgo.MaxVersions(versions))
	for _, value := range []string{"1", "2"} { // each partition gets a record and a marker
		c.put(cl, 0, "debit="+value)
		c.put(cl, 1, "credit="+value)
		c.must(cl.EndTransaction(c.Context(), kgo.TryCommit))
		c.must(cl.BeginTransaction())
	}
	c.troupe("topic fork %s %s-now", c.topic, c.topic)
	c.expect(c.topic+"-now", []string{"debit=1", "debit=2"}, []string{"credit=1", "credit=2"})
	for _, at := range []struct {
		ends         []int64
		transactions int
	}{{[]int64{4, 3}, 2}, {[]int64{4, 2}, 1}, {[]int64{2, 3}, 1}} {
		name := fmt.Sprintf("%s-%d-%d", c.topic, at.ends[0], at.ends[1])
		if got := c.fork(name, at.ends...); !strings.HasPrefix(got, "200") || strings.Contains(got, "warnings") {
			c.Fatalf("fork at %v: got %s, want 200 without warnings", at.ends, got)
		}
		c.expect(name, []string{"debit=1", "debit=2"}[:at.transactions], []string{"credit=1", "credit=2"}[:at.transactions])
	}
}

func forkBeforeCompactedCommit(c *copyTest) {
	c.put(c.plain, 0, "ann=old")
	cl := c.begin("w")
	c.put(cl, 0, "ann=new")
	time.Sleep(5 * time.Millisecond) // segment.ms
	end := c.put(c.plain, 0, "filler=x")
	c.troupe("topic alter %s --set segment.ms=3600000", c.topic) // so that compaction stays before the point
	c.must(cl.EndTransaction(c.Context(), kgo.TryCommit))
	c.awaitRemoval(0, "ann=old", false)
	if got, want := c.fork(c.topic+"-past", end, 0), "compacted"; !strings.Contains(got, want) {
		c.Errorf("got %s, want an error with %q", got, want)
	}
}

func forkRestoredTopic(c *copyTest) {
	c.put(c.plain, 0, "ann=1")
	c.put(c.plain, 0, "ann=2")
	dir, err := c.backUp(func() {})
	c.must(err)
	c.troupe("topic restore %s --as %s-copy", dir, c.topic)
	c.troupe("topic fork %s-copy %s-past --at 1", c.topic, c.topic) // no record was replaced, and none had a transaction
	if got, want := c.troupe("consume %s-past --until-end", c.topic), "1\n"; got != want {
		c.Errorf("got %q, want %q", got, want)
	}
}

func restoreWithLateWrite(c *copyTest) {
	c.put(c.plain, 0, "ann=1")
	dir, err := c.backUp(func() {})
	c.must(err)
	name := c.topic + "-copy"
	writeLate := func(line string) {
		if !strings.HasPrefix(line, "partition 0") {
			return
		}
		batches, err := os.ReadFile(filepath.Join(dir, "0-00000.batches"))
		c.must(err)
		staging, err := kafkaclient.TopicNamed(c.Context(), kadm.NewClient(c.plain), name+auth.RestoringSuffix)
		c.must(err)
		late := kmsg.NewPtrProduceRequest()
		late.Acks, late.TimeoutMillis = -1, 60_000
		late.Topics = []kmsg.ProduceRequestTopic{{Topic: staging.Topic, TopicID: staging.ID,
			Partitions: []kmsg.ProduceRequestTopicPartition{{Records: slices.Concat([]byte(record.Position(0)), batches)}}}}
		response, err := late.RequestWith(c.Context(), c.plain)
		c.must(err)
		if err := kerr.ErrorForCode(response.Topics[0].Partitions[0].ErrorCode); !errors.Is(err, kerr.OffsetOutOfRange) {
			c.Errorf("an attempt that arrives after its retry: got %v, want OFFSET_OUT_OF_RANGE", err)
		}
	}
	c.must(c.command(writeLate, "topic", "restore", dir, "--as", name, "--operator", c.http))
	c.expect(name, []string{"ann=1"})
}
