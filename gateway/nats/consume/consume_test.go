package consume

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/groups"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/poll"
)

func TestMissingLeaderIsReportedAtOnce(t *testing.T) {
	w := newTestNode(t)
	w.partition.moveTo(msg.NoNode)
	m, err := w.conn.Request(protocol.GroupSubject("g", protocol.VerbSeek),
		[]byte(`{"positions":[{"topic":"t","partition":0,"from":"earliest"}]}`), patience)
	if err != nil {
		t.Fatal(err)
	}
	var answer model.OffsetsAnswer
	if err := json.Unmarshal(m.Data, &answer); err != nil {
		t.Fatal(err)
	}
	if len(answer.Offsets) != 1 || answer.Offsets[0].Error == nil || answer.Offsets[0].Error.Name != "NOT_LEADER_OR_FOLLOWER" {
		t.Errorf("%s", m.Data)
	}
}

// Requests that arrive faster than they can be decoded are refused. Otherwise the NATS server would drop the connection
// that serves all clients.
func TestExcessRequestsAreRefused(t *testing.T) {
	w := newTestNode(t)
	answers, err := w.conn.SubscribeSync("_INBOX.commits")
	if err != nil {
		t.Fatal(err)
	}
	resume := w.stallDecoding()
	large := fmt.Sprintf(`{"offsets":[{"topic":"t","offset":1,"metadata":%q}]}`, strings.Repeat("m", 512<<10))
	const commits = 60 // more than the server queues
	for n := range commits {
		if err := w.conn.PublishRequest(protocol.GroupSubject("g", protocol.VerbCommit), "_INBOX.commits", []byte(large)); err != nil {
			t.Fatal(err)
		}
		// A fetch arrives on the same connection of the gateway, behind the commit.
		if _, err := w.conn.Request(protocol.FetchSubject("t", 0), []byte(`{"offset":0,"max_records":-1}`), patience); err != nil {
			t.Fatalf("fetch behind commit %d: got %v, want the connection to be read", n, err)
		}
	}
	resume()
	byError := map[string]int{}
	for n := range commits {
		m, err := answers.NextMsg(patience)
		if err != nil {
			t.Fatalf("commit %d: got %v, want a response", n, err)
		}
		byError[m.Header.Get(protocol.ErrorName)]++
	}
	if len(byError) != 2 || byError[""] == 0 || byError["THROTTLING_QUOTA_EXCEEDED"] == 0 {
		t.Errorf("got the errors %v, want some commits without one and the others throttled", byError)
	}
}

// stallDecoding blocks the dispatcher in its response to an invalid request, until resume is called.
func (w *testNode) stallDecoding() (resume func()) {
	stalled, resume := context.WithCancel(w.Context())
	q := &groups.Request{From: unauthenticated, Group: "g", Verb: protocol.VerbCommit, Out: stalledOutput{until: stalled.Done()}}
	if err := w.api.dispatcher.Post(undecodedRequest{q, []byte("{")}); err != nil {
		w.Fatal(err)
	}
	return resume
}

type stalledOutput struct {
	groups.Output
	until <-chan struct{}
}

func (o stalledOutput) Refuse(string, error) { <-o.until }

// Sessions on other nodes treat a gap between runs as a lost message, so offsets that were left out must be covered.
func TestFetchedRunsHaveNoGaps(t *testing.T) {
	w := newTestNode(t)
	w.partition.put("a")
	w.partition.mark()
	w.partition.put("b")
	w.partition.mark()
	answers, err := w.conn.SubscribeSync("_INBOX.fetch")
	if err != nil {
		t.Fatal(err)
	}
	if err := w.conn.PublishRequest(protocol.FetchSubject("t", 0), "_INBOX.fetch", []byte(`{"offset":0,"format":"batches"}`)); err != nil {
		t.Fatal(err)
	}
	next := int64(0)
	for {
		m, err := answers.NextMsg(patience)
		if err != nil {
			t.Fatal(err)
		}
		if name := m.Header.Get(protocol.ErrorName); name != "" {
			t.Fatalf("got error %s, want none", name)
		}
		if m.Header.Get(protocol.StatusHeader) != "" {
			break
		}
		run := msg.Run{Bytes: m.Data}
		run.Offset, _ = strconv.ParseInt(m.Header.Get(protocol.OffsetHeader), 10, 64) // the checks below fail without these
		run.Next, _ = strconv.ParseInt(m.Header.Get(protocol.NextHeader), 10, 64)
		if run.Offset != next || !run.Whole() {
			t.Errorf("a run from %d to %d behind %d", run.Offset, run.Next, next)
		}
		next = run.Next
	}
	if next != 4 {
		t.Errorf("the runs end at %d", next)
	}
}

// Offsets of a deleted topic mean nothing in a new topic of the same name.
func TestFetchFromRecreatedTopicFails(t *testing.T) {
	w := newTestNode(t)
	w.partition.put("a")
	for asked, refused := range map[msg.TopicID]string{testTopic: "", {7}: "UNKNOWN_TOPIC_ID"} {
		m, err := w.conn.Request(protocol.FetchSubject("t", 0), fmt.Appendf(nil, `{"offset":0,"max_records":-1,"topic_id":%q}`, asked),
			patience)
		if err != nil {
			t.Fatal(err)
		}
		var status model.FetchStatus
		if err := json.Unmarshal(m.Data, &status); err != nil {
			t.Fatal(err)
		}
		if name := m.Header.Get(protocol.ErrorName); name != refused || status.TopicID != testTopic {
			t.Errorf("asked for %v: %s", asked, m.Data)
		}
	}
}

// A leader that dies does not answer its waiting fetches. The member fetches from the new leader as soon as it is
// known.
func TestFetchMovesToNewLeader(t *testing.T) {
	w := newTestNode(t)
	w.partition.moveTo(2)
	w.assigned = []msg.AssignedTopic{{Topic: testTopic, Name: "t", Partitions: []int32{0}}}
	if err := w.conn.PublishRequest(protocol.GroupSubject("g", protocol.VerbPush), "_INBOX.x",
		[]byte(`{"member":"m","topics":["t"],"reset":"earliest","deliver":"deliver.m"}`)); err != nil {
		t.Fatal(err)
	}
	if to := <-w.elsewhere; to != 2 {
		t.Errorf("got a fetch from node %d, want 2", to)
	}
	w.partition.moveTo(3)
	for moved := w.clock.Now(); len(w.elsewhere) == 0; {
		if after := w.clock.Now().Sub(moved); after > time.Second {
			t.Fatalf("got no fetch from the next leader after %v, want one within a second", after)
		}
		w.clock.Advance(100 * time.Millisecond)
		// The session responds after the messages of the timers, so the speed of the machine does not matter.
		if _, err := w.conn.Request(protocol.GroupSubject("g", protocol.VerbCredit), []byte(`{"member":"m"}`), patience); err != nil {
			t.Fatal(err)
		}
	}
	if to := <-w.elsewhere; to != 3 {
		t.Errorf("got the next fetch from node %d, want 3", to)
	}
}

func TestWaitingFetchesGetAResponseWhenTheNodeStops(t *testing.T) {
	const fetches = 10
	w := newTestNode(t)
	responses := w.inbox()
	for range fetches {
		err := w.conn.PublishRequest(protocol.FetchSubject("t", 0), responses.Subject, []byte(`{"offset":0,"wait_ms":30000}`))
		if err != nil {
			t.Fatal(err)
		}
	}
	poll.NoError(t, func() error {
		return poll.Want(w.broker.Reader().Waiting() >= fetches, "got %d waiting fetches, want %d", w.broker.Reader().Waiting(), fetches)
	})
	w.writeDelay.Store(int64(100 * time.Millisecond))
	w.api.Close(t.Context())
	for i := range fetches {
		if _, err := responses.NextMsg(patience); err != nil {
			t.Fatalf("got %d responses and %v, want %d", i, err, fetches)
		}
	}
}
