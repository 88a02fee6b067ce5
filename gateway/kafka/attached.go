package kafka

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// Parts of the node that serve clients of other protocols use Kafka's protocol, too, in the name of these clients
// (gateway/kafka/inprocess). Their connections have no socket. A node's address on them is its id.

// attachedListener is the listener of connections without a socket. No configured one can have its name, as that has a space.
const attachedListener = "in process"

// Attach returns a connection to this server whose client has logged in already.
func (s *Server) Attach(client *auth.Client) net.Conn {
	near, far := net.Pipe()
	from := &net.TCPAddr{}
	if client.Address.IsValid() {
		from.IP = client.Address.AsSlice()
	}
	caller := &callerEnd{Conn: near}
	s.connections.Attach(attached{far, from, caller}, conn.Listener{Name: attachedListener},
		auth.Session{Principal: client.Principal, Mechanism: client.Mechanism, TokenID: client.TokenID, Groups: client.Groups})
	return caller
}

// callerEnd notes its Close, which the other end of a pipe would learn only from a read.
type callerEnd struct {
	net.Conn
	closed atomic.Bool
}

func (c *callerEnd) Close() error {
	c.closed.Store(true)
	return c.Conn.Close()
}

// attached is a connection with the address of the client in whose name it is used.
type attached struct {
	net.Conn
	client net.Addr
	caller *callerEnd
}

// HungUp implements auth.Connection.
func (a attached) HungUp() bool { return a.caller.closed.Load() }

func (a attached) RemoteAddr() net.Addr { return a.client }

// endpointOf returns the address that a node advertises for a listener.
func endpointOf(n *metadata.Node, listener string) (metadata.Endpoint, bool) {
	if listener == attachedListener {
		return metadata.Endpoint{Host: strconv.Itoa(int(n.ID)), Port: 1}, true
	}
	at, listens := n.Listeners[listener]
	return at, listens
}

// Relay is the actor that answers requests for clients which have logged in at other nodes.
func (s *Server) Relay() actors.Spec {
	return actors.Spec{Name: msg.KafkaName, New: func() actors.Actor { return &relayActor{s} }}
}

type relayActor struct{ server *Server }

func (*relayActor) Started(*actors.Context) error { return nil }

// Receive implements actors.Actor.
func (a *relayActor) Receive(c *actors.Context, m msg.Message) {
	q, ok := m.(*msg.AskKafka)
	if !ok {
		c.Log().Error().Type("message", m).Msg("unexpected message to the kafka actor")
		return
	}
	go func() { q.Answer(a.server.relay(q)) }()
}

func (*relayActor) Idle(*actors.Context)    {}
func (*relayActor) Stopped(*actors.Context) {}

// relayTimeout is how long a request for a client of another node may take. That node gives up at about the same time.
const relayTimeout = 10 * time.Second

func (s *Server) relay(q *msg.AskKafka) error {
	who, err := auth.ParsePrincipal(q.Principal)
	if err != nil {
		return msg.Errorf(kerr.InvalidRequest, "responding to a client of another node: %v", err)
	}
	address, _ := netip.ParseAddr(q.Address) // it is "" if the client has none
	c := s.Attach(&auth.Client{Principal: who, Address: address, Mechanism: q.Mechanism, TokenID: q.TokenID,
		Groups: auth.DecodeGroups(q.Groups)})
	defer c.Close()
	_ = c.SetDeadline(s.Clock.Now().Add(relayTimeout)) // a pipe has no error here
	if _, err = c.Write(q.Request); err == nil {
		q.Response, err = ReadFrame(c)
	}
	if err != nil {
		return msg.NotAnsweredf("node %d did not respond to the request of %s: %v", s.Node, q.Principal, err)
	}
	return nil
}

// ReadFrame reads a frame of Kafka's protocol. The result begins with its length.
func ReadFrame(from io.Reader) ([]byte, error) {
	length := make([]byte, 4)
	if _, err := io.ReadFull(from, length); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(length)
	if n > maxRelayedFrame {
		return nil, fmt.Errorf("a frame of %d bytes is too large to be passed on: the limit is %d", n, maxRelayedFrame)
	}
	frame := append(length, make([]byte, n)...)
	_, err := io.ReadFull(from, frame[4:])
	return frame, err
}

// maxRelayedFrame bounds the memory that one request for a client of another node takes.
const maxRelayedFrame = 32 << 20
