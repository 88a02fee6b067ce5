package access

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"sync"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
)

// publisherToken returns the token that identifies a principal in subjects, on every node and at every address.
func publisherToken(p auth.Principal) string {
	sum := sha256.Sum256([]byte(p.String()))
	return protocol.PublisherToken + hex.EncodeToString(sum[:8])
}

// namesPublisher reports whether a published message is to name its principal. Only record batches can be slow to validate, so that
// begins with the account's first one. It never ends, since later messages must not pass a batch.
func (acc *account) namesPublisher(header []byte) bool {
	acc.named = acc.named || bytes.Contains(header, []byte(protocol.Batch))
	return acc.named
}

// receiveForPublisher handles a message to the publisher's inbox. subject is what follows that.
func (acc *account) receiveForPublisher(subject []byte, m *wire.Message) {
	switch string(subject) {
	case "": // no client waits for it
	case protocol.Pause:
		acc.pauses.begin(string(m.Payload), acc.api.o.Clock)
	case protocol.Resume:
		acc.pauses.end(string(m.Payload), nil)
	default:
		acc.deliver(subject, m)
	}
}

// pauses has the nodes that want an account's connections paused. It is safe for concurrent use.
type pauses struct {
	mu     sync.Mutex
	byNode map[string]*pause
	// over is closed when the last pause ends. It is nil without any.
	over chan struct{}
}

// pause ends by itself, as its node may fail.
type pause struct{ expiry clock.Timer }

// resumed implements server.Paused.
func (all *pauses) resumed() <-chan struct{} {
	all.mu.Lock()
	defer all.mu.Unlock()
	return all.over
}

// begin begins or prolongs the pause of a node.
func (all *pauses) begin(node string, c clock.Clock) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.over == nil {
		all.byNode, all.over = map[string]*pause{}, make(chan struct{})
	}
	if old := all.byNode[node]; old != nil {
		old.expiry.Stop()
	}
	p := new(pause)
	p.expiry, all.byNode[node] = c.AfterFunc(protocol.PauseLease, func() { all.end(node, p) }), p
}

// end ends the pause of a node. If expired is not nil, it ends no later one.
func (all *pauses) end(node string, expired *pause) {
	all.mu.Lock()
	defer all.mu.Unlock()
	p := all.byNode[node]
	if p == nil || expired != nil && expired != p {
		return
	}
	p.expiry.Stop()
	if delete(all.byNode, node); len(all.byNode) == 0 {
		close(all.over)
		all.over = nil
	}
}
