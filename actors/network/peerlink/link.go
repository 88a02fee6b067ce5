package peerlink

import (
	"context"
	"net"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

// Identity is what a node reports about itself in a handshake.
type Identity struct {
	// Cluster is the id of the node's cluster, "" while it belongs to none.
	Cluster string `json:"cluster"`
	// Directory is the id of the node's data directory. Incarnation is a new id at each start of the process.
	Directory   string     `json:"directory"`
	Incarnation string     `json:"incarnation"`
	Node        msg.NodeID `json:"node"`
	// Peer is the address at which the node accepts links.
	Peer msg.Endpoint `json:"peer"`
}

// Dial opens a connection. It has the contract of net.Dialer.DialContext.
type Dial func(ctx context.Context, network, address string) (net.Conn, error)

// Options configure Links. For each peer, callbacks run one at a time. They must return soon and must not call Close.
type Options struct {
	Self  Identity
	Clock clock.Clock
	Log   zerolog.Logger
	// Dial defaults to that of a net.Dialer.
	Dial     Dial
	Security Security
	// Admit may reject a peer whose identity has passed the link's own checks. Nil admits every peer.
	Admit func(Identity) error
	// Answer answers the requests of Ask. If it is nil, they are refused.
	Answer func(from Identity, request []byte) (reply []byte)
	// DialTunnel opens the connection that another node has asked for, to node to, which may be this one. secured means
	// that the other node has asked with TLS. Nil refuses all such connections.
	DialTunnel func(ctx context.Context, to msg.NodeID, secured bool) (net.Conn, error)
	// Up is called when both lanes of a link are connected, before any of its frames is handled. Down is called once
	// for each Up when the link is lost, but not by Close.
	Up   func(Identity)
	Down func(node msg.NodeID, why error)
	// Started is called between Up and Down, when frames and pings flow. Unlike Up, it may take long without breaking the link.
	Started func(node msg.NodeID)
	// Gone is called after Down and before the next Up, if it is proven that the remote process has ended (watch.go).
	Gone func(node msg.NodeID)
	// QueueBytes is the limit of the queue of one lane to one peer. 0 means 16 MiB.
	QueueBytes int
	// PingInterval is the interval at which each side pings; 0 means msg.Tick. A link is closed after DeadAfter without a
	// byte from the peer; 0 means msg.LinkTimeout. Only tests may set them, as leases depend on them.
	PingInterval, DeadAfter time.Duration
	// Patience returns what is added to DeadAfter at the moment. A peer that still sends gets many times as much for its pongs. It must
	// not block. Nil adds nothing.
	Patience func() time.Duration
}

// PeerStatus is the state of the link to one peer.
type PeerStatus struct {
	Node msg.NodeID
	Up   bool
	// Watched means that Gone will be called at once if the remote process ends (watch.go).
	Watched bool
	// Secured means that the link uses TLS.
	Secured bool
	// Since is when the link last came up or went down. Lost counts how often it went down.
	Since time.Time
	Lost  uint64
	// Sent is the bytes of the frames that Send has accepted, over all links to the peer.
	Sent uint64
	// Queued is the number of queued bytes per lane.
	Queued [lanes]int
	// RoundTrip is the round-trip time of the last ping that was answered.
	RoundTrip time.Duration
}
