package kafka

import (
	"net"
	"time"

	"github.com/troupe/troupe/gateway/broker/route"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// groupTimeout bounds how long an answer about several groups waits for their coordinators.
const groupTimeout = 30 * time.Second

// askGroup sends a request to the coordinator of a group on this node, like askCoordinator.
func (s *Server) askGroup(c *conn.Call, group string, q route.Request, answer func(error)) {
	s.askCoordinator(c, route.Groups, group, q, answer)
}

// alterGroup is askGroup for an administrative change.
func (s *Server) alterGroup(c *conn.Call, group string, q route.Request, answer func(error)) {
	s.askGroup(c, group, q, func(err error) {
		s.Broker.Audit().RecordRequest(c.Client(), q, err, func() { answer(err) })
	})
}

// postGroup sends a request to the coordinator of a group on this node.
func (s *Server) postGroup(group string, q route.Request, done func(error)) {
	s.Broker.LocalRouter().Send(route.Groups, group, q, done)
}

// clientHost returns the client's address as group descriptions show it: with a slash in front, as Java formats it.
func clientHost(c *conn.Call) string { return hostOf(c.Connection().RemoteAddr()) }

func hostOf(client net.Addr) string {
	host, _, err := net.SplitHostPort(client.String())
	if err != nil {
		return "/" + client.String()
	}
	return "/" + host
}

// orEmpty returns a nullable string, with "" for null.
func orEmpty(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}
