package sim_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/test/internal/franz"
)

const (
	// kafkaTurn is the size of a response, so that its first partition fills it.
	kafkaTurn = 32 * kilobyte
	// kafkaHeartbeat is franz-go's default interval, twice: a cooperative rebalance has two rounds.
	kafkaHeartbeat = 2 * 3 * time.Second
	// kafkaWait is Java's default. With franz-go's 5 s, a partition that moves to a node waits for the fetch of the node's others.
	kafkaWait = 500 * time.Millisecond
	// kafkaDiscovery is how often the client asks for metadata.
	kafkaDiscovery = 30 * time.Second
)

// newFranz returns a client of the topic. It resets by itself to the start of a log, as Kafka's clients do without a word.
func newFranz(c *dayClient, opts ...kgo.Opt) (*kgo.Client, error) {
	turn := int32(c.plan.fetchBytes(kafkaTurn))
	all := []kgo.Opt{kgo.SeedBrokers(c.Brokers...), kgo.ClientID(c.Name), kgo.MetadataMaxAge(kafkaDiscovery),
		kgo.FetchMaxBytes(turn), kgo.FetchMaxPartitionBytes(turn), kgo.FetchMaxWait(kafkaWait), kgo.WithHooks(lookupTimeouts{c})}
	if c.plan.readCommitted {
		all = append(all, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	return franz.NewClient(slices.Concat(all, c.login.franzOptions(c.Dial), opts)...)
}

// lookupTimeouts reports how long franz-go has waited for a node that it only asked for the way. It takes any node of its last metadata
// for that, and so also a frozen one, right after its fetch there has timed out.
type lookupTimeouts struct{ client *dayClient }

func (l lookupTimeouts) OnBrokerE2E(node kgo.BrokerMetadata, key int16, e2e kgo.BrokerE2E) {
	isLookup := slices.Contains([]kmsg.Key{kmsg.ApiVersions, kmsg.Metadata, kmsg.FindCoordinator}, kmsg.Key(key))
	if took := e2e.DurationE2E(); isLookup && took >= longTimer {
		l.client.waited(fmt.Sprint("a response to ", kmsg.NameForKey(key), " from ", node.Host), time.Now().Add(-took))
	}
}

// forEachTopic runs a program again when the topic has been created again, since a client of franz-go keeps the id that it has seen first.
func forEachTopic(run program) program {
	return func(ctx context.Context, c *dayClient) error {
		for {
			if err := run(ctx, c); !errors.Is(err, kerr.UnknownTopicID) {
				return err
			}
			c.day.note("%s begins again with the new topic", c.Name)
		}
	}
}

// poll handles one poll's records.
func poll(ctx context.Context, c *dayClient, cl *kgo.Client) ([]*kgo.Record, error) {
	fetches := cl.PollRecords(ctx, c.plan.pageRecords(100))
	records := fetches.Records()
	for _, r := range records {
		if err := c.handleJob(ctx, r.Partition, r.Offset, r.Value, int(r.DeliveryCount())); err != nil {
			return nil, err
		}
	}
	for _, failed := range fetches.Errors() {
		_, isSession := errors.AsType[*kgo.ErrGroupSession](failed.Err) // the member joins again by itself
		if errors.Is(failed.Err, kerr.UnknownTopicID) || !isSession && !kerr.IsRetriable(failed.Err) {
			return records, failed.Err
		}
	}
	return records, ctx.Err() // a poll that finds records ignores ctx
}

// kafkaFetch reads from the application's checkpoint. With a fetch session the node decides which partition is first in a response.
// Without one franz-go does, and gives the turns of empty partitions to their neighbour, so its shares are not judged.
func kafkaFetch(ctx context.Context, c *dayClient) error {
	starts := map[int32]kgo.Offset{}
	for p := range int32(dayPartitions + addedPartitions) {
		starts[p] = kgo.NewOffset().AtStart()
	}
	for p, next := range c.checkpoint() {
		starts[p] = kgo.NewOffset().At(next)
	}
	opts := []kgo.Opt{kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{c.plan.topic(): starts})}
	if !c.plan.isCrowded && c.plan.oneIn(2, "no fetch session") {
		opts = append(opts, kgo.DisableFetchSessions())
	}
	cl, err := newFranz(c, opts...)
	if err != nil {
		return err
	}
	defer cl.Close()
	for err == nil {
		_, err = poll(ctx, c, cl)
	}
	return err
}

// kafkaGroup is a member of a classic group, or of one with KIP-848, that lets no rebalance happen while it has records in hand.
func kafkaGroup(serverSide bool) program {
	return func(ctx context.Context, c *dayClient) error {
		topics := c.subscription()
		opts := []kgo.Opt{kgo.ConsumerGroup(c.plan.group()), kgo.ConsumeTopics(topics...), kgo.BlockRebalanceOnPoll()}
		if serverSide {
			opts = append(opts, kgo.ServerSideBalancer())
		}
		if c.plan.latest {
			opts = append(opts, kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd()), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
		}
		if c.plan.autoCommit {
			opts = append(opts, kgo.AutoCommitMarks())
		} else {
			opts = append(opts, kgo.DisableAutoCommit())
		}
		cl, err := newFranz(c, opts...)
		if err != nil {
			return err
		}
		defer cl.CloseAllowingRebalance()
		for err == nil {
			var records []*kgo.Record
			records, err = poll(ctx, c, cl)
			commitRecords(ctx, c, cl, records)
			cl.AllowRebalance()
			if now := c.subscription(); len(now) > len(topics) {
				topics = now
				cl.AddConsumeTopics(topics...)
			}
		}
		return err
	}
}

func commitRecords(ctx context.Context, c *dayClient, cl *kgo.Client, records []*kgo.Record) {
	if c.plan.autoCommit {
		cl.MarkCommitRecords(records...)
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), daySession)
	defer cancel()
	since := time.Now()
	err := cl.CommitRecords(ctx, records...)
	if c.plan.way.name == "Kafka classic group" {
		c.heldUp(since)
	}
	if err != nil {
		c.day.note("%s fails to commit: %v", c.Name, err)
		return
	}
	for _, r := range records {
		c.committed(r.Partition, r.Offset+1)
	}
}

// kafkaShareFetch accepts each job when it is handled.
func kafkaShareFetch(ctx context.Context, c *dayClient) error {
	if err := c.day.configureQueue(ctx, c.day.Client()); err != nil {
		return err
	}
	cl, err := newFranz(c, kgo.ShareGroup(c.plan.group()), kgo.ConsumeTopics(c.plan.topic()), kgo.ShareMaxRecords(turnRecords/2))
	if err != nil {
		return err
	}
	defer cl.Close()
	for err == nil {
		var jobs []*kgo.Record
		jobs, err = poll(ctx, c, cl)
		for _, job := range jobs {
			job.Ack(kgo.AckAccept)
		}
	}
	return err
}

func kafkaProduce(ctx context.Context, c *dayClient) error {
	cl, err := newFranz(c, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return err
	}
	defer cl.Close()
	defer context.AfterFunc(ctx, cl.Close)() // an idempotent producer waits for a response whatever its context says
	return c.publishEach(ctx, func(o order) error {
		err := cl.ProduceSync(ctx, &kgo.Record{Topic: c.plan.topic(), Partition: o.partition, Key: o.key, Value: o.value}).FirstErr()
		if errors.Is(err, kerr.UnknownTopicID) { // franz-go keeps the id that it has seen first
			cl.PurgeTopicsFromClient(c.plan.topic())
		}
		return err
	})
}
