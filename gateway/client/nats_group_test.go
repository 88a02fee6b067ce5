package client

import (
	"context"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/wal/record"
)

// noopListener ignores rebalances.
type noopListener struct{}

func (noopListener) partitionsAssigned([]TopicPartition) {}
func (noopListener) partitionsRevoked([]TopicPartition)  {}
func (noopListener) partitionsLost([]TopicPartition)     {}

// A partition may be paused while its first messages are on their way. When it is resumed, reading continues with
// these messages.
func TestPartitionPausedBeforeFirstMessageResumesThere(t *testing.T) {
	_, s, _ := joinFakeGroup(t)
	tp := TopicPartition{"orders", 2}
	s.updateAssignment(&model.Status{MemberEpoch: 1, Assignment: encodePartitions([]TopicPartition{tp})})
	s.setPaused(tp, true)
	b := record.Build([]record.Record{{Value: []byte("a")}, {Value: []byte("b")}}, time.UnixMilli(1))
	b.Stamp(40, 1)
	runs, err := decodeRuns([]*nats.Msg{{Data: b, Header: nats.Header{
		protocol.TopicHeader: {"orders"}, protocol.PartitionHeader: {"2"}, protocol.OffsetHeader: {"41"}, protocol.NextHeader: {"42"},
	}}})
	if err != nil {
		t.Fatal(err)
	}
	if got, err := s.acceptMessages(runs); err != nil || len(got.messages) > 0 {
		t.Fatalf("while the partition is paused: got messages %v, error %v; want none", got, err)
	}
	s.setPaused(tp, false)
	if next := s.nextOffsets[tp]; !s.moved[tp] || next != 41 {
		t.Errorf("got next offset %d, moved %v; want 41, true", next, s.moved[tp])
	}
}

// A member that was removed from its group and joins again gets new assignments, and none of them is paused.
func TestRejoiningMemberHasNothingPaused(t *testing.T) {
	_, s, _ := joinFakeGroup(t)
	tp := TopicPartition{"orders", 2}
	status := &model.Status{MemberEpoch: 1, Assignment: encodePartitions([]TopicPartition{tp})}
	s.updateAssignment(status)
	s.setPaused(tp, true)
	if err := s.handleError(model.ErrorOf(kerr.UnknownMemberID)); err != nil {
		t.Fatal(err)
	}
	s.updateAssignment(status)
	if paused := *s.receipt().Paused; len(paused) > 0 {
		t.Errorf("got paused partitions %v, want none", paused)
	}
}

// If one batch of a response can't be decoded, no message of the response is accepted, and all of it is requested
// again.
func TestResponseWithBadBatchIsRejectedWhole(t *testing.T) {
	_, s, _ := joinFakeGroup(t)
	tp := TopicPartition{"orders", 2}
	s.updateAssignment(&model.Status{MemberEpoch: 1, Assignment: encodePartitions([]TopicPartition{tp})})
	b := record.Build([]record.Record{{Value: []byte("a")}}, time.UnixMilli(1))
	runs := []batchRun{{partition: tp, startOffset: 0, nextOffset: 1, batches: b},
		{partition: tp, startOffset: 1, nextOffset: 2, batches: b[:len(b)-1]}}
	if got, err := s.acceptMessages(runs); err == nil {
		t.Fatalf("with a truncated batch: got messages %v, want an error", got)
	}
	runs[1].batches = nil
	if got, err := s.acceptMessages(runs); err != nil || len(got.messages) != 1 {
		t.Errorf("when the response is repeated: got messages %v, error %v; want one message", got, err)
	}
}

func TestTinySessionTimeoutDoesNotFloodTheNodeWithHeartbeats(t *testing.T) {
	s := &natsGroupSession{}
	s.cfg.sessionTimeout = 30 // without its unit
	if got, want := s.heartbeatInterval(), 250*time.Millisecond; got != want {
		t.Errorf("got heartbeats every %v, want %v, a quarter of the node's shortest session", got, want)
	}
}

// A member that stops before its group exists leaves without an error.
func TestLeavingUnknownGroupSucceeds(t *testing.T) {
	node, c, ctx := connectToFakeNode(t, 1)
	node.subscribe(t, protocol.GroupSubject("g", protocol.VerbLeave), func(m *nats.Msg) { respond(m, refusal(kerr.GroupIDNotFound)) })
	if err := node.nc.FlushTimeout(time.Minute); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(ctx)
	cancel()
	if err := c.Group("g", []string{"orders"}).Run(ctx, func(context.Context, Message) error { return nil }); err != nil {
		t.Error(err)
	}
}
