package partitions

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/partitions/replica/replicatest"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/wal/record"
)

// The next round of retention would come only after five minutes.
func TestDeleteRecordsDeletesFilesAtOnce(t *testing.T) {
	n := startNode(t, t.TempDir())
	defer n.stop()
	p := n.lead(0)
	config := replicatest.TopicConfig()
	config.SegmentBytes = 1
	if err := p.Post(&msg.Configure{Config: config}); err != nil {
		t.Fatal(err)
	}
	for i := range 4 {
		if a := appendTo(p, replicatest.Batch(-1, 0, 0, 1, int64(i))); a.Err != nil {
			t.Fatal(a.Err)
		}
	}
	files := func() []string {
		found, err := filepath.Glob(filepath.Join(n.dir, "partitions", n.host.All()[0].String(), "[0-9]*"))
		if err != nil {
			t.Fatal(err)
		}
		return found
	}
	first := files()[0]
	deleted := make(chan error, 1)
	if err := p.Post(&msg.DeleteRecords{Offset: -1, Done: func(_ int64, err error) { deleted <- err }}); err != nil {
		t.Fatal(err)
	}
	if err := <-deleted; err != nil {
		t.Fatal(err)
	}
	poll.Within(t, 10*time.Second, func() error {
		_, err := os.Stat(first)
		return poll.Want(os.IsNotExist(err), "%s is still there, among %v", first, files())
	})
}

// There are more open partitions than apply retention together, and the last one has something to delete.
func TestRetentionReachesAllOpenPartitions(t *testing.T) {
	const last = maxRetainedTogether
	n := startIdlingNode(t, t.TempDir(), 0)
	defer n.stop()
	for i := range int32(last) {
		s := replica.Spec{ID: msg.TopicPartition{Topic: msg.TopicID{9}, Partition: i}, Topic: "t", Self: 7,
			Voters: []replica.Voter{{Node: 1, RaftID: 7}}, TopicConfig: replicatest.TopicConfig()}
		if err := n.host.Start(s); err != nil {
			t.Fatal(err)
		}
	}
	p := n.lead(last)
	if a := appendTo(p, replicatest.Batch(-1, 0, 0, 3, time.Now().UnixMilli())); a.Err != nil {
		t.Fatal(a.Err)
	}
	n.expire(p, func(s *msg.State) bool { return !s.Idle })
}

func TestFutureTimestampThatHoldsUpRetentionIsListedUntilItIsDeleted(t *testing.T) {
	for name, idleAfter := range map[string]time.Duration{"open": 0, "idle": shortly} {
		t.Run(name, func(t *testing.T) {
			n := startIdlingNode(t, t.TempDir(), idleAfter)
			defer n.stop()
			config := replicatest.TopicConfig()
			config.Delete, config.RetentionTime = true, time.Hour
			var p msg.Partition
			for i, ahead := range []time.Duration{time.Minute, 1000 * time.Hour} {
				p = n.lead(int32(i))
				mustAppend(t, p, record.Build([]record.Record{{Timestamp: time.Now().Add(ahead).UnixMilli()}}, time.Now()))
				if idleAfter > 0 {
					n.awaitIdle(p)
				}
				if err := p.Post(&msg.Configure{Config: config}); err != nil {
					t.Fatal(err)
				}
			}
			poll.Until(t, "a partition is listed", func() bool { return len(n.host.Holdups(FutureTimestamp)) > 0 })
			if got := n.host.Holdups(FutureTimestamp); len(got) != 1 || got[0].ID.Partition != 1 {
				t.Errorf("got %v, want only partition 1", got)
			}
			if err := p.Post(&msg.DeleteRecords{Offset: -1, Done: func(int64, error) {}}); err != nil {
				t.Fatal(err)
			}
			poll.Until(t, "none is listed", func() bool { return len(n.host.Holdups(FutureTimestamp)) == 0 })
		})
	}
}

func TestWarningOfFutureTimestampHasEndOfSegmentThoughPartitionIsIdle(t *testing.T) {
	lines := make(lineWriter, 1)
	n := startIdlingNodeWithLog(t, t.TempDir(), shortly, zerolog.New(lines))
	defer n.stop()
	p := n.lead(0)
	for range 3 {
		mustAppend(t, p, record.Build([]record.Record{{Timestamp: time.Now().Add(1000 * time.Hour).UnixMilli()}}, time.Now()))
	}
	n.awaitIdle(p)
	config := replicatest.TopicConfig()
	config.Delete, config.RetentionTime = true, time.Hour
	if err := p.Post(&msg.Configure{Config: config}); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "there is a warning", func() bool { return len(lines) > 0 })
	if got, want := <-lines, `"segment_end_offset":3`; !strings.Contains(got, want) {
		t.Errorf("got %s, want %s in it", got, want)
	}
}

// lineWriter keeps the warnings of timestamps, as far as it has room.
type lineWriter chan string

func (w lineWriter) Write(p []byte) (int, error) {
	if strings.Contains(string(p), "timestamp_ms") && len(w) < cap(w) {
		w <- string(p)
	}
	return len(p), nil
}
