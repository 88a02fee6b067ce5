package consume

import (
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/poll"
)

// A reader that sends the records itself is restarted after a panic, and continues its tail.
func TestTailSurvivesPanic(t *testing.T) {
	w := newTestNode(t)
	w.image.Store(metadatatest.AtLevel(t, feedsLevel-1).Topic("t", testTopic, 1).Image())
	tail, err := w.conn.SubscribeSync(protocol.TailSubject("t"))
	if err != nil {
		t.Fatal(err)
	}
	if err := w.conn.FlushTimeout(patience); err != nil {
		t.Fatal(err)
	}
	w.partition.put("a")
	for received := false; !received; {
		w.clock.Advance(tailCheckInterval)
		_, err := tail.NextMsg(5 * time.Millisecond)
		received = err == nil
	}
	w.partition.setBroken(true)
	w.partition.put("b")
	for w.api.o.System.Stats().Restarts == 0 {
		w.clock.Advance(tailCheckInterval)
	}
	w.partition.setBroken(false)
	for late := time.Now().Add(patience); time.Now().Before(late); {
		w.partition.put("c")
		w.clock.Advance(tailCheckInterval)
		if m, err := tail.NextMsg(5 * time.Millisecond); err == nil && string(m.Data) == "c" {
			return
		}
	}
	t.Error("the tail is silent")
}

func TestTailWaitsForRecordsThatAreNotReadableYet(t *testing.T) {
	w := newTestNode(t)
	tail, err := w.conn.SubscribeSync(protocol.TailSubject("t"))
	if err != nil {
		t.Fatal(err)
	}
	if err := w.conn.FlushTimeout(patience); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"a", "b", "c"} {
		w.partition.put(want)
		for late := time.Now().Add(patience); ; {
			w.clock.Advance(tailCheckInterval)
			if m, err := tail.NextMsg(5 * time.Millisecond); err == nil && string(m.Data) == want {
				break
			} else if time.Now().After(late) {
				t.Fatalf("got no record, want %s", want)
			}
		}
		if want == "a" {
			w.partition.misses.Store(3)
		} else {
			w.partition.lapses.Store(3)
		}
	}
}

func TestTailOfAnUnusedPartitionBeginsWithItsNextRecord(t *testing.T) {
	w := newTestNode(t)
	w.partition.put("before")
	w.unused.Store(true)
	poll.Until(t, "the reader has stopped", func() bool {
		w.clock.Advance(tailCheckInterval)
		w.api.mu.Lock()
		defer w.api.mu.Unlock()
		return len(w.api.readers) == 0
	})
	w.wantTailFromNextRecord()
}

// wantTailFromNextRecord subscribes, and writes to the unused partition before the next check.
func (w *testNode) wantTailFromNextRecord() {
	w.Helper()
	tail, err := w.conn.SubscribeSync(protocol.TailSubject("t"))
	if err != nil {
		w.Fatal(err)
	}
	if err := w.conn.FlushTimeout(patience); err != nil {
		w.Fatal(err)
	}
	w.partition.put("first")
	w.unused.Store(false)
	w.clock.Advance(tailCheckInterval)
	w.partition.put("second")
	if got := string(w.next(tail).Data); got != "first" {
		w.Errorf("got %q, want %q", got, "first")
	}
}

func TestTailOfAPartitionThatNeverHadAReaderBeginsWithItsNextRecord(t *testing.T) {
	id := msg.TopicPartition{Topic: testTopic}
	for name, lead := range map[string]func(*testNode){
		"elected before the API was opened": func(w *testNode) { w.api.Lead(id) },
		"elected before the topic was known": func(w *testNode) {
			image := w.image.Swap(metadata.Empty())
			w.api.LeadershipChanged(id, w.partition.View().State())
			w.image.Store(image)
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTestNode(t)
			w.unused.Store(true)
			w.api.stopReader(id)
			w.partition.put("before")
			lead(w)
			w.wantTailFromNextRecord()
		})
	}
}

func TestTailOfANewLeaderBeginsAtTheLastStableOffsetOfItsElection(t *testing.T) {
	id, elected := msg.TopicPartition{Topic: testTopic}, &msg.State{Role: msg.Leader, Leader: 1, LastStable: 1, HighWatermark: 2, LogEnd: 2}
	for name, lead := range map[string]func(*testNode){
		"elected while the API is open": func(w *testNode) { w.api.LeadershipChanged(id, elected) },
		"elected before the API was opened": func(w *testNode) {
			w.api.o.Starts.LeadershipChanged(1, id, elected)
			w.api.Lead(id)
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTestNode(t)
			w.api.stopReader(id)
			w.partition.put("sent by the former leader")
			w.partition.put("held back by a transaction")
			tail, err := w.conn.SubscribeSync(protocol.TailSubject("t"))
			if err != nil {
				t.Fatal(err)
			}
			if err := w.conn.FlushTimeout(patience); err != nil {
				t.Fatal(err)
			}
			lead(w)
			w.partition.put("later")
			w.clock.Advance(tailCheckInterval)
			if got, want := string(w.next(tail).Data), "held back by a transaction"; got != want {
				t.Errorf("got %q first, want %q", got, want)
			}
		})
	}
}
