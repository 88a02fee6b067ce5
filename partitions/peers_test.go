package partitions

import (
	"bytes"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/test/poll"
)

// recordedLinks are links without a network: they keep what is sent.
type recordedLinks struct {
	handlers map[peerlink.Kind]func(msg.NodeID, []byte)
	mu       sync.Mutex
	sent     []sentFrame
	// gate, if not nil, is waited for by each urgent Send, and during called.
	gate   chan struct{}
	during func()
}

type sentFrame struct {
	to      msg.NodeID
	lane    peerlink.Lane
	kind    peerlink.Kind
	payload []byte
}

func newRecordedLinks() *recordedLinks {
	return &recordedLinks{handlers: map[peerlink.Kind]func(msg.NodeID, []byte){}}
}

func (l *recordedLinks) Handle(k peerlink.Kind, f func(msg.NodeID, []byte)) { l.handlers[k] = f }

func (l *recordedLinks) Send(to msg.NodeID, lane peerlink.Lane, k peerlink.Kind, payload ...[]byte) bool {
	if l.gate != nil && lane == peerlink.Urgent {
		<-l.gate
	}
	if l.during != nil {
		l.during()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sent = append(l.sent, sentFrame{to, lane, k, bytes.Join(payload, nil)})
	return true
}

func (l *recordedLinks) Release([]byte) {}

func (l *recordedLinks) Echo(node msg.NodeID) time.Time { return time.Unix(int64(node), 0) }

func (*recordedLinks) Session(msg.NodeID) *peerlink.Session { return nil }

func (*recordedLinks) RoundTrip(msg.NodeID) time.Duration { return 0 }

// frames waits until n messages were sent, and takes the frames that hold them.
func (l *recordedLinks) frames(t *testing.T, n int) (sent []sentFrame) {
	t.Helper()
	poll.NoError(t, func() error {
		l.mu.Lock()
		sent = slices.Clone(l.sent)
		l.mu.Unlock()
		count := 0
		for _, f := range sent {
			count += len(messagesOf(t, f))
		}
		return poll.Want(count == n, "%d messages were sent, want %d", count, n)
	})
	return sent
}

func messagesOf(t *testing.T, f sentFrame) (all []*received) {
	t.Helper()
	if f.kind == peerlink.RaftEntries {
		r, err := decodeBulk(f.payload)
		if err != nil {
			t.Fatal(err)
		}
		return []*received{r}
	}
	if err := decodeUrgent(f.payload, func(r *received) { all = append(all, r) }); err != nil {
		t.Fatal(err)
	}
	return all
}

func partitionNumber(i int) msg.TopicPartition {
	return msg.TopicPartition{Topic: wireID.Topic, Partition: int32(i)}
}

func heartbeat(term uint64) *raftpb.Message {
	return &raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(), To: new(uint64(1)), From: new(uint64(2)), Term: &term}
}

// Three thousand groups send heartbeats at the same time.
func TestHeartbeatsOfAllGroupsShareFrames(t *testing.T) {
	l := newRecordedLinks()
	l.gate = make(chan struct{})
	p := NewPeers(l, func() *Host { return nil })
	const groups, beats = 3000, 2
	for beat := range beats {
		for i := range groups {
			p.Send(7, partitionNumber(i), []*raftpb.Message{heartbeat(uint64(beat + 1))})
		}
	}
	close(l.gate)
	frames := l.frames(t, groups*beats)
	if len(frames) > 12 {
		t.Errorf("%d frames for %d heartbeats", len(frames), groups*beats)
	}
	next := 0
	for _, f := range frames {
		if f.to != 7 || f.lane != peerlink.Urgent || f.kind != peerlink.Raft || len(f.payload) > payloadTarget+100 {
			t.Errorf("a frame of kind %d and %d bytes went to node %d on the %v lane", f.kind, len(f.payload), f.to, f.lane)
		}
		for _, r := range messagesOf(t, f) {
			if r.id != partitionNumber(next%groups) || r.term != uint64(next/groups+1) {
				t.Fatalf("message %d is of %v and term %d", next, r.id, r.term)
			}
			next++
		}
	}
}

// A link that accepts nothing costs a megabyte, and the accepted messages are still in order.
func TestOutboxIsBounded(t *testing.T) {
	l := newRecordedLinks()
	l.gate = make(chan struct{})
	p := NewPeers(l, func() *Host { return nil })
	const sent = 200_000
	for i := range sent {
		p.Send(7, wireID, []*raftpb.Message{heartbeat(uint64(i + 1))})
	}
	box := p.outbox(7)
	box.mu.Lock()
	waiting := len(box.full)*payloadTarget + len(box.filling)
	box.mu.Unlock()
	if waiting > outboxBytes+payloadTarget {
		t.Errorf("%d bytes wait", waiting)
	}
	close(l.gate)
	poll.NoError(t, func() error {
		box.mu.Lock()
		left := box.sending
		box.mu.Unlock()
		return poll.Want(!left, "the outbox does not empty")
	})
	last, count := uint64(0), 0
	for _, f := range l.sent {
		for _, r := range messagesOf(t, f) {
			if r.term <= last {
				t.Fatalf("term %d came after %d", r.term, last)
			}
			last = r.term
			count++
		}
	}
	if count == sent {
		t.Error("nothing was dropped, so the test has shown nothing")
	}
}

// The goroutine that adds an answer passes it to the link, but not ahead of waiting messages. Those that are added
// meanwhile are left to another goroutine.
func TestAnswersToEntriesAreSentAtOnce(t *testing.T) {
	l := newRecordedLinks()
	var behind []func()
	p := NewPeersWithRunner(l, func() *Host { return nil }, func(f func()) { behind = append(behind, f) })
	answer := func(term uint64) *raftpb.Message {
		return &raftpb.Message{Type: raftpb.MsgAppResp.Enum(), To: new(uint64(1)), From: new(uint64(2)), Term: &term}
	}
	expect := func(frames, goroutines int) {
		t.Helper()
		if len(l.sent) != frames || len(behind) != goroutines {
			t.Fatalf("%d frames are sent and %d goroutines to run, want %d and %d", len(l.sent), len(behind), frames, goroutines)
		}
	}
	p.Send(7, wireID, []*raftpb.Message{answer(1)})
	expect(1, 0)
	p.Send(7, wireID, []*raftpb.Message{heartbeat(2)})
	p.Send(7, wireID, []*raftpb.Message{answer(3)})
	expect(1, 1)
	behind[0]()
	expect(2, 1)
	l.during = func() {
		l.during = nil
		p.Send(7, wireID, []*raftpb.Message{answer(5)})
	}
	p.Send(7, wireID, []*raftpb.Message{answer(4)})
	expect(3, 2)
	behind[1]()
	expect(4, 2)
	term := uint64(0)
	for _, f := range l.sent {
		for _, r := range messagesOf(t, f) {
			if term++; r.term != term {
				t.Errorf("term %d came where %d is next", r.term, term)
			}
		}
	}
}

// A MsgApp without entries refers to earlier entries, and must not overtake them.
func TestAppendsUseBulkLane(t *testing.T) {
	l := newRecordedLinks()
	p := NewPeers(l, func() *Host { return nil })
	sent := append(bulkExamples(), &raftpb.Message{Type: raftpb.MsgHup.Enum()}, &raftpb.Message{Type: raftpb.MsgStorageAppend.Enum()})
	p.Send(3, wireID, sent)
	frames := l.frames(t, len(bulkExamples()))
	for i, f := range frames {
		if f.lane != peerlink.Bulk || f.kind != peerlink.RaftEntries || messagesOf(t, f)[0].kind != sent[i].GetType() {
			t.Errorf("%v went on the %v lane as kind %d", sent[i].GetType(), f.lane, f.kind)
		}
	}
	if len(p.outboxes) > 0 {
		t.Error("something went on the urgent lane")
	}
	if p.Echo(9) != time.Unix(9, 0) {
		t.Error("the echo is not that of the links")
	}
}

// steps is an actor that notes the raft messages that it gets.
type steps struct{ seen chan string }

func (steps) Started(*actors.Context) error { return nil }
func (steps) Idle(*actors.Context)          {}
func (steps) Stopped(*actors.Context)       {}
func (s steps) Receive(_ *actors.Context, m msg.Message) {
	if m, ok := m.(*Step); ok {
		s.seen <- fmt.Sprintf("%v of term %d with %d entries from node %d", m.Message.GetType(), m.Message.GetTerm(),
			len(m.Message.GetEntries()), m.From)
	}
}

func TestMessagesReachTheirPartition(t *testing.T) {
	l := newRecordedLinks()
	n, _ := startFaultyNode(t)
	h := NewHostWithStore(HostOptions{System: n.sys}, nil)
	var host *Host
	p := NewPeers(l, func() *Host { return host })
	urgent := appendMessage(nil, partitionNumber(8), heartbeat(1))
	urgent = appendMessage(urgent, partitionNumber(5), heartbeat(2))
	bulk := bytes.Join(bulkPieces(partitionNumber(5), bulkExamples()[1]), nil)
	l.handlers[peerlink.Raft](3, urgent) // there is no host yet

	s := steps{seen: make(chan string, 10)}
	ref, err := actors.NewSystem(actors.Options{}).Spawn(actors.Spec{Name: "p", New: func() actors.Actor { return s }})
	if err != nil {
		t.Fatal(err)
	}
	five := &hosted{phase: running}
	five.running.Store(&ref)
	five.view.Store(&view{})
	h.partitions.Store(partitionNumber(5), five)
	host = h
	l.handlers[peerlink.Raft](3, urgent) // there is no partition 8
	l.handlers[peerlink.RaftEntries](4, bulk)
	l.handlers[peerlink.RaftEntries](4, bulk[:len(bulk)-1])
	l.handlers[peerlink.Raft](4, urgent[:len(urgent)-1])
	p.deliver(6, &received{id: partitionNumber(5), step: Step{Message: heartbeat(9)}})
	for _, want := range []string{
		"MsgHeartbeat of term 2 with 0 entries from node 3",
		"MsgApp of term 1 with 4 entries from node 4",
		"MsgHeartbeat of term 9 with 0 entries from node 6",
	} {
		if got := <-s.seen; got != want {
			t.Errorf("the partition got %s, want %s", got, want)
		}
	}
}
