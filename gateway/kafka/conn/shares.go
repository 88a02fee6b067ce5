package conn

import (
	"github.com/troupe/troupe/actors/network/descriptors"
	"github.com/troupe/troupe/gateway/auth"
)

// claimShare counts a connection for its principal, with its first request after authentication. It fails if the principal has
// its share already, so that there is always room for another one.
func (c *Connection) claimShare() error {
	principal := c.client.Load().Principal
	if c.hasShare || c.waiting == nil || principal == auth.Anonymous || !c.isVerified() {
		return nil
	}
	s := c.server
	limit, _ := s.MaxConnections()
	cause := "max.connections"
	if allowed := s.Descriptors.Limit(); allowed < limit {
		limit, cause = allowed, "what the node's limit of open files allows"
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	held := s.perPrincipal[principal]
	if descriptors.HasItsShare(held, len(s.principals), limit) {
		return frameErrorf("%s has %d connections, its share of %s: close some, or raise the limit", principal, held, cause)
	}
	if _, open := s.connections[c]; open {
		s.principals[c] = principal
		s.perPrincipal[principal]++
	}
	c.hasShare = true
	return nil
}

func (s *Server) releaseShareLocked(c *Connection) {
	if principal, counted := s.principals[c]; counted {
		delete(s.principals, c)
		if s.perPrincipal[principal]--; s.perPrincipal[principal] == 0 {
			delete(s.perPrincipal, principal)
		}
	}
}
