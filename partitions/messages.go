package partitions

import (
	"bytes"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/troupe/troupe/actors/msg"
)

// Transport takes raft messages to the nodes of a group's other members. Messages may be lost, as when a node's queue
// is full. Send does not block. It does not use the messages after it returns, except for the data of their entries,
// which stays as it is until the member has acknowledged them. So Send must not deliver a message twice from the same memory.
type Transport interface {
	Send(to msg.NodeID, id msg.TopicPartition, messages []*raftpb.Message)
	// Release takes back the payload in which a Step has arrived. Nothing uses it any more.
	Release(payload []byte)
	// Echo returns when the latest ping was sent that a node has answered, by the clock's monotonic time, or zero while
	// there is no link.
	Echo(node msg.NodeID) time.Time
	// RoundTrip returns the time for a message to a node and its response, without queues, or 0 if that is not known.
	RoundTrip(node msg.NodeID) time.Duration
}

// Step is a raft message from a member on another node, for a partition's actor. It is not answered.
type Step struct {
	Message *raftpb.Message
	From    msg.NodeID
	// size is the size of the message as it was received, or 0 if it did not come over a link.
	size int
	// payload is the memory that holds the entries, or nil.
	payload []byte
}

// Bytes returns the size of a message with entries, and 0 for others, which a mailbox therefore always accepts.
// Otherwise a leader whose mailbox is full of requests would never learn that its members have the entries that it
// waits for.
func (s *Step) Bytes() int {
	if len(s.Message.GetEntries()) == 0 {
		return 0
	}
	if s.size > 0 {
		return s.size
	}
	return proto.Size(s.Message)
}

// Transient implements msg.Transient. Raft repeats its messages. A replica that found the heartbeats of half a minute
// when it is opened again would answer each of them, and be sent everything that it lacks as many times.
func (s *Step) Transient() {}

// bulkContext is the context of a MsgApp whose entries are bulk work. Raft ignores it, and so do earlier releases.
var bulkContext = []byte{'b'}

// Weight implements msg.Weighted. Heartbeats and votes are urgent, since a delay of theirs causes elections.
func (s *Step) Weight() msg.Weight {
	switch m := s.Message; {
	case m.GetType() == raftpb.MsgAppResp, m.GetType() == raftpb.MsgApp && len(m.GetEntries()) == 0:
		return msg.FollowUp
	case m.GetType() == raftpb.MsgHeartbeat, m.GetType() == raftpb.MsgHeartbeatResp:
		return msg.Urgent
	case m.GetType() != raftpb.MsgApp, len(m.GetEntries()[len(m.GetEntries())-1].GetData()) == 0:
		// An election needs the syncs of its votes, and the commit of the new leader's empty entry.
		return msg.Critical
	case bytes.Equal(m.GetContext(), bulkContext):
		return msg.Bulk
	}
	return msg.Light
}

// peerDown reports that the link to a node is broken, peerGone that no leader there holds a lease any more, and peerUp
// that there is a link again.
type (
	peerDown struct{ node msg.NodeID }
	peerGone struct{ node msg.NodeID }
	peerUp   struct{ node msg.NodeID }
)

func (peerDown) Bytes() int { return 0 }
func (peerGone) Bytes() int { return 0 }
func (peerUp) Bytes() int   { return 0 }

// campaignDue asks the actor to campaign if there is no leader yet. try counts from 1 on, and at is when it should be
// handled.
type campaignDue struct {
	try int
	at  time.Time
}

func (campaignDue) Bytes() int { return 0 }

// tick advances raft's clock. The actor sends it to itself.
type tick struct{}

func (tick) Bytes() int { return 0 }

// saved notifies the actor that its state as of an index is on disk, or why it is not.
type saved struct {
	index uint64
	err   error
}

func (saved) Bytes() int { return 0 }

// finish asks the actor to refuse new requests, answer what is in flight, and then call done.
type finish struct{ done func() }

func (*finish) Bytes() int { return 0 }

// Refuse is called when the actor has failed and waits for its restart. Nothing is in flight then.
func (f *finish) Refuse(error) { f.done() }

// synced notifies the actor that syncs are complete. There is one for each open log, and it is in the mailbox at most
// once.
type synced struct {
	target msg.Target
	done   func(error) // passed to the log with each sync
	count  atomic.Uint64
	failed atomic.Pointer[error]
	posted atomic.Bool
}

func (*synced) Bytes() int         { return 0 }
func (*synced) Weight() msg.Weight { return msg.FollowUp }

func newSynced(target msg.Target) *synced {
	s := &synced{target: target}
	s.done = s.report
	return s
}

// report is called by the syncer, in the order of the syncs, on the syncer's goroutine.
func (s *synced) report(err error) {
	if err != nil {
		s.failed.CompareAndSwap(nil, new(err)) // with &err, each call would allocate
	} else if s.failed.Load() == nil {
		s.count.Add(1)
	}
	if s.posted.CompareAndSwap(false, true) {
		// A stopped actor does not need it.
		_ = s.target.Post(s)
	}
}

// take returns how many syncs are complete, or the error of the first one that failed.
func (s *synced) take() (uint64, error) {
	s.posted.Store(false)
	if err := s.failed.Load(); err != nil {
		return 0, *err
	}
	return s.count.Load(), nil
}
