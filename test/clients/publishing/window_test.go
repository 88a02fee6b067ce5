//go:build e2e

package publishing

import (
	"errors"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

func TestIDOfAMessageWithASCIIHeadersCountsWhenItIsPublishedAgain(t *testing.T) {
	t.Parallel()
	h := newTestNode(t)
	h.topic("t", 1, nil)
	h.publish(message("troupe.t", "x", protocol.MessageID, "é1"))
	consumed := message("troupe.t", "x", protocol.EncodedHeader, "TmF0cy1Nc2ctSWQ= w6kx", protocol.OffsetHeader, "0")
	if got := h.publish(consumed); !got.Duplicate {
		t.Errorf("got %+v, want a duplicate", got)
	}
}

// A message with an id is stored once, however often it is published.
func TestMessageWithIDIsStoredOnce(t *testing.T) {
	t.Parallel()
	h := newTestNode(t)
	h.topic("t", 1, pair("compression.type", "lz4"))
	send := func(id string) model.Ack { return h.publish(message("troupe.t", "x"+id, protocol.MessageID, id)) }
	first := send("a")
	if again := send("a"); again.Offset != first.Offset || !again.Duplicate || again.Timestamp != first.Timestamp {
		t.Errorf("first %+v, again %+v", first, again)
	}
	if other := send("b"); other.Offset != 1 || other.Duplicate {
		t.Errorf("another id: %+v", other)
	}
	h.publish(message("troupe.t", "no id"))
	h.stop()
	h.start()
	for offset, id := range []string{"a", "b"} {
		if again := send(id); again.Offset != int64(offset) || !again.Duplicate {
			t.Errorf("after a restart, %s: %+v", id, again)
		}
	}
	if other := send("c"); other.Offset != 3 || other.Duplicate {
		t.Errorf("a new id after a restart: %+v", other)
	}
}

// Copies that arrive at the same time are stored as one message, and each is answered.
func TestConcurrentCopiesAreStoredOnce(t *testing.T) {
	t.Parallel()
	h := newTestNode(t)
	h.topic("t", 3, nil)
	inbox := h.nats.NewInbox()
	answers, err := h.nats.SubscribeSync(inbox)
	if err != nil {
		t.Fatal(err)
	}
	const ids, copies = 20, 10
	for i := range ids * copies {
		m := message("troupe.t", "x", protocol.MessageID, strconv.Itoa(i%ids))
		m.Reply = inbox
		if err := h.nats.PublishMsg(m); err != nil {
			t.Fatal(err)
		}
	}
	for range ids * copies {
		if m, err := answers.NextMsg(patience); err != nil || m.Header.Get(protocol.ErrorName) != "" {
			t.Fatalf("%v, %v", m, err)
		}
	}
	if end := h.end("t", 0) + h.end("t", 1) + h.end("t", 2); end != ids {
		t.Errorf("%d messages are %d records", ids, end)
	}
}

// A message whose id has left the window is stored again. A window of size 0 finds no duplicates.
func TestIDsOutsideTheWindowAreStoredAgain(t *testing.T) {
	t.Parallel()
	h := newTestNode(t)
	h.topic("few", 1, pair("message.id.window.count", "3"))
	h.topic("short", 1, pair("message.id.window.ms", "0"))
	h.topic("none", 1, pair("message.id.window.count", "0"))
	send := func(topic, id string) model.Ack {
		return h.publish(message("troupe."+topic, "x", protocol.MessageID, id))
	}
	for _, topic := range []string{"short", "none"} {
		if send(topic, "a"); topic == "short" {
			for !passes(send, topic) { // a millisecond must pass
			}
		}
		if again := send(topic, "b"); again.Duplicate {
			t.Errorf("%s: %+v", topic, again)
		}
	}
	if again := send("none", "a"); again.Duplicate {
		t.Errorf("none: %+v", again)
	}
	for i := range 4 {
		send("few", strconv.Itoa(i))
	}
	if again := send("few", "3"); !again.Duplicate {
		t.Errorf("the last of few: %+v", again)
	}
	if again := send("few", "0"); again.Duplicate {
		t.Errorf("the first of few: %+v", again)
	}
}

func passes(send func(topic, id string) model.Ack, topic string) bool {
	return !send(topic, "a").Duplicate
}

// The leader reads the ids from the log when it gets the first message with one. Then two transactions have ended, and two are open.
func TestIDInTransactionCountsOnceItIsCommitted(t *testing.T) {
	t.Parallel()
	h := newTestNode(t)
	h.topic("t", 1, nil)
	end := map[string]func(commit bool){}
	for _, id := range []string{"aborted", "committed", "aborted later", "committed later"} {
		tx := h.initTransactions(id)
		subject, payload, headers := inTransaction(tx, "t", id, 0)
		h.publish(message(subject, payload, append(headers, protocol.MessageID, id)...))
		end[id] = func(commit bool) {
			ended := model.EndedTransaction{Transaction: tx, Commit: commit}
			if _, err := ask[model.Producer](h, protocol.EndTransaction, ended); err != nil {
				t.Fatal(err)
			}
		}
	}
	send := func(id string) (model.Ack, error) {
		return publish(h.nats, message("troupe.t", id+" again", protocol.MessageID, id))
	}
	expect := func(id string, duplicate bool) {
		t.Helper()
		if ack, err := send(id); err != nil || ack.Duplicate != duplicate {
			t.Errorf("%s: got %+v, %v, want duplicate=%v", id, ack, err, duplicate)
		}
	}
	end["aborted"](false)
	end["committed"](true)
	h.awaitCommitted("t", "committed")
	expect("aborted", false)
	expect("committed", true)
	var failure *model.Error
	if ack, err := send("aborted later"); !errors.As(err, &failure) || !failure.Retriable || failure.Name != "CONCURRENT_TRANSACTIONS" {
		t.Errorf("an id in an open transaction: got %+v, %v, want a retriable CONCURRENT_TRANSACTIONS", ack, err)
	}
	end["aborted later"](false)
	end["committed later"](true)
	h.awaitCommitted("t", "committed", "committed later", "aborted again")
	expect("committed later", true)
	expect("aborted later", false)
	expect("aborted", true)
}

// A retry is recognised after its record was deleted, until the next leader reads the ids from the log.
func TestIDOfDeletedRecordCountsUntilRestart(t *testing.T) {
	t.Parallel()
	h := newTestNode(t)
	h.topic("t", 1, nil)
	send := func() model.Ack { return h.publish(message("troupe.t", "x", protocol.MessageID, "a")) }
	send()
	deleted, err := h.admin.DeleteRecords(t.Context(), kadm.Offsets{"t": {0: {Topic: "t", At: 1}}})
	if err = errors.Join(err, deleted.Error()); err != nil {
		t.Fatal(err)
	}
	if got := send(); !got.Duplicate {
		t.Errorf("got %+v, want a duplicate", got)
	}
	h.stop()
	h.start()
	if got := send(); got.Duplicate || got.Offset != 1 {
		t.Errorf("after a restart: got %+v, want a new record at offset 1", got)
	}
}
