package groups

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/expand"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/route"
	"github.com/troupe/troupe/test/poll"
)

// patience is the time limit for expected events.
const patience = 20 * time.Second

// testNode is a node's Groups with a fake coordinator and a virtual clock.
type testNode struct {
	*testing.T
	clock         *clock.Virtual
	groups        *Groups
	notifications chan []byte
	inbox         inbox

	mu sync.Mutex
	// epochs are the member epochs that the coordinator received, by member.
	epochs map[string][]int32
	// lost is the number of heartbeats that get no answer.
	lost int
	// slow makes the coordinator store heartbeats in kept without answering.
	slow bool
	kept []*msg.HeartbeatConsumer
	// refused is the number of commits to refuse. committed has the latest offsets.
	refused   int
	committed map[int32]int64
}

func newTestNode(t *testing.T, members int) *testNode {
	w := &testNode{T: t, clock: clock.NewVirtual(time.UnixMilli(1_700_000_000_000)), notifications: make(chan []byte, 100),
		epochs: map[string][]int32{}, committed: map[int32]int64{}}
	image := metadatatest.New(t).Topic("t", msg.TopicID{2}, 3).Image()
	w.groups = New(Options{
		Node: 1, Image: func() *metadata.Image { return image }, Coordinate: w.coordinate,
		Tell:    func(data []byte) { w.notifications <- data },
		System:  actors.NewSystem(actors.Options{Node: 1, Clock: w.clock, Log: zerolog.Nop()}),
		Decoder: expand.NewDecoder(nil, nil, w.clock), Members: members, Clock: w.clock,
	})
	t.Cleanup(func() { w.groups.Close(context.Background()) })
	return w
}

// coordinate accepts every member, and assigns nothing. It describes one member, whose session was on another node.
func (w *testNode) coordinate(_ string, q route.Request, done func(error)) {
	q.Slot().Done = done
	switch q := q.(type) {
	case *msg.CommitOffsets:
		q.Answer(w.commit(q))
	case *msg.DescribeGroup:
		q.Members = []msg.DescribedMember{{ID: "moved", Epoch: 4, Assigned: []msg.AssignedTopic{{Name: "t", Partitions: []int32{0}}}}}
		q.Answer(nil)
	case *msg.HeartbeatConsumer:
		w.mu.Lock()
		w.epochs[q.MemberID] = append(w.epochs[q.MemberID], q.Epoch)
		w.lost--
		unanswered := w.lost >= 0 || w.slow
		if w.slow {
			w.kept = append(w.kept, q)
		}
		w.mu.Unlock()
		if !unanswered {
			acceptHeartbeat(q)
		}
	}
}

func acceptHeartbeat(q *msg.HeartbeatConsumer) {
	q.NewEpoch, q.Interval, q.Assignment = 1, 5*time.Second, &[]msg.AssignedTopic{}
	q.Answer(nil)
}

func (w *testNode) commit(q *msg.CommitOffsets) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.refused--; w.refused >= 0 {
		return kerr.CoordinatorLoadInProgress
	}
	for _, o := range q.Offsets {
		w.committed[o.Partition] = o.Offset
	}
	return nil
}

// await waits until a condition holds.
func (w *testNode) await(what string, holds func() bool) {
	w.Helper()
	poll.Within(w, patience, func() error {
		err := poll.Want(holds(), "still waiting until %s", what)
		if err != nil {
			w.clock.Advance(0) // fires timers that were set after the last advance and are already due
		}
		return err
	})
}

// expectEpochs waits until the last epochs that a member sent to the coordinator are the given ones.
func (w *testNode) expectEpochs(member string, epochs ...int32) {
	w.Helper()
	w.await(fmt.Sprintf("member %s has sent the epochs %v", member, epochs), func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		all := w.epochs[member]
		return len(all) >= len(epochs) && slices.Equal(all[len(all)-len(epochs):], epochs)
	})
}

// response is what a client receives.
type response struct {
	offsets []model.Position
	err     *model.Error
}

// name returns that of the error, or "".
func (r response) name() string {
	if r.err == nil {
		return ""
	}
	return r.err.Name
}

// inbox is the Output of a client, with a channel for each reply address.
type inbox struct {
	replies   sync.Map // address → chan response
	lastReply atomic.Int64
}

func (i *inbox) Respond(to, _ string, body any, err *model.Error) {
	r := response{err: err}
	if a, is := body.(*model.OffsetsAnswer); is {
		r.offsets = slices.Clone(a.Offsets)
	}
	if c, waits := i.replies.LoadAndDelete(to); waits {
		c.(chan response) <- r
	}
}

func (i *inbox) Refuse(to string, err error) { i.Respond(to, model.StatusEnd, nil, model.ErrorOf(err)) }
func (*inbox) Congested() bool               { return false }
func (*inbox) NewSender() Sender             { return nil }

// sendAs sends a user's request to group g, and returns the channel for its response.
func (w *testNode) sendAs(user, verb, text string) chan response {
	w.Helper()
	body := model.NewGroupRequest(verb)
	if err := json.Unmarshal([]byte(text), body); err != nil {
		w.Fatal(err)
	}
	return w.serve(user, verb, body)
}

func (w *testNode) serve(user, verb string, body any) chan response {
	reply, c := strconv.FormatInt(w.inbox.lastReply.Add(1), 10), make(chan response, 1)
	w.inbox.replies.Store(reply, c)
	w.groups.Serve(&Request{From: callerOf(user), Group: "g", Verb: verb, Body: body, Out: &w.inbox, Reply: reply})
	return c
}

func callerOf(user string) *Caller { return &Caller{Client: &auth.Client{Principal: auth.User(user)}} }

func (w *testNode) send(verb, body string) chan response { return w.sendAs("ann", verb, body) }

func (w *testNode) next(c chan response) response {
	w.Helper()
	w.await("a response arrives", func() bool { return len(c) > 0 })
	return <-c
}

// request sends a request of ann, and returns its response.
func (w *testNode) request(verb, body string) response {
	w.Helper()
	return w.next(w.send(verb, body))
}

// expect sends a user's request, whose response must have this error, or none.
func (w *testNode) expect(user, verb, body, want string) {
	w.Helper()
	if got := w.next(w.sendAs(user, verb, body)); got.name() != want {
		w.Errorf("%s %.80s of %s: got error %v, want %q", verb, body, user, got.err, want)
	}
}

func (w *testNode) awaitMembers(n int) {
	w.Helper()
	w.await(fmt.Sprintf("there are %d sessions", n), func() bool { return w.groups.Stats().Members == n })
}

func (w *testNode) expectCommitted(want map[int32]int64) {
	w.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	if !maps.Equal(w.committed, want) {
		w.Errorf("got the committed offsets %v, want %v", w.committed, want)
	}
}
