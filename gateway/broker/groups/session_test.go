package groups

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
)

const unknown = "UNKNOWN_MEMBER_ID"

// Otherwise the coordinator would remove a member that is alive.
func TestLostHeartbeatIsResent(t *testing.T) {
	w := newTestNode(t, 1)
	w.lost = 1
	w.groups.heartbeat("g", &msg.HeartbeatConsumer{MemberID: "a", Epoch: 1}, func() {}, func(*msg.HeartbeatConsumer, error) {})
	w.clock.Advance(heartbeatRetryDelay)
	w.expectEpochs("a", 1, 1)
}

func TestOnlyTheLatestAttemptOfAHeartbeatAssignsPartitions(t *testing.T) {
	w := newTestNode(t, 1)
	w.slow = true
	var got []int32
	w.groups.heartbeat("g", &msg.HeartbeatConsumer{MemberID: "a", Epoch: 1}, func() {}, func(q *msg.HeartbeatConsumer, _ error) {
		got = append(got, (*q.Assignment)[0].Partitions...)
	})
	w.clock.Advance(heartbeatRetryDelay)
	w.expectEpochs("a", 1, 1)
	for i, partitions := range [][]int32{{0, 1, 2}, {0}} {
		w.kept[i].Assignment = &[]msg.AssignedTopic{{Partitions: partitions}}
		w.kept[i].Answer(nil)
	}
	if want := []int32{0}; !slices.Equal(got, want) {
		t.Errorf("got the partitions %v, want %v", got, want)
	}
}

// A client that sends no request for its session timeout is considered dead: its member leaves, and the session ends.
func TestSilentClientLeavesGroup(t *testing.T) {
	w := newTestNode(t, 10)
	w.request(model.VerbPull, `{"member":"a","topics":["t"],"session_ms":3000}`)
	w.request(model.VerbPull, `{"member":"b","topics":["t"],"session_ms":60000}`)
	w.expectEpochs("a", 0)
	w.expectEpochs("b", 0)
	for range 2 {
		w.clock.Advance(2 * time.Second)
		w.expect("ann", model.VerbCredit, `{"member":"a"}`, "")
	}
	w.clock.Advance(3 * time.Second)
	w.await("the session of the dead client is forgotten", func() bool {
		w.clock.Advance(time.Millisecond) // its timer may have been set during the last advance
		return w.groups.Stats().Members == 1
	})
	w.expectEpochs("a", -1)
	w.expect("ann", model.VerbCredit, `{"member":"a"}`, unknown)
	w.expect("ann", model.VerbCredit, `{"member":"b"}`, "")
}

// When another node takes over a member, the session here ends together with its pull, but the member stays in its
// group.
func TestTakenOverSessionEndsWithoutLeaving(t *testing.T) {
	w := newTestNode(t, 10)
	pull := w.send(model.VerbPull, `{"member":"a","topics":["t"],"wait_ms":60000}`)
	w.expectEpochs("a", 0)
	w.groups.Hear(<-w.notifications) // the one for the other nodes
	w.groups.Hear([]byte("no JSON"))
	w.groups.Hear([]byte(`{"group":"g","member":"b","node":2}`))
	w.expect("ann", model.VerbCredit, `{"member":"a"}`, "")
	w.groups.Hear([]byte(`{"group":"g","member":"a","node":2,"version":9000000000000000}`))
	w.next(pull)
	w.awaitMembers(0)
	w.mu.Lock()
	defer w.mu.Unlock()
	if got := w.epochs["a"]; slices.Min(got) < 0 {
		t.Errorf("got the epochs %v, want none that leaves the group", got)
	}
}

func TestLateTakeoverSparesANewerSession(t *testing.T) {
	w := newTestNode(t, 10)
	earlier := []byte(`{"group":"g","member":"a","node":2,"version":9000000000000000}`) // that node's clock is far ahead
	w.groups.Hear(earlier)
	w.request(model.VerbPull, `{"member":"a","topics":["t"]}`)
	w.groups.Hear(earlier)
	w.expect("ann", model.VerbCredit, `{"member":"a"}`, "")
	var repeated []byte
	w.groups.Retell(func(data []byte) { repeated = data })
	if want := <-w.notifications; !slices.Equal(repeated, want) {
		t.Errorf("repeated %s, want %s", repeated, want)
	}
	w.groups.Hear([]byte(`{"group":"g","member":"a","node":2,"version":9000000000000002}`))
	w.awaitMembers(0)
}

func TestSessionServesOnlyThePrincipalThatOpenedIt(t *testing.T) {
	w := newTestNode(t, 10)
	w.request(model.VerbPull, `{"member":"a","topics":["t"]}`)
	w.expect("bob", model.VerbCredit, `{"member":"a"}`, unknown)
	w.expect("ann", model.VerbCredit, `{"member":"a"}`, "")
}

// blockedActor handles no further message until over is closed.
type blockedActor struct{ over chan struct{} }

func (blockedActor) Started(*actors.Context) error { return nil }
func (blockedActor) Idle(*actors.Context)          {}
func (blockedActor) Stopped(*actors.Context)       {}

func (b blockedActor) Receive(_ *actors.Context, m msg.Message) {
	<-b.over
	if stop, is := m.(nodeStopping); is {
		stop.handled()
	}
}

// block gives ann's member a a session that handles nothing until the test ends.
func (w *testNode) block(mailboxBytes int) *session {
	over := make(chan struct{})
	w.Cleanup(func() { close(over) })
	ref, err := w.groups.o.System.Spawn(actors.Spec{Name: "blocked", New: func() actors.Actor { return blockedActor{over} },
		MailboxBytes: mailboxBytes})
	if err != nil {
		w.Fatal(err)
	}
	if err := errors.Join(ref.Post(timerFired{}), ref.Post(&Request{bytes: 1, Out: &w.inbox})); err != nil {
		w.Fatal(err)
	}
	s := &session{g: w.groups, key: memberKey{"g", "a"}, from: callerOf("ann"), ref: ref}
	w.groups.mu.Lock()
	defer w.groups.mu.Unlock()
	w.groups.sessions[s.key] = s
	return s
}

// A second session would be harmful: the first one would remove the member from its group when its session timeout
// ends.
func TestFullSessionRefusesRequests(t *testing.T) {
	w := newTestNode(t, 10)
	before := w.block(1)
	w.expect("ann", model.VerbPull, `{"member":"a","topics":["t"]}`, throttled)
	if w.groups.find(before.key) != before {
		t.Error("got another session, want the member to keep its own")
	}
	w.expect("ann", model.VerbCommit, `{"member":"a"}`, throttled)
}

// Protocols still pass requests on while the node stops.
func TestRequestToAStoppedSessionIsToBeSentAgain(t *testing.T) {
	w := newTestNode(t, 10)
	w.request(model.VerbPull, `{"member":"a","topics":["t"]}`)
	w.groups.Close(t.Context())
	for _, verb := range []string{model.VerbPull, model.VerbCredit, model.VerbCommit, model.VerbSeek, model.VerbLeave} {
		w.expect("ann", verb, `{"member":"a"}`, "NOT_COORDINATOR")
	}
}

// A commit that is retried because the coordinator was moving must not undo a later commit.
func TestRetriedCommitKeepsLaterOffsets(t *testing.T) {
	w := newTestNode(t, 10)
	w.refused = 1
	w.request(model.VerbPull, `{"member":"a","topics":["t"]}`)
	body := `{"member":"a","offsets":[{"topic":"t","partition":0,"offset":%d},{"topic":"t","partition":%d,"offset":7}]}`
	first := w.send(model.VerbCommit, fmt.Sprintf(body, 100, 1))
	w.expect("ann", model.VerbCommit, fmt.Sprintf(body, 200, 2), "")
	w.clock.Advance(coordinatorRetryDelay)
	if got := w.next(first); got.err != nil {
		t.Errorf("the first commit: got %v, want no error", got.err)
	}
	w.expectCommitted(map[int32]int64{0: 200, 1: 7, 2: 7})
}

// A retry could undo what the member has committed through its new node since. The client is asked to commit again.
func TestCommitIsNotRetriedAfterTakeover(t *testing.T) {
	w := newTestNode(t, 10)
	w.refused, w.committed[0] = 1, 200 // as through node 2
	w.request(model.VerbPull, `{"member":"a","topics":["t"]}`)
	commit := w.send(model.VerbCommit, `{"member":"a","offsets":[{"topic":"t","partition":0,"offset":100}]}`)
	w.request(model.VerbCredit, `{"member":"a"}`) // ensures that the session has handled the commit
	w.groups.Hear([]byte(`{"group":"g","member":"a","node":2,"version":9000000000000000}`))
	w.awaitMembers(0)
	w.clock.Advance(coordinatorRetryDelay)
	if got := w.next(commit).offsets; len(got) != 1 || got[0].Error == nil || !got[0].Error.Retriable {
		t.Errorf("got %+v, want one offset with a retriable error", got)
	}
	w.expectCommitted(map[int32]int64{0: 200})
}

func TestHeartbeatWithoutSessionKeepsTheMemberInItsGroup(t *testing.T) {
	w := newTestNode(t, 10)
	w.expect("ann", model.VerbCredit, `{"member":"moved"}`, "UNKNOWN_MEMBER_ID")
	w.expectEpochs("moved", 4)
}

func TestMemberWithoutSessionCommitsThePartitionsThatItStillHas(t *testing.T) {
	w := newTestNode(t, 10)
	const body = `{"member":%q,"offsets":[{"topic":"t","partition":0,"offset":5},{"topic":"t","partition":1,"offset":6}]}`
	w.expect("ann", model.VerbCommit, fmt.Sprintf(body, "stranger"), "UNKNOWN_MEMBER_ID")
	got := w.request(model.VerbCommit, fmt.Sprintf(body, "moved"))
	if got.err != nil || len(got.offsets) != 2 || got.offsets[0].Error != nil || got.offsets[1].Error == nil {
		t.Errorf("got %+v, want an error only for partition 1", got)
	}
	w.expectCommitted(map[int32]int64{0: 5})
}

// A retry could undo a later commit, also if the first arrived before the first pull on this node, when there was no session.
func TestCommitWithoutSessionIsNotRetried(t *testing.T) {
	w := newTestNode(t, 10)
	w.refused = 1
	body := `{"member":"a","member_epoch":1,"offsets":[{"topic":"t","partition":0,"offset":%d}]}`
	first := w.send(model.VerbCommit, fmt.Sprintf(body, 100))
	w.request(model.VerbPull, `{"member":"a","topics":["t"]}`)
	w.expect("ann", model.VerbCommit, fmt.Sprintf(body, 200), "")
	w.clock.Advance(coordinatorRetryDelay)
	w.next(first)
	w.expectCommitted(map[int32]int64{0: 200})
}

// After a successful leave, the coordinator has reassigned the partitions. The wait for it is limited.
func TestLeaveWaitsForCoordinator(t *testing.T) {
	w := newTestNode(t, 10)
	for _, member := range []string{"a", "b"} {
		w.request(model.VerbPull, fmt.Sprintf(`{"member":%q,"topics":["t"]}`, member))
		w.expectEpochs(member, 0) // the lost request below must be the leave
	}
	leave := func(member string, lost, remaining int) chan response {
		w.mu.Lock()
		w.lost = lost
		w.mu.Unlock()
		left := w.send(model.VerbLeave, fmt.Sprintf(`{"member":%q}`, member))
		w.awaitMembers(remaining)
		if w.expectEpochs(member, -1); len(left) > 0 {
			t.Errorf("member %s: got a response, want none before the coordinator knows that it has left", member)
		}
		return left
	}
	first := leave("a", 1, 1)
	w.clock.Advance(heartbeatRetryDelay)
	w.next(first)
	second := leave("b", 100, 0)
	w.clock.Advance(leaveTimeout)
	w.next(second)
}

// A member may leave while it is still joining, for example during the election of its coordinator. Here its join
// is accepted after its leave. The member must then leave again; otherwise its partitions would be
// assigned to nobody until its session times out.
func TestLeaveDuringJoinLeavesNoMember(t *testing.T) {
	w := newTestNode(t, 10)
	w.slow = true
	w.request(model.VerbPull, `{"member":"a","topics":["t"]}`)
	w.expectEpochs("a", 0)
	w.mu.Lock()
	w.slow = false
	w.mu.Unlock()
	w.request(model.VerbLeave, `{"member":"a"}`)
	w.expectEpochs("a", 0, -1)
	acceptHeartbeat(w.kept[0])
	w.expectEpochs("a", 0, -1, -1)
}
