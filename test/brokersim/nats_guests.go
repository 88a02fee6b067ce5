package brokersim

import (
	"bytes"
	"net"
	"time"
)

// natsLine is a guest's connection to a node's NATS server.
type natsLine struct {
	conn *natsConn
	// sent and heard are when the last bytes in each direction arrive.
	sent, heard time.Duration
	closed      bool
}

// dialNATS connects a guest to a node. The connection and the handshake take no virtual time, because NATS's Go client
// holds a lock meanwhile, and no time passes in a synctest bubble while a goroutine waits for a lock.
func (m *Machine) dialNATS(host string) (net.Conn, error) {
	g := m.guests
	g.mu.Lock()
	s := g.listening[host]
	g.mu.Unlock()
	if s == nil {
		return nil, errRefused
	}
	v, theirs, err := m.visit()
	if err != nil {
		return nil, err
	}
	g.ask(v.number, func() { v.line = s.admit(m, v.arrive, v.hangUp) })
	go func() {
		if said, err := shakeHands(v.pipe); err == nil {
			g.ask(v.number, func() { v.line.hear(said) })
		}
		go v.speak()
		v.listen()
	}()
	return theirs, nil
}

// shakeHands greets a client, and answers the PING that follows its CONNECT. It returns the CONNECT line.
func shakeHands(with net.Conn) (said []byte, err error) {
	if _, err := with.Write(greeting); err != nil {
		return nil, err
	}
	for ping := []byte("PING\r\n"); ; {
		p := make([]byte, 4096)
		n, err := with.Read(p)
		if err != nil {
			return nil, err
		}
		said = append(said, p[:n]...)
		if connect, whole := bytes.CutSuffix(said, ping); whole {
			_, err := with.Write([]byte("PONG\r\n"))
			return connect, err
		}
	}
}

// admit accepts a guest's connection. take receives what the server sends, and end is called when the connection ends.
func (s *natsServer) admit(m *Machine, take func([]byte), end func()) *natsLine {
	c, l := s.node.cluster, &natsLine{}
	arrive := func(after time.Duration, f func()) {
		l.heard = max(l.heard, c.Now()+after)
		c.clients.in(l.heard-c.Now(), func() {
			if !l.closed {
				f()
			}
		})
	}
	l.conn = s.accept(
		func(p []byte) { arrive(c.clients.travel(), func() { take(p) }) },
		func(after time.Duration) { arrive(after, func() { l.closed = true; end() }) })
	l.conn.machine = m
	if s.life.dead || s.ignoresClients {
		l.conn.end(c.clients.travel())
	}
	return l
}

func (l *natsLine) send(f func()) {
	c := l.conn.server.node.cluster
	l.sent = max(l.sent, c.Now()+c.clients.travel())
	c.clients.in(l.sent-c.Now(), func() { l.conn.server.life.do(f) })
}

func (l *natsLine) hear(p []byte) {
	l.send(func() {
		if !l.conn.server.ignoresClients {
			l.conn.hear(p)
		}
	})
}

func (l *natsLine) close() {
	l.closed = true
	l.send(l.conn.leave)
}
