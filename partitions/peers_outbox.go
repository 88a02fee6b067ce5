package partitions

import (
	"sync"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
)

const (
	// payloadTarget is the size in bytes from which on a payload takes no more messages. outboxBytes is how much may
	// wait.
	payloadTarget = 32 << 10
	outboxBytes   = 1 << 20
)

// outbox gathers the urgent messages of all groups to one node. The first message starts a goroutine (Peers.runLater)
// that passes them to the link. Messages that come before it runs, or while it does, go with the first one: a single
// heartbeat leaves at once, and those of a thousand groups leave in a few frames. An answer to entries, for which
// producers wait, is passed to the link by the goroutine that adds it, unless others are being sent or other steps may add theirs.
type outbox struct {
	links    PeerLinks
	to       msg.NodeID
	runLater func(func())
	busy     func() bool

	mu sync.Mutex
	// full are payloads that take no more messages, oldest first; filling is the next one.
	full    [][]byte
	filling []byte
	// sending: a goroutine sends what waits, or is about to. There is only one at a time, so that the order is kept.
	sending bool
}

// add queues a message, or drops it if too much waits.
func (o *outbox) add(id msg.TopicPartition, m *raftpb.Message) {
	if !o.put(id, m) {
		return
	}
	// The caller sends one round only. Messages that come meanwhile are left to a goroutine.
	for _, p := range o.take() {
		o.links.Send(o.to, peerlink.Urgent, peerlink.Raft, p)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.sending = len(o.full)+len(o.filling) > 0; o.sending {
		o.runLater(o.sendAll)
	}
}

// put queues a message, and reports whether the caller has to send what waits.
func (o *outbox) put(id msg.TopicPartition, m *raftpb.Message) (now bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.full)*payloadTarget >= outboxBytes {
		return false
	}
	o.filling = appendMessage(o.filling, id, m)
	if len(o.filling) >= payloadTarget {
		o.full = append(o.full, o.filling)
		o.filling = nil
	}
	if o.sending {
		return false
	}
	o.sending = true
	if m.GetType() == raftpb.MsgAppResp && !o.busy() {
		return true
	}
	o.runLater(o.sendAll)
	return false
}

// sendAll sends what waits until the outbox is empty.
func (o *outbox) sendAll() {
	for {
		payloads := o.take()
		if len(payloads) == 0 {
			return
		}
		for _, p := range payloads {
			o.links.Send(o.to, peerlink.Urgent, peerlink.Raft, p)
		}
	}
}

func (o *outbox) take() [][]byte {
	o.mu.Lock()
	defer o.mu.Unlock()
	payloads := o.full
	if len(o.filling) > 0 {
		payloads = append(payloads, o.filling)
	}
	o.full, o.filling = nil, nil
	o.sending = len(payloads) > 0
	return payloads
}
