package node

import (
	"context"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/scratch"
)

// sizeOf returns the size of all logs of a topic on a node.
func sizeOf(t *testing.T, n *Node, topic string) (bytes int64) {
	t.Helper()
	found, ok := n.Image().Topic(topic)
	if !ok {
		t.Fatalf("there is no topic %s", topic)
	}
	for p := range found.Partitions {
		if at, here := n.actors.host.Partition(msg.TopicPartition{Topic: found.ID, Partition: int32(p)}); here {
			bytes += at.View().State().Size
		}
	}
	return bytes
}

func TestCommittedOffsetsAreCompacted(t *testing.T) {
	t.Parallel()
	o := options(t, scratch.Dir(t))
	o.Static = map[string]string{"offsets.topic.num.partitions": "1", "offsets.topic.segment.bytes": "1", "log.cleaner.backoff.ms": "10"}
	n := start(t, o)
	createTopic(t, n, "t", 1)
	admin := kadm.NewClient(client(t, n))
	note := strings.Repeat("x", 4000)
	const commits = 1500 // 6 MB
	for at := int64(1); at <= commits; at++ {
		offsets := kadm.Offsets{}
		offsets.Add(kadm.Offset{Topic: "t", At: at, LeaderEpoch: -1, Metadata: note})
		if err := admin.CommitAllOffsets(context.Background(), "g", offsets); err != nil {
			t.Fatal(err)
		}
	}
	poll.NoError(t, func() error {
		size := sizeOf(t, n, msg.OffsetsTopic)
		return poll.Want(size <= 2<<20, "after 6 MB of commits to one partition, the log has %d bytes", size)
	})
	stop(t, n)
	n = start(t, o)
	found, err := kadm.NewClient(client(t, n)).FetchOffsets(context.Background(), "g")
	if err != nil {
		t.Fatal(err)
	}
	if got, _ := found.Lookup("t", 0); got.At != commits {
		t.Errorf("after a restart, offset %d is committed, want %d", got.At, commits)
	}
}
