package partitions

import (
	"sync"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/partitions/leadership"
)

// PeerLinks is what Peers needs of a node's links; *peerlink.Links implements it.
type PeerLinks interface {
	Handle(k peerlink.Kind, f func(from msg.NodeID, payload []byte))
	Send(to msg.NodeID, lane peerlink.Lane, k peerlink.Kind, payload ...[]byte) bool
	Release(payload []byte)
	Echo(node msg.NodeID) time.Time
	RoundTrip(node msg.NodeID) time.Duration
	Session(node msg.NodeID) *peerlink.Session
}

// Peers is the Transport over a node's links: it takes raft messages from this node's partitions to those of other
// nodes.
//
// Each MsgApp and MsgSnap goes on the bulk lane, alone, with the frames of its entries as they lie in memory. So does a
// MsgApp without entries, as it refers to earlier ones and must not overtake them. All other messages go on the urgent
// lane, those of all groups together. So between two members, the messages of one lane arrive in the order in which
// they were sent, or not at all.
type Peers struct {
	links PeerLinks
	host  func() *Host
	// runLater runs a function soon, but not within the call.
	runLater func(func())
	// busy reports whether other steps run, whose messages can share a frame.
	busy func() bool

	mu sync.RWMutex
	// outboxes gather urgent messages, by node. There is one for each node that was ever sent to.
	outboxes map[msg.NodeID]*outbox
}

var _ SessionTransport = (*Peers)(nil)

// NewPeers connects a node's links with the partitions of a host. host is called for each payload, and may return nil
// while there is no host yet.
func NewPeers(links PeerLinks, host func() *Host) *Peers {
	p := NewPeersWithRunner(links, host, func(f func()) {
		go func() {
			actors.AwaitRound()
			f()
		}()
	})
	p.busy = actors.Busy
	return p
}

// NewPeersWithRunner is NewPeers with another way to run a function in the background than a goroutine, for
// simulations. runLater must return before the function runs.
func NewPeersWithRunner(links PeerLinks, host func() *Host, runLater func(func())) *Peers {
	p := &Peers{links: links, host: host, runLater: runLater, busy: func() bool { return false }, outboxes: map[msg.NodeID]*outbox{}}
	links.Handle(peerlink.Raft, p.receiveUrgent)
	links.Handle(peerlink.RaftEntries, p.receiveBulk)
	links.Handle(peerlink.Files, p.receiveFiles)
	links.Handle(peerlink.Notices, p.receiveNotices)
	return p
}

// Send sends messages of one group to a node. Those that don't find room are dropped; raft sends them again.
func (p *Peers) Send(to msg.NodeID, id msg.TopicPartition, messages []*raftpb.Message) {
	var box *outbox
	for _, m := range messages {
		switch t := m.GetType(); {
		case !isRemote(t):
		case t == raftpb.MsgApp, t == raftpb.MsgSnap:
			p.links.Send(to, peerlink.Bulk, peerlink.RaftEntries, bulkPieces(id, m)...)
		default:
			if box == nil {
				box = p.outbox(to)
			}
			box.add(id, m)
		}
	}
}

// Release gives a payload back to the links.
func (p *Peers) Release(payload []byte) { p.links.Release(payload) }

// Echo returns the links' Echo.
func (p *Peers) Echo(node msg.NodeID) time.Time { return p.links.Echo(node) }

// RoundTrip returns the links' RoundTrip.
func (p *Peers) RoundTrip(node msg.NodeID) time.Duration { return p.links.RoundTrip(node) }

func (p *Peers) outbox(to msg.NodeID) *outbox {
	p.mu.RLock()
	o := p.outboxes[to]
	p.mu.RUnlock()
	if o != nil {
		return o
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.outboxes[to] == nil {
		p.outboxes[to] = &outbox{links: p.links, to: to, runLater: p.runLater, busy: p.busy}
	}
	return p.outboxes[to]
}

// receiveUrgent passes the messages of a payload to their partitions. From the first one on that can't be decoded, they
// are dropped as if they were lost. The payload's checksum was right, so that message is of a version that this node
// does not know.
func (p *Peers) receiveUrgent(from msg.NodeID, payload []byte) {
	_ = decodeUrgent(payload, func(r *received) { p.deliver(from, r) })
}

func (p *Peers) receiveBulk(from msg.NodeID, payload []byte) {
	if r, err := decodeBulk(payload); err == nil {
		p.deliver(from, r)
	}
}

// Session returns the links' Session.
func (p *Peers) Session(node msg.NodeID) leadership.Session {
	if s := p.links.Session(node); s != nil {
		return s
	}
	return nil
}

// SendNotices sends a frame of notices on the urgent lane.
func (p *Peers) SendNotices(to msg.NodeID, frame []byte) {
	p.links.Send(to, peerlink.Urgent, peerlink.Notices, frame)
}

func (p *Peers) receiveNotices(from msg.NodeID, payload []byte) {
	if host := p.host(); host != nil {
		host.sweeper.receive(from, payload)
	}
}

// receiveFiles passes on a message about log files (snapshot.go).
func (p *Peers) receiveFiles(from msg.NodeID, payload []byte) {
	if host := p.host(); host != nil {
		host.ReceiveFiles(from, payload)
	}
}

// deliver posts a message to its partition's actor, or drops it if the partition is not here or can't take it.
func (p *Peers) deliver(from msg.NodeID, r *received) {
	host := p.host()
	if host == nil {
		return
	}
	if to, here := host.Partition(r.id); here {
		r.step.From = from
		host.linkNews.catchUp(to.(*hosted))
		_ = to.Post(&r.step)
	}
}
