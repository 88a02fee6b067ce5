package client

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/wal/record"
)

var ordersPartition0 = TopicPartition{"orders", 0}

// fakeCoordinator serves the group API for one member. It simulates several nodes, one after the other, each of which
// knows the member only after its first pull. Every pull returns one record, with the next offset.
type fakeCoordinator struct {
	*fakeNode
	mu           sync.Mutex
	sessionKnown bool  // the current node has a session for the member
	delivery     int64 // number of the last delivery of that session
	nextOffset   int64
	verbs        []string // of the requests to the current node, in order
	lastPull     model.PullRequest
	// seeksBeforeAssignment is how many seeks fail because the partition is not assigned yet.
	seeksBeforeAssignment int
}

// joinFakeGroup creates a group member whose requests go to a fakeCoordinator.
func joinFakeGroup(t *testing.T) (*fakeCoordinator, *natsGroupSession, context.Context) {
	t.Helper()
	node, c, ctx := connectToFakeNode(t, 1)
	f := &fakeCoordinator{fakeNode: node, delivery: 5_000_000}
	node.subscribe(t, protocol.GroupAny, f.handleGroupRequest)
	if err := node.nc.FlushTimeout(time.Minute); err != nil {
		t.Fatal(err)
	}
	cfg := configureGroup(nil)
	cfg.sizer = newFetchSizer()
	s, err := c.(*client).backend.joinGroup(ctx, "billing", []string{"orders"}, cfg, noopListener{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.(*natsGroupSession).requester.close)
	return f, s.(*natsGroupSession), ctx
}

// switchNode makes another node serve the member. Its clock is behind, so its delivery numbers are lower.
func (f *fakeCoordinator) switchNode() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.sessionKnown, f.delivery, f.verbs = false, 1_000_000, nil
}

func (f *fakeCoordinator) handleGroupRequest(m *nats.Msg) {
	f.mu.Lock()
	defer f.mu.Unlock()
	verb := protocol.Parse(m.Subject).Verb
	f.verbs = append(f.verbs, verb)
	switch {
	case verb == protocol.VerbPull:
		f.handlePull(m)
	case !f.sessionKnown:
		respond(m, refusal(kerr.UnknownMemberID))
	case verb == protocol.VerbSeek && f.seeksBeforeAssignment > 0:
		f.seeksBeforeAssignment--
		f.respondWithStatus(m, model.OffsetsAnswer{Offsets: []model.Position{{Topic: "orders", Offset: -1,
			Error: model.ErrorOf(kerr.UnknownTopicOrPartition)}}})
	case verb == protocol.VerbSeek:
		var q model.SeekRequest
		_ = json.Unmarshal(m.Data, &q)
		f.nextOffset = *q.Positions[0].Offset
		f.respondWithStatus(m, model.OffsetsAnswer{Offsets: []model.Position{{Topic: "orders", Offset: f.nextOffset}},
			Delivery: f.delivery})
	default:
		f.respondWithStatus(m, f.status(0))
	}
}

func (f *fakeCoordinator) status(messages int) model.Status {
	return model.Status{MemberEpoch: 1, Delivery: f.delivery, Messages: messages,
		Assignment: encodePartitions([]TopicPartition{ordersPartition0})}
}

func (f *fakeCoordinator) handlePull(m *nats.Msg) {
	f.sessionKnown, f.lastPull = true, model.PullRequest{}
	_ = json.Unmarshal(m.Data, &f.lastPull)
	if f.lastPull.Paused != nil && len(*f.lastPull.Paused) > 0 || len(f.lastPull.Owned) == 0 {
		f.respondWithStatus(m, f.status(0))
		return
	}
	b := record.Build([]record.Record{{Value: fmt.Append(nil, f.nextOffset)}}, time.UnixMilli(1))
	b.Stamp(f.nextOffset, 1)
	f.delivery, f.nextOffset = f.delivery+1, f.nextOffset+1
	_ = m.RespondMsg(&nats.Msg{Data: b, Header: nats.Header{
		protocol.TopicHeader: {"orders"}, protocol.PartitionHeader: {"0"}, protocol.OffsetHeader: {fmt.Sprint(f.nextOffset - 1)},
		protocol.NextHeader: {fmt.Sprint(f.nextOffset)}, protocol.DeliveryHeader: {fmt.Sprint(f.delivery)},
	}})
	f.respondWithStatus(m, f.status(1))
}

func (f *fakeCoordinator) respondWithStatus(m *nats.Msg, body any) {
	data, err := json.Marshal(body)
	if err != nil {
		panic(err)
	}
	_ = m.RespondMsg(&nats.Msg{Data: data, Header: nats.Header{protocol.StatusHeader: {protocol.StatusEnd}}})
}

// pollOffsets polls once, and returns the offsets of the messages.
func pollOffsets(ctx context.Context, t *testing.T, s *natsGroupSession) (offsets []int64) {
	t.Helper()
	if err := s.poll(ctx, 10, func(got polled) {
		for _, m := range got.messages {
			offsets = append(offsets, m.Offset)
		}
	}); err != nil {
		t.Fatal(err)
	}
	return offsets
}

// Each node numbers its deliveries by its own clock. After a seek, messages must be accepted even from a node whose
// clock is behind.
func TestSeekHoldsAfterSwitchToAnotherNode(t *testing.T) {
	f, s, ctx := joinFakeGroup(t)
	if got := pollOffsets(ctx, t, s); len(got) != 1 || got[0] != 0 {
		t.Fatalf("first poll: got offsets %v, want [0]", got)
	}
	s.seek(map[TopicPartition]int64{ordersPartition0: 7})
	s.sendSeeks(ctx)
	f.switchNode()
	if got := pollOffsets(ctx, t, s); len(got) != 1 || got[0] != 7 {
		t.Errorf("after a seek to 7: got offsets %v, want [7]", got)
	}
}

// If messages of a paused partition were dropped, the member seeks back when the partition is resumed. That must also
// work at a node that does not know the member before its first pull.
func TestResumedPartitionSeeksBackAtAnotherNode(t *testing.T) {
	f, s, ctx := joinFakeGroup(t)
	pollOffsets(ctx, t, s)
	s.mu.Lock()
	s.moved[ordersPartition0] = true
	s.mu.Unlock()
	f.switchNode()
	if got := pollOffsets(ctx, t, s); len(got) != 1 || got[0] != 1 {
		t.Errorf("got offsets %v, want [1]", got)
	}
}

// lossListener reports lost partitions to a function.
type lossListener struct {
	noopListener
	onLost func([]TopicPartition)
}

func (l lossListener) partitionsLost(all []TopicPartition) { l.onLost(all) }

// A member whose buffer is full does not read. If its node dies meanwhile, it must keep its partitions at the next
// node.
func TestFullMemberKeepsPartitionsAtAnotherNode(t *testing.T) {
	f, s, ctx := joinFakeGroup(t)
	pollOffsets(ctx, t, s)
	s.listener = lossListener{onLost: func(all []TopicPartition) {
		if len(all) > 0 {
			t.Errorf("lost partitions: got %v, want none", all)
		}
	}}
	f.switchNode()
	pollCtx, stop := context.WithCancel(ctx)
	go func() {
		defer stop()
		for requests := 0; requests < 3 && pollCtx.Err() == nil; time.Sleep(time.Millisecond) { // until two responses are handled
			f.mu.Lock()
			requests = len(f.verbs)
			f.mu.Unlock()
		}
	}()
	_ = s.poll(pollCtx, 0, nil)
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.sessionKnown || f.lastPull.MemberEpoch != 1 || len(f.lastPull.Owned) != 1 || f.nextOffset != 1 {
		t.Errorf("the new node got requests %v, from a member in epoch %d that owns %v, and its next offset is %d; want epoch 1, one "+
			"partition and offset 1",
			f.verbs, f.lastPull.MemberEpoch, f.lastPull.Owned, f.nextOffset)
	}
}

// A node assigns the partitions of a member that is new to it a little later. A seek waits for that.
func TestSeekWaitsForAssignment(t *testing.T) {
	f, s, ctx := joinFakeGroup(t)
	pollOffsets(ctx, t, s)
	f.mu.Lock()
	f.seeksBeforeAssignment = 2 * maxUnknownTopicRetries
	f.mu.Unlock()
	s.seek(map[TopicPartition]int64{ordersPartition0: 7})
	if got := pollOffsets(ctx, t, s); len(got) != 1 || got[0] != 7 {
		t.Errorf("after a seek to 7: got offsets %v, want [7]", got)
	}
}
