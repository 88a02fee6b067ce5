package brokersim

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/network/bus"
	subjects "github.com/troupe/troupe/gateway/nats/protocol"
)

// natsConn is the server's end of a connection with NATS's client protocol. The other end is a client or the node's own
// gateway.
type natsConn struct {
	server *natsServer
	// internal is true for a connection of the node's own gateway.
	internal bool
	// machine is nil unless the other end is a guest.
	machine *Machine
	// said are the options in the client's CONNECT.
	said struct {
		Echo         bool   `json:"echo"`
		NoResponders bool   `json:"no_responders"`
		Token        string `json:"auth_token"`
	}
	// published has the subjects to which a client has published.
	published map[string]bool
	// bytes are the start of an incomplete line or message.
	bytes []byte
	// say sends bytes to the other end. end tells it that no more will come.
	say func([]byte)
	end func(after time.Duration)
}

// greeting is the INFO line, which a server sends first.
var greeting = fmt.Appendf(nil, `INFO {"server_id":"simulated","version":"2.0.0","proto":1,"headers":true,"max_payload":%d}`+"\r\n",
	bus.MaxPayload)

// accept registers a new connection.
func (s *natsServer) accept(say func([]byte), end func(time.Duration)) *natsConn {
	n := &natsConn{server: s, say: say, end: end, published: map[string]bool{}}
	n.said.Echo = true
	s.conns = append(s.conns, n)
	return n
}

// leave removes a connection and its subscriptions.
func (n *natsConn) leave() {
	s := n.server
	s.conns = slices.DeleteFunc(s.conns, func(other *natsConn) bool { return other == n })
	s.interests = slices.DeleteFunc(s.interests, func(i *interest) bool { return i.conn == n })
}

// hear parses what the other end writes.
func (n *natsConn) hear(p []byte) {
	n.bytes = append(n.bytes, p...)
	for {
		line, rest, whole := bytes.Cut(n.bytes, []byte("\r\n"))
		if !whole {
			return
		}
		what, text, _ := strings.Cut(string(line), " ")
		if what == "PUB" || what == "HPUB" {
			if rest, whole = n.hearMessage(strings.Fields(text), what == "HPUB", rest); !whole {
				return
			}
		} else if err := n.obey(what, text); err != nil {
			n.server.node.cluster.violated("protocol", "%.80q is no NATS: %v", line, err)
			return
		}
		n.bytes = rest
	}
}

// obey executes a protocol line other than PUB and HPUB.
func (n *natsConn) obey(what, text string) error {
	fields := strings.Fields(text)
	switch {
	case what == "PING":
		n.say([]byte("PONG\r\n"))
	case what == "PONG":
	case what == "CONNECT":
		return json.Unmarshal([]byte(text), &n.said)
	case what == "SUB" && len(fields) == 2:
		n.server.interests = append(n.server.interests, &interest{conn: n, subject: fields[0], sid: fields[1]})
	case what == "SUB" && len(fields) == 3:
		n.server.interests = append(n.server.interests, &interest{conn: n, subject: fields[0], queue: fields[1], sid: fields[2]})
	case what == "UNSUB" && len(fields) == 1:
		n.server.interests = slices.DeleteFunc(n.server.interests, func(i *interest) bool { return i.conn == n && i.sid == fields[0] })
	case what == "UNSUB" && len(fields) == 2: // unsubscribes after a number of messages, which clients count too
	default:
		return fmt.Errorf("there is no such line")
	}
	return nil
}

// hearMessage parses a message. fields are those of its protocol line, and p begins with its payload. whole is false if
// the message is incomplete.
func (n *natsConn) hearMessage(fields []string, hasHeader bool, p []byte) (rest []byte, whole bool) {
	m := &NATSMessage{Subject: fields[0]}
	size, _ := strconv.Atoi(fields[len(fields)-1]) // clients send valid numbers
	if len(p) < size+2 {
		return nil, false
	}
	numbers, header := 1, 0
	if hasHeader {
		numbers = 2
		header, _ = strconv.Atoi(fields[len(fields)-2])
		m.Header = slices.Clone(p[:header])
	}
	if len(fields) == numbers+2 {
		m.Reply = fields[1]
	}
	m.Payload = slices.Clone(p[header:size])
	if !n.internal {
		n.published[m.Subject] = true
	}
	if n.machine != nil && n.machine.disturbNATS != nil {
		if rejection := n.machine.disturbNATS(m); rejection != nil {
			n.respond(rejection)
			return p[size+2:], true
		}
	}
	publish := func() {
		if !n.server.life.dead {
			n.server.publish(n, m)
		}
	}
	if n.machine != nil && IsPublishSubject(m.Subject) {
		n.machine.carryPublish(publish)
	} else {
		publish()
	}
	return p[size+2:], true
}

// IsPublishSubject reports whether a message to this subject appends records.
func IsPublishSubject(subject string) bool {
	a := subjects.Parse(subject)
	return a.Kind == subjects.Publish || a.Kind == subjects.Lead
}

// tell sends a message to the other end, for one of its subscriptions.
func (n *natsConn) tell(sid string, m *NATSMessage) {
	words := []string{"MSG", m.Subject, sid}
	if m.Reply != "" {
		words = append(words, m.Reply)
	}
	if m.Header != nil {
		words[0] = "HMSG"
		words = append(words, strconv.Itoa(len(m.Header)))
	}
	words = append(words, strconv.Itoa(len(m.Header)+len(m.Payload)))
	n.say(slices.Concat([]byte(strings.Join(words, " ")), []byte("\r\n"), m.Header, m.Payload, []byte("\r\n")))
}

// nobodyFor sends the status 503 to a requester if its request had no subscriber.
func (n *natsConn) nobodyFor(m *NATSMessage) {
	if n.said.NoResponders {
		n.respond(&NATSMessage{Subject: m.Reply, Header: []byte("NATS/1.0 503\r\n\r\n")})
	}
}

// respond sends the server's own response to a request of the other end, unless that has no reply subject.
func (n *natsConn) respond(m *NATSMessage) {
	for _, i := range n.server.interests {
		if m.Subject != "" && i.conn == n && matches(i.subject, m.Subject) {
			n.tell(i.sid, m)
			return
		}
	}
}
