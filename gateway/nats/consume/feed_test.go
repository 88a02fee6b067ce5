package consume

import (
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/wal/record"
)

func TestPositionOwesEachAnnouncedRecordOnce(t *testing.T) {
	news := func(epoch int32, from, end int64) tailNews { return tailNews{Epoch: epoch, From: from, End: end} }
	for name, c := range map[string]struct {
		heard []tailNews
		want  []span
	}{
		"a reminder first":           {[]tailNews{news(1, 5, 5)}, nil},
		"a lost announcement":        {[]tailNews{news(1, 5, 6), news(1, 8, 9)}, []span{{5, 9}}},
		"a reminder after a loss":    {[]tailNews{news(1, 5, 6), news(1, 8, 8)}, []span{{5, 8}}},
		"a new leader that repeats":  {[]tailNews{news(1, 5, 8), news(2, 6, 9)}, []span{{5, 9}}},
		"a late former leader":       {[]tailNews{news(1, 5, 6), news(2, 8, 9), news(1, 6, 8)}, []span{{5, 9}}},
		"an overtaken beginning":     {[]tailNews{news(2, 8, 9), news(1, 5, 6), news(1, 6, 8)}, []span{{8, 9}, {5, 8}}},
		"a log that lost its end":    {[]tailNews{news(1, 5, 9), news(2, 0, 2)}, []span{{0, 2}}},
		"records that a leader sent": {[]tailNews{news(1, 5, 6), {End: 8, Sent: true}, news(1, 8, 9)}, []span{{5, 6}, {8, 9}}},
	} {
		p := newPosition(c.heard[0])
		for _, one := range c.heard {
			p.hear(one)
		}
		if !slices.Equal(p.owed, c.want) {
			t.Errorf("%s: got %v, want %v", name, p.owed, c.want)
		}
	}
}

// subscribeCrowd returns that many subscriptions to the tail of t.
func (w *testNode) subscribeCrowd(size int) (all []*nats.Subscription) {
	w.Helper()
	for range size {
		s, err := w.conn.SubscribeSync(protocol.TailSubject("t"))
		if err != nil {
			w.Fatal(err)
		}
		all = append(all, s)
	}
	if err := w.conn.FlushTimeout(patience); err != nil {
		w.Fatal(err)
	}
	return all
}

func (w *testNode) wantOffsets(s *nats.Subscription, want ...int) {
	w.Helper()
	for _, offset := range want {
		m, err := s.NextMsg(patience)
		if err != nil {
			w.Fatalf("got %v, want offset %d", err, offset)
		}
		if got := m.Header.Get(protocol.OffsetHeader); got != strconv.Itoa(offset) {
			w.Fatalf("got offset %s, want %d", got, offset)
		}
	}
}

// The clock stands still, so no timer is involved.
func TestFeedSendsALoneRecordToACrowdAtOnce(t *testing.T) {
	w := newTestNode(t)
	crowd := w.subscribeCrowd(crowdSize)
	w.api.TailPosition(msg.TopicPartition{Topic: testTopic})
	for offset := range 3 {
		w.partition.put("lone")
		poll.Until(t, "the record arrives", func() bool {
			w.clock.Advance(0)
			queued, _, _ := crowd[0].Pending() // an error means that the subscription is closed
			return queued > 0
		})
		for _, s := range crowd {
			w.wantOffsets(s, offset)
		}
	}
}

func TestFeedContinuesWithinABatchOfSeveralPortions(t *testing.T) {
	w := newTestNode(t)
	tail := w.subscribeCrowd(1)[0]
	var records []record.Record
	var want []int
	for offset := range 3 * paceBytes / 200 { // most of a message is its header
		records, want = append(records, record.Record{Value: fmt.Append(nil, offset)}), append(want, offset)
	}
	w.partition.append(record.Build(records, time.UnixMilli(1)))
	poll.Until(t, "the records arrive", func() bool {
		w.clock.Advance(tailCheckInterval)
		queued, _, _ := tail.Pending() // an error means that the subscription is closed
		return queued >= len(want)
	})
	w.wantOffsets(tail, want...)
}

func TestLeaderDoesNotWaitForAFeed(t *testing.T) {
	w := newTestNode(t)
	tail := w.subscribeCrowd(1)[0]
	w.partition.setBroken(true)
	w.partition.put("a")
	w.partition.put("b")
	poll.Until(t, "the leader could move", func() bool {
		next, _ := w.api.TailPosition(msg.TopicPartition{Topic: testTopic})
		return next == 2
	})
	w.partition.setBroken(false)
	poll.Until(t, "the feed catches up", func() bool {
		w.clock.Advance(tailCheckInterval)
		queued, _, _ := tail.Pending() // an error means that the subscription is closed
		return queued > 0
	})
	w.wantOffsets(tail, 0, 1)
}

func TestTailWithOnlyLocalSubscribersSendsNothingOnTheBus(t *testing.T) {
	w := newTestNode(t)
	const last = "troupe.news.last"
	var first atomic.Pointer[string]
	if err := w.server.Subscribe("troupe.news.>", func(subject string, _ []byte) { first.CompareAndSwap(nil, &subject) }); err != nil {
		t.Fatal(err)
	}
	w.subscribeCrowd(1)
	w.partition.put("a")
	poll.Until(t, "the record is announced", func() bool {
		next, _ := w.api.TailPosition(msg.TopicPartition{Topic: testTopic})
		return next == 1
	})
	if err := w.server.Publish(last, nil); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "a message arrives", func() bool { return first.Load() != nil })
	if got := *first.Load(); got != last {
		t.Errorf("got a message on %s, want none before the one on %s", got, last)
	}
}

// splitBus has a queue group on several nodes while split is set.
type splitBus struct {
	Bus
	split *atomic.Bool
}

func (b splitBus) SplitsQueueGroup(string) bool { return b.split.Load() }

func TestRecordsThatALeaderSendsItselfLetAnnouncedOnesArriveFirst(t *testing.T) {
	w := newTestNode(t)
	w.subscribeCrowd(1)
	awaitPosition := func(want int64, step time.Duration) {
		poll.Until(t, "the leader has passed the record on", func() bool {
			w.clock.Advance(step)
			next, _ := w.api.TailPosition(msg.TopicPartition{Topic: testTopic})
			return next == want
		})
	}
	w.partition.put("announced")
	awaitPosition(1, 0)
	announced := w.clock.Now()
	w.splitsQueueGroup.Store(true)
	w.partition.put("sent")
	awaitPosition(2, feedsHeadStart/25)
	if got := w.clock.Now().Sub(announced); got < feedsHeadStart {
		t.Errorf("got a head start of %v for the feeds, want %v", got, feedsHeadStart)
	}
}

func TestTailReportsDeletedRecordsWithItsNextRecord(t *testing.T) {
	for _, leaderSends := range []bool{false, true} {
		t.Run(fmt.Sprint("the leader sends: ", leaderSends), func(t *testing.T) {
			w := newTestNode(t)
			w.splitsQueueGroup.Store(leaderSends)
			tail := w.subscribeCrowd(1)[0]
			w.api.TailPosition(msg.TopicPartition{Topic: testTopic})
			for _, step := range []struct {
				deleted         int
				offset, missing string
			}{{0, "0", ""}, {3, "4", "1"}, {0, "5", ""}, {1, "7", "6"}} {
				w.partition.putDeleted(step.deleted)
				w.partition.put("kept")
				poll.Until(t, "the record arrives", func() bool {
					w.clock.Advance(tailCheckInterval)
					queued, _, _ := tail.Pending() // an error means that the subscription is closed
					return queued > 0
				})
				m, err := tail.NextMsg(patience)
				if err != nil || m.Header.Get(protocol.OffsetHeader) != step.offset || m.Header.Get("Troupe-Missing") != step.missing {
					t.Fatalf("got %+v and %v, want offset %s with Troupe-Missing %q", m, err, step.offset, step.missing)
				}
			}
		})
	}
}
