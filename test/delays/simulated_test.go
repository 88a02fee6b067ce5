//go:build e2e

package delays

import (
	"context"
	"flag"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/due"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/sim"
)

var (
	seeds     = flag.Int("delays.seeds", long.Size(1, 4), "how many seeds of faults to simulate")
	firstSeed = flag.Uint64("delays.seed", 1, "the first of them")
	restarts  = flag.Int("delays.restarts", 0, "how many real nodes to restart during deliveries")
)

// simulatedNodes is the size of the cluster whose nodes fail.
const simulatedNodes = 3

// transact publishes two records in each transaction, and aborts every third, until a time.
func (l *ledger) transact(ctx context.Context, c client.Client, until time.Time) {
	p := client.NewTransactionalPublisher(c, "shop")
	defer p.Close(ctx)
	for n := 0; time.Now().Before(until) && ctx.Err() == nil; n++ {
		time.Sleep(700 * time.Millisecond)
		tx, err := p.Begin(ctx)
		if err != nil {
			continue
		}
		both := []client.Message{l.message(time.Now()), l.message(time.Now().Add(3 * time.Second))}
		tx.PublishAsync(ctx, both[0])
		_, _ = tx.Publish(ctx, both[1]) // Commit returns the error
		if n%3 == 0 {
			l.settle(aborted, both...)
			_ = tx.Abort(ctx) // it is aborted in any case
		} else if tx.Commit(ctx) == nil {
			l.settle(acknowledged, both...)
		}
	}
}

func TestNoRecordIsEarlyLostOrDoubledWhileNodesFail(t *testing.T) {
	const during = 20 * time.Second
	sim.Test(t, *seeds, func(t *testing.T, s *sim.Scenario) {
		c, l, until := s.Client(), newLedger(), time.Now().Add(during)
		createTopics(t, c, target, 3, int32(2+s.Rand().IntN(2)))
		s.FailNodes(during)
		transacted := make(chan struct{})
		go func() { defer close(transacted); l.transact(t.Context(), c, until) }()
		p := c.Publisher()
		for time.Now().Before(until) {
			l.publish(t.Context(), p, s.Between(-2*time.Second, 8*time.Second))
			time.Sleep(s.Between(0, 100*time.Millisecond))
		}
		check(t, p.Flush(t.Context()))
		<-transacted
		for range 3 {
			l.freezeRounds(t, s, p)
		}
		isEmpty := func() error { return emptied(t.Context(), c, staging) }
		s.Await(5*time.Minute, isEmpty)
		l.failRounds(t, s, p)
		s.Await(5*time.Minute, isEmpty)
		s.Await(time.Minute, func() error { // only markers can be missing
			time.Sleep(2 * time.Second) // reading the target is slow
			return l.settled(t, c)
		})
	}, sim.Nodes(simulatedNodes), sim.Seed(*firstSeed))
}

// freezeRounds pauses all nodes during deliveries, for longer than a scheduler retries a request, and restarts one. So a scheduler that
// still leads can get an error for a transaction that was committed.
func (l *ledger) freezeRounds(t *testing.T, s *sim.Scenario, p client.Publisher) {
	const frozen = 11 * time.Second
	for n := range 30 {
		l.publish(t.Context(), p, time.Second+time.Duration(n)*5*time.Millisecond)
	}
	time.Sleep(time.Second + s.Between(50*time.Millisecond, 150*time.Millisecond))
	restarted := 1 + s.Rand().IntN(simulatedNodes)
	s.Cluster(func(c *sim.Cluster) {
		c.Restart(restarted)
		for id := range simulatedNodes {
			c.Pause(1+id, frozen)
		}
	})
	time.Sleep(frozen + 2*time.Second)
	check(t, p.Flush(t.Context()))
}

// failRounds publishes records while the target rejects appends. That lasts longer than a scheduler retries them, which no failover does.
// Then it restarts a node.
func (l *ledger) failRounds(t *testing.T, s *sim.Scenario, p client.Publisher) {
	wantInSync := func(replicas string) {
		s.Await(time.Minute, func() error {
			return s.Client().Admin().SetTopicConfigs(t.Context(), target, map[string]string{"min.insync.replicas": replicas})
		})
	}
	wantInSync("3")
	down := 1 + s.Rand().IntN(simulatedNodes)
	s.Cluster(func(c *sim.Cluster) { c.Kill(down) })
	for range 7 {
		l.publish(t.Context(), p, time.Second)
	}
	check(t, p.Flush(t.Context()))
	time.Sleep(s.Between(12*time.Second, 14*time.Second))
	node := 1 + s.Rand().IntN(simulatedNodes)
	s.Cluster(func(c *sim.Cluster) {
		c.Restart(down)
		c.Restart(node)
	})
	wantInSync("2")
}

func delayed(value string, delay time.Duration) client.Message {
	return client.Message{Topic: target, Value: []byte(value), Delay: delay}
}

func TestRecordsAppearOnTimeAndInTheOrderOfTheirDueTimes(t *testing.T) {
	sim.Test(t, 1, func(t *testing.T, s *sim.Scenario) {
		c := s.Client()
		createTopics(t, c, target, 1, 1)
		large := strings.Repeat("x", 600_000) // two don't fit into one batch
		s.Publish(delayed("last", 25*time.Second), delayed(large+"1", 20*time.Second), delayed(large+"2", 20*time.Second),
			delayed("first", 5*time.Second))
		time.Sleep(19 * time.Second) // the node's clock drifts
		check(t, holds(t, c, target, "first")())
		time.Sleep(2 * time.Second)
		check(t, holds(t, c, target, "first", large+"1", large+"2")())
		s.Await(time.Minute, func() error { return emptied(t.Context(), c, staging) })
		check(t, holds(t, c, target, "first", large+"1", large+"2", "last")())
	}, sim.Nodes(1))
}

func TestRecordsWaitWhileTheTargetRejectsThem(t *testing.T) {
	sim.Test(t, 1, func(t *testing.T, s *sim.Scenario) {
		c := s.Client()
		configure := func(key, value string) {
			check(t, c.Admin().SetTopicConfigs(t.Context(), target, map[string]string{key: value}))
		}
		createTopics(t, c, target, 1, 1)
		var want []string
		for _, change := range [][3]string{{due.SourceConfig, "", staging}, {"cleanup.policy", "compact", "delete"},
			{"max.message.bytes", "62", "1000"}} {
			s.Publish(delayed(change[0], time.Second))
			configure(change[0], change[1])
			time.Sleep(10 * time.Second)
			check(t, holds(t, c, target, want...)())
			configure(change[0], change[2])
			want = append(want, change[0])
			s.Await(time.Minute, holds(t, c, target, want...))
		}
	}, sim.Nodes(1))
}

func TestDeletedRecordsAreNotDelivered(t *testing.T) {
	sim.Test(t, 1, func(t *testing.T, s *sim.Scenario) {
		c := s.Client()
		createTopics(t, c, target, 1, 1)
		s.Publish(delayed("deleted", 10*time.Second), delayed("kept", 11*time.Second))
		time.Sleep(9 * time.Second)
		check(t, client.DeleteMessages(t.Context(), c, map[client.TopicPartition]int64{{Topic: staging}: 1}))
		s.Await(time.Minute, func() error { return emptied(t.Context(), c, staging) })
		check(t, holds(t, c, target, "kept")())
	}, sim.Nodes(1))
}

func TestANewLeaderDeletesWhatTheOldOneDeliveredLast(t *testing.T) {
	sim.Test(t, 1, func(t *testing.T, s *sim.Scenario) {
		c := s.Client()
		createTopics(t, c, target, 1, 1)
		s.Publish(delayed("last", time.Millisecond))
		s.Await(time.Minute, holds(t, c, target, "last"))
		if emptied(t.Context(), c, staging) == nil {
			t.Fatal("got an empty staging topic, want the restart to come first")
		}
		s.Cluster(func(c *sim.Cluster) { c.Restart(1) })
		s.Await(time.Minute, func() error { return emptied(t.Context(), c, staging) })
		check(t, holds(t, c, target, "last")())
	}, sim.Nodes(1))
}

func TestEarlierRecordsOfAStagingTopicAreNeitherDeliveredNorDeleted(t *testing.T) {
	sim.Test(t, 1, func(t *testing.T, s *sim.Scenario) {
		c := s.Client()
		s.CreateTopic(staging, 1)
		s.Publish(client.Message{Topic: staging, Value: []byte("earlier")})
		check(t, c.Admin().CreateTopic(t.Context(), target, client.TopicConfig{Configs: map[string]string{due.SourceConfig: staging}}))
		check(t, c.Admin().SetTopicConfigs(t.Context(), staging, map[string]string{due.TargetConfig: target}))
		s.Publish(delayed("delayed", time.Second))
		time.Sleep(10 * time.Second)
		check(t, holds(t, c, target, "delayed")())
		check(t, holds(t, c, staging, "earlier", "delayed")())
	}, sim.Nodes(1))
}

func TestAStagingTopicThatIsCreatedAgainBeginsWithoutACursor(t *testing.T) {
	sim.Test(t, 1, func(t *testing.T, s *sim.Scenario) {
		c, past := s.Client(), time.Now().Add(-time.Hour)
		createTopics(t, c, target, 1, 1)
		s.Publish(delayed("old", time.Second))
		s.Await(time.Minute, holds(t, c, target, "old"))
		_, err := c.Admin().Group(t.Context(), msg.DelayGroupPrefix+staging)
		check(t, err)
		check(t, c.Admin().DeleteTopic(t.Context(), staging))
		check(t, c.Admin().CreateTopic(t.Context(), staging, client.TopicConfig{Configs: map[string]string{due.TargetConfig: target}}))
		_, err = c.Publisher().Publish(t.Context(), client.Message{Topic: target, Value: []byte("new"), DeliverAt: past})
		check(t, err)
		s.Await(time.Minute, holds(t, c, target, "old", "new"))
	}, sim.Nodes(1))
}

func TestLargeRecordsKeepTheirOrderAndWaitWhileTheTargetRejectsThem(t *testing.T) {
	sim.Test(t, 1, func(t *testing.T, s *sim.Scenario) {
		c := s.Client()
		limit := func(bytes string) {
			check(t, c.Admin().SetTopicConfigs(t.Context(), target, map[string]string{"max.message.bytes": bytes}))
		}
		createTopics(t, c, "other", 1, 127) // which leaves each scheduler 512 KiB to read ahead
		createTopics(t, c, target, 1, 1)
		large := strings.Repeat("x", 600_000)
		s.Publish(keyed("last", 8*time.Second), keyed("l2"+large, 7*time.Second), keyed("l1"+large, 6*time.Second),
			delayed("first", 5*time.Second))
		limit("1000")
		time.Sleep(10 * time.Second)
		check(t, holds(t, c, target, "first")())
		limit("1000000")
		s.Await(time.Minute, func() error { return emptied(t.Context(), c, staging) })
		check(t, holds(t, c, target, "first", "l1"+large, "l2"+large, "last")())
	}, sim.Nodes(1))
}
