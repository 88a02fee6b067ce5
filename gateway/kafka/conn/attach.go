package conn

import (
	"net"

	"github.com/troupe/troupe/gateway/auth"
)

// Attach serves a connection from inside this process, whose client has logged in elsewhere. It counts as a connection, but is
// never refused because of the limits on their number. Its caller reserves the memory for the requests. After Shutdown the
// connection is closed.
func (s *Server) Attach(socket net.Conn, listener Listener, client auth.Session) {
	c := newConnection(s, socket, listener)
	c.SetSession(client)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.draining {
		_ = socket.Close()
		return
	}
	s.startLocked(c)
}
