package brokersim

import (
	"encoding/binary"
	"fmt"
	"net"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/kafka/conn"

	inside "github.com/troupe/troupe/cmd/node"
)

// kafkaPort is the port on which every node listens for Kafka clients.
const kafkaPort = 9092

// noticed is how long a client takes to notice that a node has lost power. It learns that from the node's first packet
// after the restart, or from its own keep-alives.
const noticed = 3 * time.Second

// wire is a client's connection to a node's Kafka API. Everything arrives in order, in both directions, until either
// end closes the connection. The server's side consists of the product's own handlers (conn.Conversation).
type wire struct {
	cluster *Cluster
	life    *life // the process that the client is connected to
	with    *conn.Conversation
	closed  bool
	// sent and heard are when the last bytes in each direction arrive.
	sent, heard time.Duration
	// take receives the bytes that arrive at the client. end is called when the connection has ended.
	take func([]byte)
	end  func()
}

var errRefused = fmt.Errorf("%w (simulated)", syscall.ECONNREFUSED)

// dial connects a client to a node. It calls take and end on the simulation's goroutine.
func (c *Cluster) dial(n *node, client net.Addr, take func([]byte), end func()) (*wire, error) {
	if !n.running() {
		return nil, fmt.Errorf("dialing node %d: %w", n.id, errRefused)
	}
	server, open := n.inside.Kafka()
	if !open {
		return nil, fmt.Errorf("dialing node %d, which is not up to date or is stopping: %w", n.id, errRefused)
	}
	w := &wire{cluster: c, life: n.life, take: take, end: end}
	w.with = server.Converse(conn.ConversationOptions{
		Listener: inside.KafkaListener, Client: client, Schedule: n.life.Schedule,
		Reply:  func(bytes []byte) { c.inbox.add(func() { w.reply(bytes) }) },
		Closed: func() { c.inbox.add(func() { w.over(c.clients.travel()) }) },
	})
	n.wires = append(n.wires, w)
	return w, nil
}

// send sends a request, which is a frame without its length.
func (w *wire) send(request []byte) {
	c := w.cluster
	w.sent = max(w.sent, c.Now()+c.clients.travel())
	c.clients.in(w.sent-c.Now(), func() {
		w.life.do(func() {
			if !w.closed {
				w.with.Send(request)
			}
		})
	})
}

// reply sends bytes to the client.
func (w *wire) reply(bytes []byte) {
	c := w.cluster
	w.heard = max(w.heard, c.Now()+c.clients.travel())
	c.clients.in(w.heard-c.Now(), func() {
		if !w.closed {
			w.take(bytes)
		}
	})
}

// over ends the connection for the client, after a delay and after everything that is in flight.
func (w *wire) over(after time.Duration) {
	c := w.cluster
	w.heard = max(w.heard, c.Now()+after)
	c.clients.in(w.heard-c.Now(), func() {
		if !w.closed {
			w.closed = true
			w.end()
		}
	})
}

// close closes the connection from the client's side.
func (w *wire) close() {
	if !w.closed {
		w.closed = true
		w.cluster.clients.in(w.cluster.clients.travel(), func() { w.life.do(w.with.Close) })
	}
}

// hangUp closes the connections of a process that has ended.
func (n *node) hangUp(power bool) {
	for _, w := range n.wires {
		after := n.cluster.clients.travel()
		if power {
			after = noticed
		}
		w.over(after)
	}
	n.wires = nil
	if n.nats != nil {
		after := n.cluster.clients.travel()
		if power {
			after = noticed
		}
		n.nats.hangUp(after)
	}
}

// asker is a client that sends requests to one node with Kafka's protocol.
type asker struct {
	wire   *wire
	format *kmsg.RequestFormatter
	next   int32
	asked  []question
	bytes  []byte
}

// question is a request that waits for its answer. done is called once, with nil if the connection ended first.
type question struct {
	request kmsg.Request
	number  int32
	done    func(kmsg.Response)
}

// asker connects a client with that client id to a node.
func (c *Cluster) asker(n *node, name string) (*asker, error) {
	a := &asker{format: kmsg.NewRequestFormatter(kmsg.FormatterClientID(name))}
	var err error
	a.wire, err = c.dial(n, address(name), a.heard, a.ended)
	return a, err
}

// address is a client's address, which is its name.
type address string

// Network implements net.Addr.
func (address) Network() string { return "simulated" }

// String implements net.Addr.
func (a address) String() string { return string(a) }

// ask sends a request, whose version must be set.
func (a *asker) ask(q kmsg.Request, done func(kmsg.Response)) {
	if a.wire.closed {
		done(nil)
		return
	}
	a.next++
	a.asked = append(a.asked, question{q, a.next, done})
	a.wire.send(a.format.AppendRequest(nil, q, a.next)[4:])
}

// heard parses the complete replies.
func (a *asker) heard(bytes []byte) {
	a.bytes = append(a.bytes, bytes...)
	for len(a.bytes) >= 4 {
		size := int(binary.BigEndian.Uint32(a.bytes))
		if len(a.bytes) < 4+size {
			return
		}
		reply := a.bytes[4 : 4+size]
		a.bytes = a.bytes[4+size:]
		a.answer(reply)
	}
}

func (a *asker) answer(reply []byte) {
	q := a.asked[0]
	a.asked = a.asked[1:]
	response := q.request.ResponseKind()
	body := reply[4:]
	if response.IsFlexible() && response.Key() != int16(kmsg.ApiVersions) {
		body = body[1:]
	}
	err := response.ReadFrom(body)
	if number := int32(binary.BigEndian.Uint32(reply)); err == nil && number != q.number {
		err = fmt.Errorf("it answers request %d, and %d was next", number, q.number)
	}
	if err != nil {
		a.wire.cluster.violated("protocol", "the reply to a %s request, version %d: %v", kmsg.NameForKey(q.request.Key()),
			q.request.GetVersion(), err)
		return
	}
	q.done(response)
}

func (a *asker) ended() {
	asked := a.asked
	a.asked = nil
	for _, q := range asked {
		q.done(nil)
	}
}
