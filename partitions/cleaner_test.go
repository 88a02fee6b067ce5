package partitions

import (
	"bytes"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/compaction"
	"github.com/troupe/troupe/partitions/replica/replicatest"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/wal/record"
)

// compacted is a configuration whose logs are compacted as soon as a file is full, which takes a few records.
func compacted() *msg.TopicConfig {
	c := replicatest.TopicConfig()
	c.Delete, c.Compact, c.SegmentBytes, c.MaxCompactionLag, c.DeleteRetention = false, true, 2<<10, math.MaxInt64, time.Hour
	return c
}

// keyed makes a batch with one record.
func keyed(key, value string) record.Batch {
	return record.Build([]record.Record{{Key: []byte(key), Value: []byte(value)}}, time.UnixMilli(1))
}

// recordsOf reads all records of a partition, by offset, with offsets that fetches find.
func recordsOf(t *testing.T, v msg.View) map[int64]string {
	t.Helper()
	found := map[int64]string{}
	for offset := v.State().LogStart; offset < v.State().HighWatermark; {
		res, err := v.Read(msg.ReadRequest{Offset: offset, MaxBytes: 300, AtLeastOne: true})
		if err != nil {
			t.Fatal(err)
		}
		if res.Bytes == 0 {
			t.Fatalf("nothing is read at offset %d, and the log ends at %d", offset, v.State().HighWatermark)
		}
		for _, c := range res.Chunks {
			for len(c) > 0 {
				b, rest, err := record.Next(c)
				if err != nil {
					t.Fatal(err)
				}
				for r, err := range b.Records() {
					if err != nil {
						t.Fatal(err)
					}
					found[r.Offset] = string(r.Key) + "=" + string(r.Value)
				}
				offset, c = b.LastOffset()+1, rest
			}
		}
		res.Release()
	}
	return found
}

func TestCompactedLogKeepsLastValueOfEachKey(t *testing.T) {
	dir := t.TempDir()
	n := startNode(t, dir)
	n.host.ConfigureCleaner(CleanerOptions{Threads: 1, MapBytes: 1 << 20, Pause: time.Millisecond})
	p := n.lead(0)
	if err := p.Post(&msg.Configure{Config: compacted()}); err != nil {
		t.Fatal(err)
	}
	const keys, records = 7, 500
	last := map[int64]string{}
	for i := range records {
		key, value := fmt.Sprint("key ", i%keys), fmt.Sprint(i)
		a := appendTo(p, keyed(key, value))
		if a.Err != nil {
			t.Fatal(a.Err)
		}
		if i >= records-keys {
			last[a.Base] = key + "=" + value
		}
	}
	poll.Until(t, "the log is compacted", func() bool {
		v := p.View()
		return v.State().Size < 10<<10 && len(recordsOf(t, v)) <= records/4
	})
	check := func(found map[int64]string) {
		t.Helper()
		for offset, want := range last {
			if found[offset] != want {
				t.Errorf("offset %d has %q, want %q", offset, found[offset], want)
			}
		}
		if len(found) > records/4 {
			t.Errorf("%d of %d records remain", len(found), records)
		}
	}
	check(recordsOf(t, p.View()))
	n.stop()
	n = startNode(t, dir)
	defer n.stop()
	check(recordsOf(t, n.lead(0).View()))
}

func mustAppend(t *testing.T, p msg.Partition, batches ...record.Batch) {
	t.Helper()
	for _, b := range batches {
		if a := appendTo(p, b); a.Err != nil {
			t.Fatal(a.Err)
		}
	}
}

// A new leader reads the ids from the log. The record's timestamp is old, and its batch is compressed.
func TestCompactionKeepsRecordsWithIDsInTheWindow(t *testing.T) {
	n := startNode(t, t.TempDir())
	defer n.stop()
	p, config := n.lead(0), compacted()
	config.MessageIDCount, config.MessageIDTime, config.SegmentBytes = 4, time.Hour, 1
	if err := p.Post(&msg.Configure{Config: config}); err != nil {
		t.Fatal(err)
	}
	header := []record.Header{{Key: msg.MessageIDHeader, Value: []byte("first")}}
	identified, err := record.Build([]record.Record{{Key: []byte("ann"), Value: []byte("1"), Headers: header}}, time.UnixMilli(1)).
		Recompress(record.Gzip, -1)
	if err != nil {
		t.Fatal(err)
	}
	mustAppend(t, p, keyed("bob", "1"), keyed("bob", "2"), identified, keyed("ann", "2"), keyed("x", "1"), keyed("x", "2"))
	n.host.ConfigureCleaner(CleanerOptions{Threads: 1, MapBytes: 1 << 20, Pause: time.Millisecond})
	if err := p.Post(&msg.Configure{Config: config}); err != nil { // reports the log to the new cleaner
		t.Fatal(err)
	}
	poll.Until(t, "the records before the window are compacted", func() bool { return recordsOf(t, p.View())[0] == "" })
	poll.Until(t, "the pass has ended", func() bool { return !p.(*hosted).cleaning.Load() })
	if got := recordsOf(t, p.View())[2]; got != "ann=1" {
		t.Fatalf("the record with the id: got %q, want ann=1", got)
	}
	mustAppend(t, p, keyed("x", "3"), keyed("x", "4"), keyed("x", "5"), keyed("x", "6"))
	poll.Until(t, "it is removed after it has left the window", func() bool { return recordsOf(t, p.View())[2] == "" })
}

// Nothing is written after the key is overwritten, and the partition may be closed at once.
func TestIdlePartitionErasesOverwrittenValuesWithinMaxCompactionLag(t *testing.T) {
	n := startIdlingNode(t, t.TempDir(), shortly)
	defer n.stop()
	p, config := n.lead(0), compacted()
	mustAppend(t, p, keyed("ann", "personal data"), keyed("ann", ""))
	n.awaitIdle(p)
	n.host.ConfigureCleaner(CleanerOptions{Threads: 1, MapBytes: 1 << 20, Pause: 10 * shortly})
	config.MaxCompactionLag, config.SegmentTime = 100*time.Millisecond, 100*time.Millisecond
	if err := p.Post(&msg.Configure{Config: config}); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "no file has the value", func() bool {
		files, _ := filepath.Glob(filepath.Join(n.dir, "partitions", "*", "*"))
		return !slices.ContainsFunc(files, func(path string) bool {
			content, _ := os.ReadFile(path)
			return bytes.Contains(content, []byte("personal data"))
		})
	})
}

// The dirtiest log stays so if it is busy, or if the disk has no room for its pass.
func TestLogThatStaysDirtiestTakesTurnsWithOthers(t *testing.T) {
	n := &cleaner{host: &Host{}, CleanerOptions: CleanerOptions{Threads: 1}, logs: map[msg.TopicPartition]bool{}}
	var got []int32
	for range 6 {
		n.running = map[msg.TopicPartition]bool{}
		for p, ratio := range []float64{0.1, 0.9, 0.5} {
			n.due = append(n.due, &cleaningPlan{id: msg.TopicPartition{Partition: int32(p)}, plan: compaction.Plan{DirtyRatio: ratio}})
		}
		n.startDue(func(p *cleaningPlan) bool {
			got = append(got, p.id.Partition)
			return true
		})
	}
	if want := []int32{1, 2, 0, 1, 2, 0}; !slices.Equal(got, want) {
		t.Errorf("partitions that were compacted: got %v, want %v", got, want)
	}
}
