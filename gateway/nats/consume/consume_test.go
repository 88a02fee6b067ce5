package consume

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
)

// A node accepts only a limited number of members. The client of a refused one gets an error, and can join after
// another member has left.
func TestSessionsAreLimited(t *testing.T) {
	w := newTestNode(t, 2)
	for _, member := range []string{"a", "b"} {
		if name, _ := w.request(protocol.VerbPull, fmt.Sprintf(`{"member":%q,"topics":["t"]}`, member)); name != "" {
			t.Fatalf("member %s: %s", member, name)
		}
	}
	name, status := w.request(protocol.VerbPull, `{"member":"c","topics":["t"]}`)
	if name != "THROTTLING_QUOTA_EXCEEDED" || status.Error == nil || !status.Error.Retriable {
		t.Fatalf("the third member: %q, %+v", name, status.Error)
	}
	if name, _ := w.request(protocol.VerbPull, `{"member":"a"}`); name != "" {
		t.Errorf("the first member again: %s", name)
	}
	w.request(protocol.VerbLeave, `{"member":"a"}`)
	w.expectEpochs("a", -1)
	for late := time.Now().Add(patience); ; {
		if name, _ := w.request(protocol.VerbPull, `{"member":"c","topics":["t"]}`); name == "" {
			break
		}
		if time.Now().After(late) {
			t.Fatal("the third member does not get in when the first has left")
		}
	}
	if s := w.api.Stats(); s.Members != 2 {
		t.Errorf("%d members", s.Members)
	}
}

// Otherwise the coordinator would remove a member that is alive.
func TestLostHeartbeatIsResent(t *testing.T) {
	w := newTestNode(t, 1)
	w.lost = 1
	w.request(protocol.VerbPull, `{"member":"a","topics":["t"]}`)
	w.expectEpochs("a", 0)
	w.clock.Advance(heartbeatRetryDelay)
	w.expectEpochs("a", 0, 0)
}

// A client that sends no request for its session timeout is considered dead: its member leaves, and the session ends.
func TestSilentClientLeavesGroup(t *testing.T) {
	w := newTestNode(t, 10)
	w.request(protocol.VerbPull, `{"member":"a","topics":["t"],"session_ms":3000}`)
	w.request(protocol.VerbPull, `{"member":"b","topics":["t"],"session_ms":60000}`)
	w.expectEpochs("a", 0)
	w.expectEpochs("b", 0)
	w.clock.Advance(2 * time.Second)
	w.request(protocol.VerbCredit, `{"member":"a"}`)
	w.clock.Advance(2 * time.Second)
	w.request(protocol.VerbCredit, `{"member":"a"}`) // 2 s after the previous one
	w.clock.Advance(3 * time.Second)
	w.expectEpochs("a", -1)
	for late := time.Now().Add(patience); w.api.Stats().Members != 1; time.Sleep(time.Millisecond) {
		if time.Now().After(late) {
			t.Fatal("the session of a dead client is not forgotten")
		}
	}
	if name, _ := w.request(protocol.VerbCredit, `{"member":"a"}`); name != "UNKNOWN_MEMBER_ID" {
		t.Errorf("the dead client got the error %q, want UNKNOWN_MEMBER_ID", name)
	}
	if name, _ := w.request(protocol.VerbCredit, `{"member":"b"}`); name != "" {
		t.Errorf("the other client got the error %q, want none", name)
	}
}

// When another node takes over a member, the session here ends together with its pull, but the member stays in its
// group.
func TestTakenOverSessionEndsWithoutLeaving(t *testing.T) {
	w := newTestNode(t, 10)
	inbox := nats.NewInbox()
	sub, err := w.conn.SubscribeSync(inbox)
	if err != nil {
		t.Fatal(err)
	}
	if err := w.conn.PublishRequest(protocol.GroupSubject("g", protocol.VerbPull), inbox,
		[]byte(`{"member":"a","topics":["t"],"wait_ms":60000}`)); err != nil {
		t.Fatal(err)
	}
	w.expectEpochs("a", 0)
	mine := <-w.notifications // the notification for the other nodes
	w.api.Hear(mine)
	w.api.Hear([]byte("no JSON"))
	w.api.Hear([]byte(`{"group":"g","member":"b","node":2}`))
	if name, _ := w.request(protocol.VerbCredit, `{"member":"a"}`); name != "" {
		t.Fatalf("what others said of others ended the session: %s", name)
	}
	w.api.Hear([]byte(`{"group":"g","member":"a","node":2}`))
	if _, err := sub.NextMsg(patience); err != nil {
		t.Errorf("the pull is not ended: %v", err)
	}
	for late := time.Now().Add(patience); w.api.Stats().Members != 0; time.Sleep(time.Millisecond) {
		if time.Now().After(late) {
			t.Fatal("the session is not forgotten")
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, epoch := range w.epochs["a"] {
		if epoch < 0 {
			t.Error("the member was made to leave its group")
		}
	}
}

// blockedActor handles no further message until over is closed.
type blockedActor struct {
	coordinator
	over chan struct{}
}

func (b blockedActor) Receive(*actors.Context, msg.Message) { <-b.over }

// A second session would be harmful: the first one would remove the member from its group when its session timeout
// ends.
func TestFullSessionRefusesRequests(t *testing.T) {
	w, over := newTestNode(t, 10), make(chan struct{})
	defer close(over)
	full, err := w.api.o.System.Spawn(actors.Spec{Name: "full", New: func() actors.Actor { return blockedActor{over: over} },
		MailboxBytes: 1})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(full.Post(timerFired{}), full.Post(&request{payload: []byte("x"), conn: w.api.conn})); err != nil {
		t.Fatal(err)
	}
	key := memberKey{"g", "a"}
	before := &session{c: w.api, key: key, ref: full}
	w.api.mu.Lock()
	w.api.sessions[key] = before
	w.api.mu.Unlock()
	name, status := w.request(protocol.VerbPull, `{"member":"a","topics":["t"]}`)
	if status.Error == nil || !status.Error.Retriable {
		t.Errorf("the member got the error %q, %+v", name, status.Error)
	}
	if w.api.find(key) != before {
		t.Error("the member has another session")
	}
	if name, status := w.request(protocol.VerbCommit, `{"member":"a"}`); status.Error == nil || !status.Error.Retriable {
		t.Errorf("the commit failed with %q, %+v", name, status.Error)
	}
}

// A commit that is retried because the coordinator was moving must not undo a later commit.
func TestRetriedCommitKeepsLaterOffsets(t *testing.T) {
	w := newTestNode(t, 10)
	w.refused = 1
	w.request(protocol.VerbPull, `{"member":"a","topics":["t"]}`)
	first := w.conn.NewInbox()
	answers, err := w.conn.SubscribeSync(first)
	if err != nil {
		t.Fatal(err)
	}
	body := `{"member":"a","offsets":[{"topic":"wide","partition":0,"offset":%d},{"topic":"wide","partition":%d,"offset":7}]}`
	if err := w.conn.PublishRequest(protocol.GroupSubject("g", protocol.VerbCommit), first, fmt.Appendf(nil, body, 100, 1)); err != nil {
		t.Fatal(err)
	}
	if name, _ := w.request(protocol.VerbCommit, fmt.Sprintf(body, 200, 2)); name != "" {
		t.Fatalf("the second commit: %s", name)
	}
	w.clock.Advance(coordinatorRetryDelay)
	m, err := answers.NextMsg(patience)
	if err != nil || m.Header.Get(protocol.ErrorName) != "" {
		t.Fatalf("the first commit: %v, %v", m, err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.committed[0] != 200 || w.committed[1] != 7 || w.committed[2] != 7 {
		t.Errorf("committed is %v", w.committed)
	}
}

// A retry could undo what the member has committed through its new node since. The client is asked to commit again.
func TestCommitIsNotRetriedAfterTakeover(t *testing.T) {
	w := newTestNode(t, 10)
	w.refused = 1
	w.request(protocol.VerbPull, `{"member":"a","topics":["t"]}`)
	inbox := w.conn.NewInbox()
	answers, err := w.conn.SubscribeSync(inbox)
	if err != nil {
		t.Fatal(err)
	}
	body := `{"member":"a","offsets":[{"topic":"__consumer_offsets","partition":0,"offset":100}]}`
	if err := w.conn.PublishRequest(protocol.GroupSubject("g", protocol.VerbCommit), inbox, []byte(body)); err != nil {
		t.Fatal(err)
	}
	w.request(protocol.VerbCredit, `{"member":"a"}`) // ensures that the session has handled the commit
	w.api.Hear([]byte(`{"group":"g","member":"a","node":2}`))
	for w.api.Stats().Members != 0 {
		time.Sleep(time.Millisecond)
	}
	w.mu.Lock()
	w.committed[0] = 200 // through node 2
	w.mu.Unlock()
	for {
		w.clock.Advance(coordinatorRetryDelay)
		m, err := answers.NextMsg(10 * time.Millisecond)
		if errors.Is(err, nats.ErrTimeout) {
			continue
		}
		var answer model.OffsetsAnswer
		if err != nil || json.Unmarshal(m.Data, &answer) != nil || len(answer.Offsets) != 1 || answer.Offsets[0].Error == nil ||
			!answer.Offsets[0].Error.Retriable {
			t.Errorf("the commit is answered %+v, %v", answer, err)
		}
		break
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.committed[0] != 200 {
		t.Errorf("%d is committed, and was 200 before", w.committed[0])
	}
}

// This also holds for a commit that arrived before the first pull on this node, when there was no session.
func TestCommitWithoutSessionIsNotRetried(t *testing.T) {
	w := newTestNode(t, 10)
	w.refused = 1
	inbox := w.conn.NewInbox()
	answers, err := w.conn.SubscribeSync(inbox)
	if err != nil {
		t.Fatal(err)
	}
	body := `{"member":"a","member_epoch":1,"offsets":[{"topic":"__consumer_offsets","partition":0,"offset":%d}]}`
	if err := w.conn.PublishRequest(protocol.GroupSubject("g", protocol.VerbCommit), inbox, fmt.Appendf(nil, body, 100)); err != nil {
		t.Fatal(err)
	}
	w.request(protocol.VerbPull, `{"member":"a","topics":["t"]}`)
	if name, _ := w.request(protocol.VerbCommit, fmt.Sprintf(body, 200)); name != "" {
		t.Fatalf("the second commit: %s", name)
	}
	w.clock.Advance(coordinatorRetryDelay)
	if _, err := answers.NextMsg(patience); err != nil {
		t.Fatalf("the first commit: %v", err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.committed[0] != 200 {
		t.Errorf("%d is committed, and was 200 before", w.committed[0])
	}
}

// After a successful leave, the coordinator has reassigned the partitions. The wait for it is limited.
func TestLeaveWaitsForCoordinator(t *testing.T) {
	w := newTestNode(t, 10)
	for _, member := range []string{"a", "b"} {
		w.request(protocol.VerbPull, fmt.Sprintf(`{"member":%q,"topics":["t"]}`, member))
		// the answer to the pull may arrive earlier than the heartbeat, and the lost request below must be the leave
		w.expectEpochs(member, 0)
	}
	leave := func(member string, lost int) *nats.Subscription {
		w.mu.Lock()
		w.lost = lost
		w.mu.Unlock()
		inbox := w.conn.NewInbox()
		answers, err := w.conn.SubscribeSync(inbox)
		if err != nil {
			t.Fatal(err)
		}
		if err := w.conn.PublishRequest(protocol.GroupSubject("g", protocol.VerbLeave), inbox,
			fmt.Appendf(nil, `{"member":%q}`, member)); err != nil {
			t.Fatal(err)
		}
		w.expectEpochs(member, -1)
		if m, err := answers.NextMsg(50 * time.Millisecond); err == nil {
			t.Errorf("member %s was notified that it has left, although the coordinator does not know it: %s", member, m.Data)
		}
		return answers
	}
	first := leave("a", 1)
	w.clock.Advance(heartbeatRetryDelay)
	if _, err := first.NextMsg(patience); err != nil {
		t.Errorf("the member has left and was not notified: %v", err)
	}
	second := leave("b", 100)
	w.clock.Advance(leaveTimeout)
	if _, err := second.NextMsg(patience); err != nil {
		t.Errorf("the leave is not answered after its timeout: %v", err)
	}
}

// A member may leave while it is still joining, for example during the election of its coordinator. Here one heartbeat
// has failed, but another one is accepted later. The member must then leave again; otherwise its partitions would be
// assigned to nobody until its session times out.
func TestLeaveDuringJoinLeavesNoMember(t *testing.T) {
	w := newTestNode(t, 10)
	w.slow = true
	w.request(protocol.VerbPull, `{"member":"a","topics":["t"]}`)
	w.expectEpochs("a", 0)
	w.clock.Advance(heartbeatRetryDelay)
	w.expectEpochs("a", 0, 0)
	w.mu.Lock()
	w.slow = false
	w.mu.Unlock()
	w.kept[0].Answer(kerr.CoordinatorNotAvailable)
	w.request(protocol.VerbCredit, `{"member":"a"}`) // handled after that answer
	w.request(protocol.VerbLeave, `{"member":"a"}`)
	w.expectEpochs("a", 0, 0, -1)
	w.acceptHeartbeat(w.kept[1])
	w.expectEpochs("a", 0, 0, -1, -1)
}

// NATS reports immediately that the leader's subject has no subscriber.
func TestMissingLeaderIsReportedAtOnce(t *testing.T) {
	w := newTestNode(t, 1)
	w.partition.moveTo(2)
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

// Requests that wait for a moving coordinator are limited in size.
func TestWaitingCommitsAreLimited(t *testing.T) {
	w := newTestNode(t, 1)
	w.mu.Lock()
	w.refused = math.MaxInt
	w.mu.Unlock()
	answers, err := w.conn.SubscribeSync("_INBOX.commits")
	if err != nil {
		t.Fatal(err)
	}
	if err := w.conn.Flush(); err != nil {
		t.Fatal(err)
	}
	const commitCount = 150
	large := strings.Repeat("m", maxRetryingBytes/100)
	for range commitCount {
		w.api.commit(&msg.CommitOffsets{Group: "g", Offsets: []msg.CommittedOffset{{Topic: "t", Metadata: large}}}, nil, "_INBOX.commits",
			&commits{})
	}
	for n := 100; n < commitCount; n++ {
		m, err := answers.NextMsg(patience)
		if err != nil {
			t.Fatalf("the %d. commit waits, too: %v", n, err)
		}
		if name := m.Header.Get(protocol.ErrorName); name != "THROTTLING_QUOTA_EXCEEDED" {
			t.Fatalf("%s: %.200s", name, m.Data)
		}
	}
}

// Requests that arrive faster than they can be decoded are refused. Otherwise the NATS server would drop the connection
// that serves all clients.
func TestExcessRequestsAreRefused(t *testing.T) {
	w := newTestNode(t, 1)
	answers, err := w.conn.SubscribeSync("_INBOX.commits")
	if err != nil {
		t.Fatal(err)
	}
	large := fmt.Sprintf(`{"offsets":[{"topic":"t","offset":1,"metadata":%q}]}`, strings.Repeat("m", 512<<10))
	const commits = 60
	for range commits {
		if err := w.conn.PublishRequest(protocol.GroupSubject("g", protocol.VerbCommit), "_INBOX.commits", []byte(large)); err != nil {
			t.Fatal(err)
		}
	}
	for n := range commits {
		m, err := answers.NextMsg(patience)
		if err != nil {
			t.Fatalf("commit %d is not answered: %v", n, err)
		}
		if name := m.Header.Get(protocol.ErrorName); name != "" && name != "THROTTLING_QUOTA_EXCEEDED" {
			t.Fatalf("%s: %.200s", name, m.Data)
		}
	}
}

// Sessions on other nodes treat a gap between runs as a lost message, so offsets that were left out must be covered.
func TestFetchedRunsHaveNoGaps(t *testing.T) {
	w := newTestNode(t, 1)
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
		a := parseRemoteAnswer(&wire.Message{Header: headerOf(m), Payload: m.Data})
		if a.failure() != nil {
			t.Fatal(a.failure())
		}
		if a.status != nil {
			break
		}
		if a.run.Offset != next || !a.run.Whole() {
			t.Errorf("a run from %d to %d behind %d", a.run.Offset, a.run.Next, next)
		}
		next = a.run.Next
	}
	if next != 4 {
		t.Errorf("the runs end at %d", next)
	}
}

// Offsets of a deleted topic mean nothing in a new topic of the same name.
func TestFetchFromRecreatedTopicFails(t *testing.T) {
	w := newTestNode(t, 1)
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

// headerOf encodes the header of a message.
func headerOf(m *nats.Msg) []byte {
	h := wire.AppendHeader(nil)
	for name, values := range m.Header {
		h = wire.AppendField(h, name, values[0])
	}
	return wire.EndHeader(h)
}

// A leader that dies does not answer its waiting fetches. The member fetches from the new leader as soon as it is
// known.
func TestFetchMovesToNewLeader(t *testing.T) {
	w := newTestNode(t, 1)
	w.partition.moveTo(2)
	w.assigned = []msg.AssignedTopic{{Topic: testTopic, Name: "t", Partitions: []int32{0}}}
	o := wire.Options{Dial: w.api.o.Dial, Token: w.api.o.Token, Name: "another node", Clock: w.clock, Log: w.api.o.Log}
	leader, err := wire.Open(o)
	if err != nil {
		t.Fatal(err)
	}
	defer leader.Close()
	asked := make(chan struct{}, 100)
	leader.Subscribe(protocol.LeaderFetchSubject("t", 0), "", func(m *wire.Message) {
		var q model.FetchRequest
		if err := json.Unmarshal(m.Payload, &q); err != nil || q.TopicID != testTopic {
			t.Errorf("the leader is asked for another topic: %s", m.Payload)
		}
		asked <- struct{}{}
	})
	leader.Sync()
	if err := w.conn.PublishRequest(protocol.GroupSubject("g", protocol.VerbPush), "_INBOX.x",
		[]byte(`{"member":"m","topics":["t"],"reset":"earliest","deliver":"deliver.m"}`)); err != nil {
		t.Fatal(err)
	}
	<-asked
	w.partition.moveTo(3)
	for moved := w.clock.Now(); ; w.clock.Advance(tailCheckInterval) {
		select {
		case <-asked:
			if after := w.clock.Now().Sub(moved); after > time.Second {
				t.Errorf("the next leader is asked after %v", after)
			}
			return
		case <-time.After(20 * time.Millisecond):
		}
	}
}
