package consume

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/wal/record"
)

func TestPositionOwesEachAnnouncedRecordOnce(t *testing.T) {
	news := func(epoch int32, from, end int64) tailNews { return tailNews{Epoch: epoch, From: from, End: end} }
	for name, c := range map[string]struct {
		heard []tailNews
		want  [][2]int64
	}{
		"a reminder first":           {[]tailNews{news(1, 5, 5)}, nil},
		"a lost announcement":        {[]tailNews{news(1, 5, 6), news(1, 8, 9)}, [][2]int64{{5, 9}}},
		"a reminder after a loss":    {[]tailNews{news(1, 5, 6), news(1, 8, 8)}, [][2]int64{{5, 8}}},
		"a new leader that repeats":  {[]tailNews{news(1, 5, 8), news(2, 6, 9)}, [][2]int64{{5, 9}}},
		"a late former leader":       {[]tailNews{news(1, 5, 6), news(2, 8, 9), news(1, 6, 8)}, [][2]int64{{5, 9}}},
		"an overtaken beginning":     {[]tailNews{news(2, 8, 9), news(1, 5, 6), news(1, 6, 8)}, [][2]int64{{8, 9}, {5, 8}}},
		"a log that lost its end":    {[]tailNews{news(1, 5, 9), news(2, 0, 2)}, [][2]int64{{0, 2}}},
		"records that a leader sent": {[]tailNews{news(1, 5, 6), {End: 8, Sent: true}, news(1, 8, 9)}, [][2]int64{{5, 6}, {8, 9}}},
	} {
		var p position
		for _, one := range c.heard {
			p.hear(one, nil)
		}
		var got [][2]int64
		for _, s := range p.owed {
			got = append(got, [2]int64{s.next, s.end})
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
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

// remoteMembers adds members of queue groups at other nodes.
type remoteMembers struct {
	Bus
	members *atomic.Pointer[[]bus.QueueMembers]
}

func (b remoteMembers) QueueMembers(subject string) []bus.QueueMembers {
	all := b.Bus.QueueMembers(subject)
	if remote := b.members.Load(); remote != nil && subject == protocol.TailSubject("t") {
		all = append(all, *remote...)
	}
	return all
}

// joinGroup subscribes as a member of a queue group that has that many members at another node.
func (w *testNode) joinGroup(group string, remote int) *nats.Subscription {
	w.Helper()
	s, err := w.conn.QueueSubscribeSync(protocol.TailSubject("*"), group)
	if err = errors.Join(err, w.conn.FlushTimeout(patience)); err != nil {
		w.Fatal(err)
	}
	if remote > 0 {
		known := cmp.Or(w.remoteMembers.Load(), new([]bus.QueueMembers))
		w.remoteMembers.Store(new(append(slices.Clone(*known), bus.QueueMembers{Group: group, Node: 2, Count: remote})))
	}
	return s
}

func TestPartsOfAGroupsNodesHaveEachRecordOnceAndAreProportional(t *testing.T) {
	members := []bus.QueueMembers{{Node: 1, Count: 1}, {Node: 3, Count: 6}, {Node: 4, Count: 3}}
	for _, stride := range []int64{1, 2, 10} {
		got := map[msg.NodeID]int{}
		for i := range int64(1000) {
			owners := slices.DeleteFunc([]msg.NodeID{1, 2, 3, 4}, func(n msg.NodeID) bool { return !partAt(members, n).has(7, i*stride) })
			if len(owners) != 1 {
				t.Fatalf("offset %d: got the nodes %v, want one", i*stride, owners)
			}
			got[owners[0]]++
		}
		for _, m := range members {
			if want := 100 * m.Count; got[m.Node] < want-10 || got[m.Node] > want+10 {
				t.Errorf("every %d offsets, node %d: got %d records, want about %d", stride, m.Node, got[m.Node], want)
			}
		}
	}
}

func TestFeedSendsEachQueueGroupItsPartAndOthersAllRecords(t *testing.T) {
	large, err := largeKeyBatch()
	if err != nil {
		t.Fatal(err)
	}
	long := record.Build(slices.Repeat([]record.Record{{Value: make([]byte, 200)}}, 5000), time.UnixMilli(1))
	for name, batch := range map[string]record.Batch{"several portions": long, "a large batch": large} {
		t.Run(name, func(t *testing.T) {
			w := newTestNode(t)
			parts := map[*nats.Subscription]part{w.subscribeCrowd(1)[0]: wholePart, w.joinGroup("here", 0): wholePart,
				w.joinGroup("half", 1): {0, 1, 2}, w.joinGroup("another", 1): {0, 1, 2}, w.joinGroup("third", 2): {0, 1, 3}}
			w.partition.append(slices.Clone(batch))
			for range 10 {
				w.partition.put("after")
			}
			for s, p := range parts {
				var want []int
				for offset := range int(batch.LastOffset()) + 11 {
					if p.has(0, int64(offset)) {
						want = append(want, offset)
					}
				}
				poll.Until(t, "the records arrive", func() bool {
					w.clock.Advance(tailCheckInterval)
					queued, _, _ := s.Pending() // an error means that the subscription is closed
					return queued >= len(want)
				})
				w.wantOffsets(s, want...)
			}
		})
	}
}

func TestQueueGroupIsNotifiedOfDeletedRecordsWithItsNextRecord(t *testing.T) {
	w := newTestNode(t)
	tail, member := w.subscribeCrowd(1)[0], w.joinGroup("half", 1)
	w.api.TailPosition(msg.TopicPartition{Topic: testTopic})
	for _, deleted := range []int{0, 3} {
		w.partition.putDeleted(deleted)
		w.partition.put("kept")
		w.partition.put("kept")
		for _, s := range []*nats.Subscription{tail, member} {
			poll.Until(t, "the records arrive", func() bool {
				w.clock.Advance(tailCheckInterval)
				queued, _, _ := s.Pending() // an error means that the subscription is closed
				return queued >= map[*nats.Subscription]int{tail: 2, member: 1}[s]*(1+deleted/3)
			})
		}
	}
	w.wantOffsets(tail, 0, 1)
	w.wantOffsets(member, 0)
	for _, s := range []*nats.Subscription{tail, member} {
		if m, err := s.NextMsg(patience); err != nil || m.Header.Get(protocol.MissingHeader) != "2" {
			t.Errorf("queue %q: got %+v and %v, want Troupe-Missing 2", s.Queue, m, err)
		}
	}
}

func TestTailReportsDeletedRecordsWithItsNextRecord(t *testing.T) {
	for _, leaderSends := range []bool{false, true} {
		t.Run(fmt.Sprint("the leader sends: ", leaderSends), func(t *testing.T) {
			w := newTestNode(t)
			if leaderSends {
				w.image.Store(metadatatest.AtLevel(t, feedsLevel-1).Topic("t", testTopic, 1).Image())
			}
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
