package consume

import (
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
)

func (w *testNode) wantRecord(sub *nats.Subscription, want string) {
	w.Helper()
	if got := string(w.next(sub).Data); got != want {
		w.Errorf("got %s, want the record %s", got, want)
	}
}

func TestFetchIsServedWhileAnUnusedReaderStops(t *testing.T) {
	for name, stop := range map[string]func(w *testNode, r *reader, fetch func()){
		"queued before": func(w *testNode, r *reader, fetch func()) {
			w.api.mu.Lock() // which the reader needs to stop
			defer w.api.mu.Unlock()
			_ = r.ref.Post(partitionIdle{})
			fetch()
		},
		"posted afterwards": func(w *testNode, r *reader, fetch func()) {
			w.await("the reader stops", func() bool { return r.ref.Post(partitionIdle{}) != nil })
			fetch()
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTestNode(t)
			w.partition.put("a")
			r, sub := w.api.localReader(msg.TopicPartition{Topic: testTopic}), w.inbox()
			stop(w, r, func() { r.receiveFetch(&wire.Message{Reply: []byte(sub.Subject), Payload: []byte(`{"offset":0}`)}) })
			w.wantRecord(sub, "a")
		})
	}
}

func TestWaitingFetchesOutlastAnElection(t *testing.T) {
	w := newTestNode(t)
	fetch := func(body string) *nats.Subscription { return w.send(protocol.FetchSubject("t", 0), body) }
	early, batches := fetch(`{"from":"latest","wait_ms":60000}`), fetch(`{"offset":0,"wait_ms":60000,"format":"batches"}`)
	w.await("both fetches wait", func() bool { return w.broker.Reader().Waiting() == 2 })
	w.partition.moveTo(msg.NoNode)
	w.api.LeadershipChanged(msg.TopicPartition{Topic: testTopic}, w.partition.View().State())
	late := fetch(`{"offset":0,"wait_ms":60000}`)
	// The clock stands still here, so the election ends in time on any machine.
	for want, sub := range map[string]*nats.Subscription{"NOT_LEADER_OR_FOLLOWER": batches, "LEADER_NOT_AVAILABLE": fetch(`{"offset":0}`)} {
		if m, err := sub.NextMsg(patience); err != nil || m.Header.Get(protocol.ErrorName) != want {
			t.Fatalf("got %v, %v, want %s", m, err, want)
		}
	}
	w.partition.put("a")
	w.partition.moveTo(1)
	w.wantRecord(early, "a")
	w.wantRecord(late, "a")
}

func TestFetchAtAFormerLeaderThatStillSubscribesGetsAResponse(t *testing.T) {
	w := newTestNode(t)
	id, sub := msg.TopicPartition{Topic: testTopic}, w.inbox()
	w.api.Lead(id)
	w.partition.moveTo(msg.NoNode)
	w.api.LeadershipChanged(id, w.partition.View().State())
	w.api.o.HasSubscribers = func(subject string) bool { return subject == protocol.LeaderFetchSubject("t", 0) }
	w.api.ReceiveFetch(&wire.Message{Subject: []byte(protocol.FetchSubject("t", 0)), Reply: []byte(sub.Subject),
		Payload: []byte(`{"offset":0}`)})
	if got, want := w.next(sub).Header.Get(protocol.ErrorName), "NOT_LEADER_OR_FOLLOWER"; got != want {
		t.Errorf("got the error %q, want %s", got, want)
	}
}
