package waves

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/mirror/importer"
	"github.com/troupe/troupe/wal/record"
)

// stoppedClock only tells the time.
type stoppedClock struct{ clock.Clock }

func (stoppedClock) Now() time.Time { return time.Unix(0, 0) }

func TestTransactionsFollowTheThroughput(t *testing.T) {
	for name, c := range map[string]struct {
		sent           int
		took, throttle time.Duration
		want           int
	}{
		"fast":      {1 << 20, time.Millisecond, 0, 2 << 20},
		"short":     {100, time.Millisecond, 0, 1 << 20},
		"slow":      {1 << 20, 4 * time.Second, 0, 256 << 10},
		"throttled": {1 << 20, 0, 8 * time.Second, 128 << 10},
		"stalled":   {1 << 20, time.Hour, 0, leastTransactionBytes},
		"large":     {64 << 20, 0, 0, transactionBytes},
	} {
		p := pace{clock: stoppedClock{}, bytes: 1 << 20}
		p.OnBrokerThrottle(kgo.BrokerMetadata{}, c.throttle, true)
		p.measure(c.sent, c.took)
		if p.bytes != c.want {
			t.Errorf("%s: got %d bytes, want %d", name, p.bytes, c.want)
		}
	}
}

func TestFarTimestampDoesNotOverflowInTheClient(t *testing.T) {
	for given, want := range map[int64]int64{-1: -1, 1.8e12: 1.8e12, 1_798_871_000_000_000: 9_223_372_036_854} {
		w := writer{pace: pace{bytes: transactionBytes}}
		err := w.add(t.Context(), &partition{}, &record.Record{Timestamp: given})
		if got := w.queue[0].Timestamp.UnixNano() / 1e6; got != want || err != nil {
			t.Errorf("%d: got %d and %v, want %d", given, got, err, want)
		}
	}
}

func TestWhatTheSourceWouldRejectIsAnObstacle(t *testing.T) {
	now, found := time.Unix(1e9, 0), extremes{oldest: math.MaxInt64}
	found.add(&record.Record{Timestamp: now.Add(-time.Hour).UnixMilli(), Value: make([]byte, 1000)})
	found.add(&record.Record{Timestamp: now.Add(time.Minute).UnixMilli(), Key: []byte{}})
	topic := kadm.TopicDetail{Partitions: kadm.PartitionDetails{0: {Replicas: []int32{1, 2}, ISR: []int32{1}}}}
	for configs, want := range map[string]string{
		"cleanup.policy=delete min.insync.replicas=1 max.message.bytes=1100":    "[]",
		"message.timestamp.after.max.ms=0 message.timestamp.type=LogAppendTime": "[]",
		"cleanup.policy=compact,delete":                                         "has no key",
		"max.message.bytes=1099":                                                "max.message.bytes there to 1100",
		"max.message.bytes=1100 compression.type=gzip":                          "max.message.bytes there to 1198",
		"max.message.bytes=1198 compression.type=gzip":                          "[]",
		"segment.bytes=1024":                                                    "raise segment.bytes",
		"message.timestamp.before.max.ms=3600000":                               "before.max.ms",
		"message.timestamp.after.max.ms=59999":                                  "after.max.ms",
		"message.timestamp.difference.max.ms=60000":                             "difference.max.ms",
		"min.insync.replicas=2":                                                 "in-sync replicas",
		"conditional.writes=key":                                                "conditional.writes=partition",
		"accept.stored.batches=true":                                            "read-only",
	} {
		l := topicLimits{}
		for config := range strings.FieldsSeq(configs) {
			name, value, _ := strings.Cut(config, "=")
			l[name] = kadm.Config{Value: &value}
		}
		if got := fmt.Sprint(append(l.unwritable(topic), l.obstacles("t", found, now)...)); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", configs, got, want)
		}
	}
}

func TestOnlyProgressOfThisHistoryCounts(t *testing.T) {
	id, other := msg.TopicID{1}, msg.TopicID{2}
	progress := func(id msg.TopicID, cluster string) string {
		_, metadata := (&partition{id: id, cluster: cluster, next: 7}).progress()
		return metadata
	}
	released := "back/1 " + id.String() + " 7"
	for name, c := range map[string]struct {
		metadata string
		epoch    int32
		want     string
	}{
		"its own":                      {progress(id, "here"), 3, "7 9 false"},
		"its own, since a restore":     {progress(id, "here"), msg.EpochAfterLoss(3, time.Unix(1.8e9, 0)), "7 9 false"},
		"of the lost cluster":          {progress(id, "lost"), 3, "5 5 true"},
		"of an earlier way back":       {progress(other, "here"), 3, "5 5 false"},
		"of 0.6.0":                     {released, 3, "7 9 false"},
		"of 0.6.0, and then a restore": {released, msg.EpochAfterLoss(3, time.Unix(1.8e9, 0)), "5 5 true"},
	} {
		p := partition{id: id, cluster: "here", shared: 5, restored: msg.FollowsLoss(c.epoch)}
		outdated := p.resume(9, c.metadata)
		if got := fmt.Sprint(p.next, p.written, outdated); got != c.want {
			t.Errorf("%s: got the offsets and the warning %s, want %s", name, got, c.want)
		}
	}
}

func TestResumedWayBackJudgesABacklogByItsTranslatedOffset(t *testing.T) {
	group := importer.Translation{Group: "g", Topic: "t", Here: 40, Source: 42}
	d := &departure{partitions: []*partition{{topic: "t", shared: 10, next: 50}}}
	d.move.Offsets = []importer.Translation{group}
	for sourceStart, want := range map[int64]int64{42: 40, 43: 50} {
		if got := d.deletedBefore(group, sourceStart); got != want {
			t.Errorf("the source starts at %d: got the records before %d deleted, want %d", sourceStart, got, want)
		}
	}
}

// A disk that is rolled back to before a move keeps the id of the topic, whose copy then follows the source past the old progress.
func TestProgressFromBeforeTheMoveDoesNotCount(t *testing.T) {
	p := partition{id: msg.TopicID{1}, cluster: "here", next: 7, written: 9}
	offset, metadata := p.progress()
	p.shared = 10
	if outdated := p.resume(offset, metadata); p.next != 10 || p.written != 10 || outdated {
		t.Errorf("got the offsets %d and %d, and a warning: %t; want 10, 10 and none", p.next, p.written, outdated)
	}
}
