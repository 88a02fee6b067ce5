package main

import (
	"errors"
	"regexp"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/ops/anygroup"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/ports"
	"github.com/troupe/troupe/test/scratch"
)

// newOrders returns a running cluster with the topic orders.
func newOrders(t *testing.T) *pointCluster {
	t.Parallel()
	c := newPointCluster(t, scratch.Dir(t))
	c.must(c.start())
	c.expect("topic create orders -p 1")
	return c
}

func (c *pointCluster) connect(options ...kgo.Opt) *kgo.Client {
	cl, err := kgo.NewClient(append(options, kgo.SeedBrokers(c.node.KafkaAddr()), kgo.DefaultProduceTopic("orders"),
		kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	c.must(err)
	c.Cleanup(cl.Close)
	return cl
}

func (c *pointCluster) send(cl *kgo.Client, value string) error {
	return cl.ProduceSync(c.Context(), kgo.StringRecord(value)).FirstErr()
}

func TestRestoredPartitionsTellClientsWhereTheLostHistoryBegan(t *testing.T) {
	c := fromStoredPoint(t)
	c.must(c.start())
	admin := kadm.NewClient(c.connect())
	for topic, end := range map[string]int64{"orders": 7, "history": 6, "empty": 0, "cache": 0} {
		c.expect("produce " + topic + " -p 0 < new")
		ends, err := admin.OffsetForLeaderEpoch(t.Context(), kadm.OffsetForLeaderEpochRequest{topic: {0: 1000}})
		if got := ends[topic][0]; err != nil || got.Err != nil || got.EndOffset != end {
			t.Errorf("%s: got %+v, %v for an epoch of the original, want the end %d", topic, got, err, end)
		}
	}
}

func TestClientsThatOutliveTheirClusterSkipNothingAndCommitNoHalf(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := newPointCluster(t, scratch.Dir(t))
	c.options.Kafka[0].Bind = ports.Free(t, 1)[0]
	c.must(c.start())
	c.expect("topic create orders -p 1")
	plain, shop := c.connect(), c.connect(kgo.TransactionalID("shop"), kgo.TransactionTimeout(10*time.Minute))
	member := c.connect(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit(),
		kgo.SessionTimeout(20*time.Minute))
	c.must(c.send(plain, "kept"))
	c.must(member.CommitRecords(t.Context(), member.PollFetches(t.Context()).Records()...))
	c.expect("cluster backup")
	c.must(shop.BeginTransaction())
	c.must(errors.Join(c.send(plain, "lost"), c.send(shop, "first half")))
	lost := kmsg.NewPtrOffsetCommitRequest()
	lost.MemberID, lost.Generation = member.GroupMetadata()
	orders, _ := c.node.Image().Topic("orders")
	lost.Group, lost.Topics = "billing", []kmsg.OffsetCommitRequestTopic{
		{Topic: "orders", TopicID: orders.ID, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 2, LeaderEpoch: -1}}}}
	member.Close() // the point still has it
	c.must(c.node.Stop(t.Context()))

	restored := restoredFrom(t, c.store)
	restored.options.ID, restored.options.Kafka = c.options.ID, c.options.Kafka
	c.must(restored.start())
	committed, err := lost.RequestWith(t.Context(), restored.connect())
	c.must(err)
	if err := kerr.ErrorForCode(committed.Topics[0].Partitions[0].ErrorCode); !errors.Is(err, kerr.UnknownMemberID) {
		t.Errorf("committing a lost position: got %v, want UNKNOWN_MEMBER_ID", err)
	}
	c.must(c.send(plain, "new"))
	if err := errors.Join(c.send(shop, "second half"), shop.EndTransaction(t.Context(), kgo.TryCommit)); err == nil {
		t.Error("committing a transaction across the restore: got no error, want one")
	}
	c.must(c.send(plain, "last"))
	restored.expect("consume orders --group billing --read-committed --count 2", "^new\nlast\n")
}

func TestAmbiguousPointsAreListedForAChoice(t *testing.T) {
	long.Test(t)
	old := newOrders(t)
	old.expect("cluster backup")
	successor := restoredFrom(t, old.store)
	old.must(successor.start())
	for _, line := range []string{"storage adopt --yes", "produce orders < new", "cluster backup", "storage restore orders --as plain"} {
		successor.expect(line)
	}
	old.expect("cluster backup")
	restoredFrom(t, old.store).expectFailedStart("not one history")
	said := successor.run("storage restore orders --as chosen")
	choices := regexp.MustCompile(`--at [-.\w]+`).FindAllString(said, -1)
	if len(choices) != 3 {
		t.Fatalf("got %s, want three choices", said)
	}
	successor.expect("storage restore orders --as chosen " + choices[1])
	successor.expect("consume chosen --until-end", "^new\n")
}

func TestRestoreWithGroupsCreatesNothingWhileMembersWaitForTheTopic(t *testing.T) {
	for name, tt := range map[string]struct {
		group        string
		join         kgo.Opt
		unsubscribes bool
	}{
		"consumer":                      {"billing", kgo.ConsumerGroup("billing"), false},
		"consumer that drops the topic": {"billing", kgo.ConsumerGroup("billing"), true},
		"worker":                        {"mailer", kgo.ShareGroup("mailer"), false},
	} {
		t.Run(name, func(t *testing.T) {
			c := newOrders(t)
			dir := scratch.Dir(t)
			for _, line := range []string{"produce orders < a\nb\nc", "group reset billing --topic orders --to 2 --execute",
				"group reset mailer --share --topic orders --to 2 --execute", "cluster backup", "topic backup orders --to " + dir} {
				c.expect(line)
			}
			member := c.connect(tt.join, kgo.HeartbeatInterval(100*time.Millisecond), kgo.ConsumeTopics("orders"),
				kgo.FetchMaxWait(50*time.Millisecond))
			c.must(member.PollRecords(t.Context(), 1).Err())
			c.expect("topic delete orders")
			if tt.unsubscribes {
				c.unsubscribe(member, tt.group, "orders")
			}
			for _, restore := range []string{"storage restore orders --groups", "topic restore " + dir + " --groups"} {
				c.expect(restore, "group "+tt.group+" has members that seem to wait for topic orders", "exit 1")
				c.expect("topic describe orders", "exit 1")
			}
			c.must(member.LeaveGroupContext(t.Context()))
			c.expect("topic restore "+dir+" --groups", "restored orders")
			c.expect("consume orders --group billing --count 1", "^c\n")
		})
	}
}

func TestIdleGroupOfAnotherTopicHoldsUpNoForcedRestore(t *testing.T) {
	c := newOrders(t)
	for _, line := range []string{"produce orders < a\nb", "group reset billing --topic orders --to 1 --execute", "cluster backup",
		"topic delete orders", "produce other < x"} {
		c.expect(line)
	}
	member := c.connect(kgo.ConsumerGroup("idle"), kgo.ConsumeTopics("other"), kgo.HeartbeatInterval(100*time.Millisecond))
	c.must(member.PollRecords(t.Context(), 1).Err())
	c.unsubscribe(member, "idle", "other")
	c.expect("storage restore orders --groups", "group idle has members", "add --force", "exit 1")
	c.expect("storage restore orders --groups --force", `restored group "billing"`)
	c.expect("consume orders --group billing --count 1", "^b\n")
}

// unsubscribe leaves a group's only member without topics, as franz-go does some time after its topic was deleted.
func (c *pointCluster) unsubscribe(member *kgo.Client, group, topic string) {
	member.PurgeTopicsFromConsuming(topic)
	poll.Until(c, "the member has joined without topics", func() bool {
		g := anygroup.Find(c.Context(), member, group)
		return g.State == "Stable" && len(g.Members) == 1 && len(g.Members[0].Topics) == 0
	})
}
