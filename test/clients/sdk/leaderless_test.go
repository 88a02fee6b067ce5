package sdk

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// A consumer with UntilEnd or with named partitions begins with this lookup.
func TestOffsetsWaitForLeaderUntilTimeout(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Nodes(3), cluster.Direct(), cluster.Room(0), cluster.LogLevel("warn"))
	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	defer cancel()
	cl, err := client.Connect(ctx, "kafka://"+strings.Join(c.Bootstrap(), ","), client.WithTimeout(patience))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if err := cl.Admin().CreateTopic(ctx, "orders", client.TopicConfig{Partitions: 3, Replicas: 1}); err != nil {
		t.Fatal(err)
	}
	lookUp := func(ctx context.Context) error {
		_, err := cl.Admin().Offsets(ctx, "orders", client.Latest())
		return err
	}
	if err := lookUp(ctx); err != nil {
		t.Fatal(err)
	}
	c.Node(3).Kill()
	found := make(chan error, 1)
	go func() { found <- lookUp(ctx) }() // while the client's metadata still names the dead leader
	var led int32
	poll.NoError(t, func() error {
		info, err := cl.Admin().Topic(ctx, "orders")
		i := slices.IndexFunc(info.Partitions, func(p client.PartitionInfo) bool { return p.Leader < 0 })
		if i >= 0 {
			led = (info.Partitions[i].Partition + 1) % 3
		}
		return poll.Want(i >= 0, "got %+v, %v, want a partition without a leader", info, err)
	})

	short, stop := context.WithTimeout(ctx, time.Second)
	defer stop()
	if err := lookUp(short); err == nil || short.Err() == nil {
		t.Errorf("without a leader: got %v, and %v of the context, want an error at the deadline", err, short.Err())
	}
	for _, url := range []string{"kafka://" + c.Node(1).Kafka, "nats://" + c.Node(1).NATS} {
		reader, err := client.Connect(ctx, url, client.WithTimeout(patience))
		if err != nil {
			t.Fatal(err)
		}
		defer reader.Close()
		for timeout, listed := time.Second, false; !listed; timeout *= 2 { // the leaderless partition takes all of it
			short, stop := context.WithTimeout(ctx, timeout)
			results, err := client.ListOffsets(short, reader, "orders", client.Latest())
			stop()
			listed = err == nil && results[led].Err == nil && results[(led+2)%3].Err != nil
			if !listed && ctx.Err() != nil {
				t.Fatalf("listing from %s: got %v, %v, want an error only for the partition without a leader", url, results, err)
			}
		}
		for _, err := range reader.Consumer("orders", client.Partitions(led), client.UntilEnd()).Messages(ctx) {
			t.Fatalf("reading a partition that has a leader from %s: got %v, want its end", url, err)
		}
	}
	c.Node(3).Start()
	if err := <-found; err != nil {
		t.Errorf("with the leader back: got %v, want the offsets", err)
	}
}

func TestPublisherWithoutAcksFindsANewLeader(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Nodes(2), cluster.Direct(), cluster.Room(0), cluster.LogLevel("warn"))
	ctx := t.Context()
	cl, err := client.Connect(ctx, "kafka://"+strings.Join(c.Bootstrap(), ","), client.WithTimeout(patience))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	raw, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.MetadataMinAge(10*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer raw.Close()
	admin := kadm.NewClient(raw)
	if err := cl.Admin().CreateTopic(ctx, "orders", client.TopicConfig{Partitions: 1, Replicas: 1}); err != nil {
		t.Fatal(err)
	}
	// Other clients refresh their metadata once a minute.
	within := func(what string, holds func() bool) {
		t.Helper()
		poll.Within(t, 40*time.Second, func() error { return poll.Want(holds(), "got no %s, want one", what) })
	}
	publisher := cl.Publisher(client.WithAcks(client.AcksNone))
	isStored := func(value string) func() bool {
		return func() bool {
			_, _ = publisher.Publish(ctx, message("orders", value)) // only what is stored counts
			for m, err := range cl.Consumer("orders", client.UntilEnd()).Messages(ctx) {
				if err != nil || string(m.Value) == value {
					return err == nil
				}
			}
			return false
		}
	}
	leader := func() int32 {
		topics, _ := admin.ListTopics(ctx, "orders") // 0 is no node's id
		return topics["orders"].Partitions[0].Leader
	}
	within("record at the first leader", isStored("before"))
	next := 3 - leader()
	if _, err := admin.AlterPartitionAssignments(ctx, kadm.AlterPartitionAssignmentsReq{"orders": {0: {next}}}); err != nil {
		t.Fatal(err)
	}
	within("new leader", func() bool { return leader() == next })
	within("record at the new leader", isStored("after"))
}
