//go:build e2e

//troupe:simulated

package queues

import (
	"encoding/json"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/ops/overview"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

func (s shop) set(kind kmsg.ConfigResourceType, name string, pairs ...string) {
	resp, err := setConfigs(kind, name, pairs...).RequestWith(s.Context(), s.kafka)
	must(s.T, err)
	must(s.T, kerr.ErrorForCode(resp.Resources[0].ErrorCode))
}

// drain takes n records, up to each at a time.
func (s shop) drain(m *member, n, each int, outcome func(job) int8) {
	for deadline := time.Now().Add(patience); n > 0; {
		jobs, _, err := m.fetch(int32(min(n, each)), time.Second)
		if err != nil || time.Now().After(deadline) {
			s.Fatalf("got %v, want %d more records", err, n)
		}
		must(s.T, m.acknowledge(jobs, outcome))
		n -= len(jobs)
	}
}

func releaseBad(j job) int8 {
	if string(j.Key) == "bad" {
		return release
	}
	return accept
}

// withBad returns n records, of which the first bad of each period have the key bad.
func withBad(n, bad, period int) []*kgo.Record {
	records := numbered(n)
	for i, r := range records {
		if i%period < bad {
			r.Key = []byte("bad")
		}
	}
	return records
}

func failingKeyIsNamedAndStopsNoOther(s shop) {
	s.open(nil, "share.ordering", "key", "share.retry.backoff.ms", "3600000")
	s.publish(withBad(20_000, 1, 2)...)
	m := s.member("a")
	s.drain(m, 10_001, 200, releaseBad)
	awaitExplanation(s.T, s.cluster, s.name, `the key "bad" has 9999 records behind offset 0 of `+s.name+":0, which has failed 1 time")
	s.deleteBefore(19_996)
	must(s.T, m.acknowledge(s.take(m, 10, "19996:1"), all(accept)))
	must(s.T, m.acknowledge(s.take(m, 10, "19998:1"), all(accept)))
	awaitExplanation(s.T, s.cluster, s.name, "has no lag; it has lost 9998 records")
}

func compactedRetryFreesItsKey(s shop) {
	s.open([]string{"cleanup.policy", "compact", "segment.ms", "1", "min.cleanable.dirty.ratio", "0", "max.compaction.lag.ms", "100"},
		"share.ordering", "key", "share.retry.backoff.ms", "3600000")
	s.publish(numbered(1)...)
	m := s.member("a")
	must(s.T, m.acknowledge(s.take(m, 1, "0:1"), all(release)))
	poll.NoError(s.T, func() error {
		s.publish(numbered(1)...) // the active segment is not compacted
		if jobs, _, err := m.fetch(1, time.Second); len(jobs) == 0 || jobs[0].Offset == 0 {
			return fmt.Errorf("got %v and %v, want a later record of the key", jobs, err)
		}
		return nil
	})
}

func limitsAreRaisedWithoutARestart(s shop) {
	const attempts = 30
	configs := []string{"share.record.lock.duration.ms", "43200000", "share.delivery.count.limit", fmt.Sprint(attempts)}
	if err := s.configure(configs...); !errors.Is(err, kerr.InvalidConfig) {
		s.Fatalf("got %v, want INVALID_CONFIG", err)
	}
	s.set(kmsg.ConfigResourceTypeBroker, "", "group.share.max.record.lock.duration.ms", "43200000",
		"group.share.max.delivery.count.limit", "250")
	s.open(nil, configs...)
	s.publish(numbered(1)...)
	s.drain(s.member("a"), attempts, 1, all(release))
	s.awaitLag(0)
}

func TestQueueWithoutWorkersWarnsOfRetentionAndCountsItsLossOnce(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Set("offsets.topic.num.partitions", "1"), cluster.Set("log.retention.check.interval.ms", "200"),
		cluster.IdleAfter(2*time.Second))
	awaitMetric := func(name string, least, most float64) {
		poll.NoError(t, func() error {
			if got := metric(t, c, name); got < least || got > most {
				return fmt.Errorf("got %s %v, want %v to %v", name, got, least, most)
			}
			return nil
		})
	}
	old := shop{t, c, connectKafka(t, c, kgo.ProducerBatchCompression(kgo.NoCompression())), "old"}
	large := shop{t, c, old.kafka, "large"}
	old.open([]string{"retention.ms", "36000000"})
	large.open([]string{"retention.bytes", "115000"})
	records := numbered(100)
	for i, r := range records {
		r.Timestamp = time.Now().Add(time.Duration(i/60-8) * time.Hour)
	}
	old.publish(records...)
	large.publish(numbered(1000)...)
	old.reset(1)
	large.reset(0)
	awaitExplanation(t, c, "old", "retention will soon delete about 59 unfinished records: raise that of old")
	awaitMetric("troupe_share_expiring_records", 59+200, 59+600)

	old.set(kmsg.ConfigResourceTypeTopic, "old", "retention.ms", "3600000")
	old.set(kmsg.ConfigResourceTypeTopic, "large", "retention.bytes", "-1")
	awaitMetric("troupe_share_lost_total", 99, 99)
	awaitMetric("troupe_share_expiring_records", 0, 0)
	old.publish(numbered(1)...)
	old.drain(old.member("a"), 1, 1, all(accept))
	awaitExplanation(t, c, "old", "has no lag; it has lost 99 records")
	awaitMetric("troupe_share_lost_total", 99, 99)
}

func TestQueueDeletesOnlyTheJobsThatAllItsGroupsHaveFinished(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Set("offsets.topic.num.partitions", "2"), cluster.Set("log.retention.check.interval.ms", "100"))
	s := shop{t, c, connectKafka(t, c), "kept"}
	admin := kadm.NewClient(s.kafka)
	awaitLogStart := func(want int64) {
		poll.NoError(t, func() error {
			starts, err := admin.ListStartOffsets(t.Context(), s.name)
			if got, _ := starts.Lookup(s.name, 0); err != nil || got.Offset != want {
				return fmt.Errorf("got the log start %d and the error %v, want %d", got.Offset, err, want)
			}
			return nil
		})
	}
	s.open([]string{"retention.ms", "-1", "finished.retention.ms", "0"})
	s.publish(numbered(10)...)
	audit := kadm.Offsets{}
	audit.AddOffset(s.name, 0, 3, -1)
	must(t, overview.SetShareStarts(t.Context(), admin, "audit", audit))
	s.reset(6)
	awaitLogStart(3)
	poll.NoError(t, func() error {
		_, err := admin.DeleteGroup(t.Context(), "audit")
		return err
	})
	awaitLogStart(6)
	s.drain(s.member("a"), 4, 1, all(accept))
	awaitLogStart(10)
}

func TestGroupForWhichATopicKeepsItsJobsBeginsWithTheOldest(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Nodes(1), cluster.Room(0), cluster.Set("offsets.topic.num.partitions", "1"))
	s := shop{t, c, connectKafka(t, c), "kept"}
	createTopic(t, c, s.name, 1, 1, "retention.ms", "-1", "finished.retention.ms", "0")
	s.publish(numbered(2)...)
	s.reset()
	s.take(s.member("a"), 10, "0:1 1:1")
}

// A stall of a second ends a handover, so this may be repeated. The simulator's test is strict.
func TestLocksOfHTTPWorkersOutlastARollingRestart(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Set("offsets.topic.num.partitions", "1"),
		cluster.Set("group.share.max.record.lock.duration.ms", "3600000"))
	for attempt := range 3 {
		err := holdJobsThroughRestarts(shop{t, c, connectKafka(t, c), fmt.Sprint("jobs", attempt)})
		if err == nil {
			return
		}
		t.Log(err)
	}
	t.Error("got lost locks in each attempt, want none")
}

func holdJobsThroughRestarts(s shop) (failure error) {
	const jobs = 60
	must(s.T, s.configure("share.auto.offset.reset", "earliest", "share.record.lock.duration.ms", "3600000"))
	createTopic(s.T, s.cluster, s.name, partitions, 3)
	s.publish(numbered(jobs)...)
	var held []struct{ Receipt string }
	take := func(n *cluster.Node) error {
		var got struct{ Jobs []struct{ Receipt string } }
		body, err := request(n, "POST", "/queues/"+s.name+"/take/"+s.name+"?limit=7")
		err = errors.Join(err, json.Unmarshal(body, &got))
		held = append(held, got.Jobs...)
		if len(held) < jobs {
			return fmt.Errorf("got %d jobs and %v, want %d", len(held), err, jobs)
		}
		return nil
	}
	poll.NoError(s.T, func() error { return take(s.cluster.Node(1)) })
	for _, n := range s.cluster.All() {
		stopped := make(chan error, 1)
		go func() { stopped <- n.Stop() }()
		for ; len(stopped) == 0; time.Sleep(10 * time.Millisecond) {
			must(s.T, take(s.cluster.Node(n.ID%3+1)))
		}
		must(s.T, <-stopped)
		n.Start()
	}
	for _, j := range held {
		_, err := request(s.cluster.Node(1), "POST", "/queues/"+s.name+"/accept/"+j.Receipt)
		failure = errors.Join(failure, err)
	}
	return failure
}
