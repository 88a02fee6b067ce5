package publish

import (
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
)

const (
	// maxForwardedBytes limits the forwarded bytes that other nodes have not read yet, shared equally between those
	// nodes. A node's NATS server has a bounded queue for this API, which must have room for what all others forward to
	// it.
	maxForwardedBytes = 6 << 20
	// acksPerLimit is how many acknowledgements are requested while the limit's worth of bytes is forwarded.
	acksPerLimit = 8
)

// peer limits how much is forwarded to one other node. It counts the forwarded bytes, and regularly asks the node for
// an acknowledgement of everything up to there (protocol.Mark). Publishers are slowed down if the node falls behind.
// All fields but load and acked belong to the reading goroutine.
type peer struct {
	load
	sent int64 // bytes, since the start
	// acked is how many of the sent bytes were acknowledged.
	acked atomic.Int64
	// requested is the value of sent at the last request for an acknowledgement, requestedAt the time of it.
	requested   int64
	requestedAt time.Time
}

// forward forwards a message to the node that leads its partition.
func (api *API) forward(to msg.NodeID, subject []byte, m *wire.Message) error {
	if !wire.Fits(subject, m.Reply, m.Header, m.Payload) {
		return msg.Errorf(kerr.InvalidRequest, "publishing: the reply subject is too long to pass on to node %d; use a shorter one", to)
	}
	p := api.peer(to)
	if p.over() {
		if api.now.Sub(p.requestedAt) >= stallTimeout {
			api.requestAck(to, p, subject) // the previous acknowledgement may have been lost
		}
		if p.full() {
			return msg.Errorf(kerr.ThrottlingQuotaExceeded,
				"publishing: node %d, which leads the partition, does not keep up; nothing was appended, try again later", to)
		}
		api.overloaded = &p.load
	}
	api.stats.forwarded.Add(1)
	api.conn.PublishReply(subject, m.Reply, m.Header, m.Payload)
	size := sizeOf(m)
	p.sent += size
	p.add(size, api.now)
	if p.sent-p.requested >= p.limit/acksPerLimit {
		api.requestAck(to, p, subject)
	}
	return nil
}

func (api *API) peer(to msg.NodeID) *peer {
	if w, ok := api.peers.Load(to); ok {
		return w.(*peer)
	}
	p := &peer{load: load{limit: maxForwardedBytes / int64(max(1, len(api.image.Nodes())-1))}}
	api.peers.Store(to, p)
	return p
}

// requestAck requests an acknowledgement for everything forwarded so far.
func (api *API) requestAck(to msg.NodeID, p *peer, subject []byte) {
	if api.replies == nil && !api.openReplies() {
		return
	}
	p.requested, p.requestedAt = p.sent, api.now
	reply := fmt.Appendf(nil, "%s%d.%d", api.inbox, to, p.sent)
	api.conn.PublishReply(subject, reply, markHeader("1"), nil)
}

func markHeader(value string) []byte {
	return wire.EndHeader(wire.AppendField(wire.AppendHeader(nil), protocol.Mark, value))
}

// openReplies connects for acknowledgements. They need a connection of their own, because the main one does not read
// while publishers are slowed down.
func (api *API) openReplies() bool {
	c, err := wire.Open(wire.Options{Dial: api.o.Dial, Token: api.o.Token, Name: fmt.Sprintf("node-%d-forwarding", api.o.Node),
		Clock: api.o.Clock, Log: api.o.Log})
	if err != nil {
		api.limited.Warn("connecting for acknowledgements of forwarded messages failed", "", err.Error()).Err(err).Send()
		return false
	}
	c.Subscribe(api.inbox+"*.*", "", api.ackReceived)
	c.Sync()
	api.replies = c
	return true
}

// ackReceived handles an acknowledgement. A "no responders" answer has the same effect.
func (api *API) ackReceived(m *wire.Message) {
	node, total, _ := strings.Cut(strings.TrimPrefix(string(m.Subject), api.inbox), ".")
	to, _ := strconv.ParseInt(node, 10, 32)
	taken, _ := strconv.ParseInt(total, 10, 64)
	found, ok := api.peers.Load(msg.NodeID(to))
	if !ok {
		return
	}
	p := found.(*peer)
	if before := p.acked.Load(); taken > before { // only this goroutine changes it
		p.acked.Store(taken)
		p.remove(taken-before, api.o.Clock.Now())
		api.release(0)
	}
}
