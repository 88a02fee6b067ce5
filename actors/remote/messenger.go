package remote

import (
	"fmt"
	"strconv"
	"strings"
	"sync"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/loglimit"
	"github.com/troupe/troupe/actors/msg"
)

// Bus is the part of the bus (actors/network/bus) that the messenger uses.
type Bus interface {
	Heard(node msg.NodeID) bool
	// Forget makes a node count as not heard until it is heard again.
	Forget(node msg.NodeID)
	// Publish sends data. An error means that nothing was sent.
	Publish(subject string, data []byte) error
	Subscribe(subject string, f func(subject string, data []byte)) error
	// Announce makes this node visible to the others on the bus.
	Announce()
}

// Links is the part of the peer links that the messenger uses: frames of its own kind, on the urgent lane.
type Links interface {
	// Send sends the pieces as one frame. It returns false if nothing was sent.
	Send(to msg.NodeID, payload ...[]byte) bool
	// Handle registers f for all received frames. f owns the payload and must not block.
	Handle(f func(from msg.NodeID, payload []byte))
}

// Options configure a Messenger.
type Options struct {
	// System holds this node's actors. The caller connects it to the messenger with System.UseMessenger.
	System *actors.System
	Node   msg.NodeID
	// Bus and Links are the two transports. Either may be nil.
	Bus   Bus
	Links Links
	// Clock defaults to the machine's clock.
	Clock clock.Clock
	Log   zerolog.Logger
}

// Messenger implements actors.Messenger. It is safe for concurrent use.
type Messenger struct {
	system  *actors.System
	node    msg.NodeID
	bus     Bus
	links   Links
	log     zerolog.Logger
	limited *loglimit.Limiter

	codecs registry
	// epoch distinguishes this messenger's requests from those that the node sent before it was restarted.
	epoch   uint64
	pending *pendingTable

	mu sync.Mutex
	// down holds the nodes whose link is broken. The bus may still report such a node as heard for a moment, which must
	// be ignored.
	down map[msg.NodeID]bool
}

var _ actors.Messenger = (*Messenger)(nil)

// subject returns the prefix of the bus subjects for frames to a node; the sender's id follows.
func subject(to msg.NodeID) string { return "troupe.actor." + strconv.Itoa(int(to)) + "." }

// New returns a messenger that receives frames from other nodes at once.
func New(o Options) (*Messenger, error) {
	if o.Clock == nil {
		o.Clock = clock.System()
	}
	mr := &Messenger{
		system: o.System, node: o.Node, bus: o.Bus, links: o.Links, log: o.Log, limited: loglimit.New(o.Log, o.Clock),
		codecs: known(), epoch: uint64(o.Clock.Now().UnixNano()), pending: newPendingTable(o.Clock),
		down: map[msg.NodeID]bool{},
	}
	if mr.links != nil {
		mr.links.Handle(mr.receive)
	}
	if mr.bus == nil {
		return mr, nil
	}
	own := subject(mr.node)
	if err := mr.bus.Subscribe(own+"*", func(at string, data []byte) { mr.receiveFromBus(strings.TrimPrefix(at, own), data) }); err != nil {
		return nil, fmt.Errorf("serving requests to the actors of node %d on the bus: %w", mr.node, err)
	}
	mr.bus.Announce()
	return mr, nil
}

// receiveFromBus handles a frame from the bus. from is the last token of the subject, the sender's node id.
func (mr *Messenger) receiveFromBus(from string, data []byte) {
	node, err := strconv.ParseInt(from, 10, 32)
	if err != nil {
		mr.log.Debug().Str("from", from).Msg("a frame on the bus that names no sender")
		return
	}
	mr.receive(msg.NodeID(node), data)
}

// sendFrame sends a frame over the bus if both nodes hear each other there, else over the link. It returns false if
// nothing was sent.
func (mr *Messenger) sendFrame(to msg.NodeID, data []byte) bool {
	if mr.bus != nil && !mr.isDown(to) && mr.bus.Heard(to) {
		err := mr.bus.Publish(subject(to)+strconv.Itoa(int(mr.node)), data)
		if err == nil {
			return true
		}
		mr.log.Debug().Err(err).Int32("to", to).Msg("the bus did not take a frame; it goes over the peer link")
	}
	return mr.links != nil && mr.links.Send(to, data)
}

func (mr *Messenger) isDown(node msg.NodeID) bool {
	mr.mu.Lock()
	defer mr.mu.Unlock()
	return mr.down[node]
}
