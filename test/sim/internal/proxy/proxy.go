package proxy

import (
	"context"
	"errors"
	"net"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Handler decides about a request, and may wait. It returns the result of forward, or a response of its own. A nil response closes
// the connection, and forward returns that if the connection is cut. ctx ends then.
type Handler func(ctx context.Context, request kmsg.Request, forward func() kmsg.Response) kmsg.Response

// Options configure a Proxy.
type Options struct {
	// Broker is the HOST:PORT of a cluster's only node, which sees ClientID in all requests.
	Broker, ClientID string
	Handle           Handler
	// Identify gets the original client id of each request, before Handle.
	Identify func(clientID string)
	// Invalid is called if a client does not speak Kafka's protocol in plain text.
	Invalid func()
}

// Proxy is safe for concurrent use.
type Proxy struct {
	listener net.Listener
	// Traffic holds back requests and responses while it is shut.
	Traffic Gate

	mu sync.Mutex
	// link ends when the connections are cut.
	link context.Context
	cut  context.CancelFunc
}

const host = "127.0.0.1"

// Listen opens a free port on loopback. Clients wait until Serve is called.
func Listen() (*Proxy, error) {
	l, err := net.Listen("tcp", host+":0")
	if err != nil {
		return nil, err
	}
	p := &Proxy{listener: l}
	p.link, p.cut = context.WithCancel(context.Background())
	return p, nil
}

// Addr returns the address for clients.
func (p *Proxy) Addr() *net.TCPAddr { return p.listener.Addr().(*net.TCPAddr) }

// Serve accepts connections until Close.
func (p *Proxy) Serve(o Options) {
	for {
		conn, err := p.listener.Accept()
		if err != nil {
			return
		}
		p.mu.Lock()
		go p.serve(p.link, conn, o)
		p.mu.Unlock()
	}
}

// Disconnect closes all connections, and new ones until Reconnect. What is being held is lost.
func (p *Proxy) Disconnect() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cut()
}

// Reconnect ends Disconnect.
func (p *Proxy) Reconnect() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.link.Err() != nil {
		p.link, p.cut = context.WithCancel(context.Background())
	}
}

// Close disconnects for good. Handlers still get the responses to requests that the broker has received.
func (p *Proxy) Close() {
	p.listener.Close()
	p.Disconnect()
}

func (p *Proxy) serve(ctx context.Context, client net.Conn, o Options) {
	defer client.Close()
	if ctx.Err() != nil {
		return
	}
	defer context.AfterFunc(ctx, func() { client.Close() })()
	broker, err := net.Dial("tcp", o.Broker)
	if err != nil {
		return
	}
	defer broker.Close()
	for err == nil {
		err = p.exchange(ctx, client, broker, o)
	}
	if errors.Is(err, errInvalid) {
		o.Invalid()
	}
}

// exchange passes on one request and its response.
func (p *Proxy) exchange(ctx context.Context, client, broker net.Conn, o Options) error {
	c, err := readCall(client, o.ClientID)
	if err != nil {
		return err
	}
	o.Identify(c.sender)
	response := o.Handle(ctx, c.request, func() kmsg.Response {
		if !p.Traffic.Pass(ctx) {
			return nil
		}
		return c.forward(broker)
	})
	if response == nil || !p.Traffic.Pass(ctx) {
		return net.ErrClosed
	}
	if !c.wantsResponse() {
		return nil
	}
	if advertise(response, int32(p.Addr().Port)) || response != c.response {
		c.encode(response)
	}
	return writeFrame(client, c.responseFrame)
}

// advertise replaces the broker's port in a response, and reports whether it had any.
func advertise(response kmsg.Response, port int32) (changed bool) {
	replace := func(p *int32) {
		if *p > 0 {
			*p, changed = port, true
		}
	}
	switch r := response.(type) {
	case *kmsg.MetadataResponse:
		for n := range r.Brokers {
			replace(&r.Brokers[n].Port)
		}
	case *kmsg.DescribeClusterResponse:
		for n := range r.Brokers {
			replace(&r.Brokers[n].Port)
		}
	case *kmsg.ProduceResponse:
		for n := range r.Brokers {
			replace(&r.Brokers[n].Port)
		}
	case *kmsg.FetchResponse:
		for n := range r.Brokers {
			replace(&r.Brokers[n].Port)
		}
	case *kmsg.FindCoordinatorResponse:
		replace(&r.Port)
		for n := range r.Coordinators {
			replace(&r.Coordinators[n].Port)
		}
	}
	return changed
}
