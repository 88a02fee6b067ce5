package cluster

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/internal/traffic"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/wal/record"
)

// endAt asks one particular node for the end offset of a partition, whether it leads it or not.
func endAt(t testing.TB, cl *kgo.Client, node msg.NodeID, partition int32) (int64, error) {
	t.Helper()
	q := kmsg.NewPtrListOffsetsRequest()
	q.ReplicaID = -1
	asked := kmsg.NewListOffsetsRequestTopicPartition()
	asked.Partition, asked.Timestamp = partition, -1
	q.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: traffic.Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{asked}}}
	answer, err := cl.Broker(int(node)).Request(t.Context(), q)
	if err != nil {
		return 0, err
	}
	p := answer.(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0]
	return p.Offset, kerr.ErrorForCode(p.ErrorCode)
}

// awaitEnd returns the leader of the traffic's first partition, and its end offset there. Metadata may name a former leader.
func (o operator) awaitEnd(t testing.TB) (leader msg.NodeID, end int64) {
	t.Helper()
	poll.Until(t, "the leader responds with the end offset", func() bool {
		var err error
		leader = o.leaderOf(t, traffic.Topic, 0)
		end, err = endAt(t, o.raw, leader, 0)
		return err == nil
	})
	return leader, end
}

// produceToLeader produces a record to that partition, perhaps more than once, and returns the node that has acknowledged it.
func (o operator) produceToLeader(t testing.TB, id kadm.TopicID) (leader msg.NodeID) {
	t.Helper()
	poll.Until(t, "the leader acknowledges a record", func() bool {
		leader = o.leaderOf(t, traffic.Topic, 0)
		return produceTo(t, o.raw, id, leader) == nil
	})
	return leader
}

// A leader's process is paused for twelve seconds, longer than any election takes, so another node leads. A request
// that was in its socket meanwhile must be refused, or answered with the current end offset.
func TestAPausedLeaderServesNothingStale(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := Start(t)
	adm := admin(t, c)
	work := underLoad(t, c, 6, traffic.Light)
	paused, _ := adm.awaitEnd(t) // connects
	c.Node(paused).Pause()
	begun := time.Now()
	type answer struct {
		end int64
		err error
	}
	answered := make(chan answer, 1)
	go func() {
		end, err := endAt(t, adm.raw, paused, 0)
		answered <- answer{end, err}
	}()
	work.mustContinue("one node is paused")
	t.Logf("clients have failed over %s after the pause", time.Since(begun).Round(time.Millisecond))
	// This needs another client, because the first one waits for the paused node and has old metadata.
	others := admin(t, c)
	poll.Until(t, "another node leads, as the others say", func() bool { return others.leaderOf(t, traffic.Topic, 0) != paused })
	time.Sleep(time.Until(begun.Add(12 * time.Second)))
	var now int64
	poll.Until(t, "the new leader responds with the end offset", func() bool {
		for _, n := range c.All() { // without Metadata, which might be requested from the paused node
			if n.ID == paused {
				continue
			}
			if end, err := endAt(t, others.raw, n.ID, 0); err == nil {
				now = end
				return true
			}
		}
		return false
	})
	c.Node(paused).Resume()
	if a := <-answered; a.err == nil && a.end < now {
		t.Errorf("node %d says after its pause that the partition ends at %d, and it ended at %d before", paused, a.end, now)
	} else {
		t.Logf("the question that had waited: end %d, %v; the partition ended at %d", a.end, a.err, now)
	}
	poll.Until(t, "the paused node is in sync again", func() bool { return others.isReplicated(t, traffic.Topic, 3) })
	work.mustContinue("it is back")
	work.stopAndVerify()
}

// A firewall rejects everything that two followers send to their leader, which keeps running. They elect another
// leader. The first one must never answer with an end offset that lies before a record that was acknowledged earlier.
func TestLeaderWithoutFollowersServesNothingStale(t *testing.T) {
	t.Parallel()
	c := Start(t)
	adm := admin(t, c)
	topic, err := adm.CreateTopic(t.Context(), 1, 3, nil, traffic.Topic)
	if err != nil {
		t.Fatal(err)
	}
	first := adm.produceToLeader(t, topic.ID)
	acknowledged := atomic.Int64{}
	acknowledged.Store(1)
	ctx, stop := context.WithCancel(t.Context())
	var producers sync.WaitGroup
	defer producers.Wait()
	defer stop()
	for _, n := range c.All() {
		if n.ID == first {
			continue
		}
		c.Refuse(n.ID, first)
		cl := admin(t, c).raw
		producers.Go(func() {
			for ctx.Err() == nil {
				if produceTo(t, cl, topic.ID, n.ID) == nil {
					acknowledged.Add(1)
				}
			}
		})
	}
	answers := 0
	poll.Until(t, "another node leads and acknowledges", func() bool {
		want := acknowledged.Load()
		end, err := endAt(t, adm.raw, first, 0)
		if err == nil && end < want {
			t.Fatalf("node %d says that the partition ends at %d, when %d records had been acknowledged", first, end, want)
		}
		if err == nil {
			answers++
		}
		return want > 50
	})
	t.Logf("the first leader answered %d times", answers)
}

// Links fail in one direction only, lose their connections without a reset, or are slow.
func TestClientsWriteOverDegradedLinks(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := Start(t)
	adm := admin(t, c)
	work := underLoad(t, c, 6, traffic.Light)
	for _, bad := range []struct {
		what string
		do   func(from, to msg.NodeID)
		last time.Duration
	}{
		{"what a leader says is lost", c.CutOneWay, 3 * time.Second},
		{"messages to the leader are lost", func(from, to msg.NodeID) { c.CutOneWay(to, from) }, 3 * time.Second},
		{"a link is half open", c.HalfOpen, 3 * time.Second},
		{"everything takes 200 ms, and up to 100 more", func(msg.NodeID, msg.NodeID) {
			for _, a := range c.All() {
				for _, b := range c.All() {
					if a != b {
						c.Delay(a.ID, b.ID, 200*time.Millisecond, 100*time.Millisecond)
					}
				}
			}
		}, 4 * time.Second},
	} {
		leader := adm.leaderOf(t, traffic.Topic, 0)
		bad.do(leader, leader%3+1)
		time.Sleep(bad.last)
		work.mustContinue(bad.what)
		c.Heal()
		poll.Until(t, "all replicas are in sync", func() bool { return adm.isReplicated(t, traffic.Topic, 3) })
	}
	work.stopAndVerify()
}

// A leader that is cut off from its followers acknowledges nothing. Neither does the last one of three nodes.
func TestMinorityAcknowledgesNothing(t *testing.T) {
	t.Parallel()
	c := Start(t, Set("replica.lag.time.max.ms", "1000"))
	adm := admin(t, c)
	two, three := "2", "3"
	topic, err := adm.CreateTopic(t.Context(), 1, 3, map[string]*string{"min.insync.replicas": &two}, traffic.Topic)
	if err != nil {
		t.Fatal(err)
	}
	adm.produceToLeader(t, topic.ID)
	leader, before := adm.awaitEnd(t)
	c.Isolate(leader)
	mustRefuse(t, "a leader that is cut off", produceTo(t, adm.raw, topic.ID, leader))
	poll.Until(t, "it knows that it leads no more", func() bool {
		_, err := endAt(t, adm.raw, leader, 0)
		return err != nil
	})
	c.Heal()
	poll.Until(t, "all replicas are in sync", func() bool { return adm.isReplicated(t, traffic.Topic, 3) })
	if _, end := adm.awaitEnd(t); end < max(before, 1) || end > before+1 {
		t.Errorf("the partition ends at %d; want %d as before, and at most the record whose outcome is unknown", end, before)
	}
	tooFewInSync(t, c, adm, topic.ID, &three)
}

// tooFewInSync sets min.insync.replicas to three, and then kills one node after the other.
func tooFewInSync(t *testing.T, c *Cluster, adm operator, topic kadm.TopicID, wanted *string) {
	t.Helper()
	if _, err := adm.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "min.insync.replicas", Value: wanted}},
		traffic.Topic); err != nil {
		t.Fatal(err)
	}
	leader := adm.leaderOf(t, traffic.Topic, 0)
	first := leader%3 + 1
	c.Node(first).Kill()
	var refusal error
	poll.Until(t, "one is missing", func() bool {
		if p := adm.partitions(t, traffic.Topic)[0]; p.Leader > 0 { // the preferred leader may have come back
			leader = p.Leader
		}
		refusal = produceTo(t, adm.raw, topic, leader)
		return errors.Is(refusal, kerr.NotEnoughReplicas)
	})
	c.Node(1 + 2 + 3 - first - leader).Kill()
	poll.Until(t, "the last one knows that it is alone", func() bool {
		_, err := endAt(t, adm.raw, leader, 0)
		return err != nil
	})
	mustRefuse(t, "the last node of three", produceTo(t, adm.raw, topic, leader))
}

// produceTo sends a record for partition 0 with acks=all to one particular node, whether it leads the partition or not,
// and returns the error of the answer.
func produceTo(t testing.TB, cl *kgo.Client, id kadm.TopicID, node msg.NodeID) error {
	t.Helper()
	q := kmsg.NewPtrProduceRequest()
	q.Acks, q.TimeoutMillis = -1, 3000
	one := record.Build([]record.Record{{Value: []byte("one")}}, time.Now())
	q.Topics = []kmsg.ProduceRequestTopic{{Topic: traffic.Topic, TopicID: id,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Records: one}}}}
	answer, err := cl.Broker(int(node)).Request(t.Context(), q)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(answer.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode)
}

// mustRefuse fails the test if err is none of the errors that Kafka returns without a majority.
func mustRefuse(t testing.TB, who string, err error) {
	t.Helper()
	for _, code := range []error{kerr.NotEnoughReplicas, kerr.NotEnoughReplicasAfterAppend, kerr.NotLeaderForPartition,
		kerr.RequestTimedOut} {
		if errors.Is(err, code) {
			t.Logf("%s: %v", who, err)
			return
		}
	}
	t.Errorf("%s answers %v", who, err)
}
