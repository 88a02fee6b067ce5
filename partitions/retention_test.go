package partitions

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/partitions/replica/replicatest"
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
	for until := time.Now().Add(10 * time.Second); ; time.Sleep(time.Millisecond) {
		if _, err := os.Stat(first); os.IsNotExist(err) {
			return
		}
		if time.Now().After(until) {
			t.Fatalf("%s is still there, among %v", first, files())
		}
	}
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
