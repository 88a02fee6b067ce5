package cluster

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/internal/traffic"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// End offsets are requested from all nodes while leaders change. None lies before a record that was acknowledged
// earlier.
func TestEndOffsetsIncludeAcknowledgedRecords(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := Start(t)
	work := traffic.New(c.Bootstrap()...)
	if err := work.Create(t.Context(), 12, 3); err != nil {
		t.Fatal(err)
	}
	working, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- work.Run(working, 0) }()
	asked := make(chan int)
	go func() { asked <- askForEnds(working, t, c, work) }()
	poll.Until(t, "every partition is written to", func() bool { return len(work.Partitions()) == 12 })
	for i := range max(failovers(), len(c.nodes)) {
		n := c.nodes[i%3]
		for _, what := range []string{"drain", "undrain"} {
			n.setService(t, n.ID, what)
			if err := awaitFlow(work); err != nil {
				t.Error(err)
			}
		}
		if i%2 == 0 {
			n.Kill()
			n.Start()
			if err := awaitFlow(work); err != nil {
				t.Error(err)
			}
		}
	}
	stop()
	if err := <-done; err != nil {
		t.Error(err)
	}
	if got := <-asked; got < 100 {
		t.Errorf("got %d end offsets, want at least 100", got)
	}
}

// askForEnds requests the end offsets from every node in turn, as clients with old metadata do, and returns how many it
// got.
func askForEnds(ctx context.Context, t *testing.T, c *Cluster, work *traffic.Traffic) (answers int) {
	cl, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...))
	if err != nil {
		t.Error(err)
		return 0
	}
	defer cl.Close()
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID = -1
	topic := kmsg.NewListOffsetsRequestTopic()
	topic.Topic = traffic.Topic
	for p := range int32(12) {
		asked := kmsg.NewListOffsetsRequestTopicPartition()
		asked.Partition, asked.Timestamp = p, -1
		topic.Partitions = append(topic.Partitions, asked)
	}
	req.Topics = append(req.Topics, topic)
	for i := 0; ctx.Err() == nil; i++ {
		node, least := c.nodes[i%len(c.nodes)].ID, work.Ends()
		resp, err := cl.Broker(int(node)).Request(ctx, req)
		if err != nil {
			time.Sleep(5 * time.Millisecond) // it was killed
			continue
		}
		for _, p := range resp.(*kmsg.ListOffsetsResponse).Topics[0].Partitions {
			if p.ErrorCode != 0 {
				continue
			}
			if answers++; p.Offset < least[p.Partition] {
				t.Errorf("node %d says that partition %d ends at %d in epoch %d, and %d were acknowledged", node, p.Partition, p.Offset,
					p.LeaderEpoch, least[p.Partition])
			}
		}
	}
	return answers
}
