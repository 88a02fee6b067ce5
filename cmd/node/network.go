package node

import (
	"sync"
	"sync/atomic"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/detour"
	"github.com/troupe/troupe/actors/network/leaders"
	"github.com/troupe/troupe/actors/network/lookup"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/actors/network/relay"
	"github.com/troupe/troupe/actors/remote"
	"github.com/troupe/troupe/cmd/node/datadir"
	"github.com/troupe/troupe/cmd/node/joining"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/nats/server"
	"github.com/troupe/troupe/partitions"
)

// network connects the node to the others. openLinks, openBus and openMessenger create its parts.
type network struct {
	dialer    *lookup.Dialer
	peers     *datadir.PeerAddresses
	joining   *joining.Exchange
	links     *peerlink.Links
	relay     *relay.Relay
	announcer *leaders.Announcer
	// linkedAt has the msg.Endpoint that each node has advertised in its last link since this start.
	linkedAt sync.Map

	// The relay carries frames for the partitions (transport) and for all other actors (actorLink).
	transport *partitions.Peers
	actorLink *actorLink
	messenger *remote.Messenger
	// calls carry the records that the broker appends and reads on other nodes.
	calls *remote.Calls

	bus     *server.NodeServer
	detours *detour.Detours
	// routesSecret is the secret of the route listener if TLS is required between nodes, else "".
	routesSecret  string
	routedImage   atomic.Pointer[metadata.Image] // the image whose nodes the bus dials, nil until the first one
	routesMu      sync.Mutex                     // held while the bus's peers are changed
	routePatience atomic.Int64                   // for Bus.SetPatience
}

// actorLink adapts the relay to the messenger. The links open before the messenger is created; frames that arrive in between
// are dropped, as if the link were down.
type actorLink struct {
	links   relay.Links
	handler atomic.Pointer[func(from msg.NodeID, payload []byte)]
}

func newActorLink(links relay.Links) *actorLink {
	l := &actorLink{links: links}
	links.Handle(peerlink.Actor, func(from msg.NodeID, payload []byte) {
		if handle := l.handler.Load(); handle != nil {
			(*handle)(from, payload)
		}
	})
	return l
}

// Send implements remote.Links. Large frames, such as answers about many partitions, go on the bulk lane, so that they
// don't delay heartbeats.
func (l *actorLink) Send(to msg.NodeID, payload ...[]byte) bool {
	size := 0
	for _, p := range payload {
		size += len(p)
	}
	return l.links.Send(to, peerlink.LaneFor(size), peerlink.Actor, payload...)
}

// Handle implements remote.Links.
func (l *actorLink) Handle(f func(from msg.NodeID, payload []byte)) { l.handler.Store(&f) }

// sendLeaders returns a function that sends a frame of announcements over the links, or through a third node.
func sendLeaders(l relay.Links) func(msg.NodeID, []byte) bool {
	return func(to msg.NodeID, frame []byte) bool { return l.Send(to, peerlink.Urgent, peerlink.Leaders, frame) }
}
