package intake

import (
	"encoding/hex"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/nats/consume"
	"github.com/troupe/troupe/gateway/nats/wire"
	"github.com/troupe/troupe/gateway/quota"
)

// Options of an API.
type Options struct {
	Node msg.NodeID
	// Dial connects to the node's own NATS server. Token authenticates the connection, which may use every subject.
	Dial  func() (net.Conn, error)
	Token string
	// Image returns the cluster metadata as this node knows it.
	Image func() *metadata.Image
	// Directory knows the leaders of all partitions.
	Directory msg.Directory
	// Group handles requests. It neither blocks nor keeps the message.
	Group func(*consume.Caller, *wire.Message)
	// Authority decides what clients may do, and Quotas limit what they use. Nil allows everything, and limits nothing.
	Authority *auth.Authority
	Quotas    *quota.Quotas
	// Memory is the budget for batches that were fetched. Nil has no limit.
	Memory *budget.Budget
	Clock  clock.Clock
	Log    zerolog.Logger
	// Random is the source for a unique inbox subject.
	Random io.Reader
}

// API sends requests. It is safe for concurrent use.
type API struct {
	o     Options
	conn  *wire.Conn
	inbox string // prefix of the subjects on which answers arrive

	lastCall atomic.Int64
	calls    sync.Map // number → *call

	closing chan struct{}
	once    sync.Once
}

// answerTimeout is how much longer than a client wants to wait for records the answer may take.
const answerTimeout = 10 * time.Second

var errStopping = msg.Errorf(kerr.BrokerNotAvailable, "the node is stopping: send the request to another one")

// Open connects to the node's NATS server.
func Open(o Options) (*API, error) {
	var random [8]byte
	if _, err := io.ReadFull(o.Random, random[:]); err != nil {
		return nil, fmt.Errorf("creating an inbox for the answers to HTTP clients: %w", err)
	}
	a := &API{
		o: o, inbox: fmt.Sprintf("%shttp-%d-%s.", consume.RelayInbox, o.Node, hex.EncodeToString(random[:])),
		closing: make(chan struct{}),
	}
	var err error
	a.conn, err = wire.Open(wire.Options{Dial: o.Dial, Token: o.Token, Name: fmt.Sprintf("node-%d-http", o.Node), Lost: a.connectionLost,
		Clock: o.Clock, Log: o.Log})
	if err != nil {
		return nil, fmt.Errorf("serving records to HTTP clients: %w", err)
	}
	a.conn.Subscribe(a.inbox+">", "", a.receive)
	a.conn.Sync()
	return a, nil
}

// Close ends all requests with an error.
func (a *API) Close() {
	a.once.Do(func() {
		close(a.closing)
		a.conn.Close()
	})
}
