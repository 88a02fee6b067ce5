package partitions

import (
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica/replicatest"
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

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for until := time.Now().Add(20 * time.Second); !holds(); time.Sleep(time.Millisecond) {
		if time.Now().After(until) {
			t.Fatalf("waited too long until %s", what)
		}
	}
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
	eventually(t, "the log is compacted", func() bool {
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
