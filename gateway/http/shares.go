package http

import (
	"fmt"
	"net/http"
	"sync"

	"github.com/troupe/troupe/actors/network/descriptors"
	"github.com/troupe/troupe/gateway/auth"
)

// shares counts the requests in flight, each of which occupies a connection. A connection itself has no principal, since a proxy sends
// the requests of many on one.
type shares struct {
	mu   sync.Mutex
	held map[auth.Principal]int
	all  int
}

// withinShare rejects the requests of an authenticated principal that has its share of the connections, so that its event streams keep
// no other principal out.
func withinShare(connections *descriptors.Share, next http.Handler) http.Handler {
	s := &shares{held: map[auth.Principal]int{}}
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		principal := clientOf(q).Principal
		if principal == auth.Anonymous || isServedWhenFull(q) {
			next.ServeHTTP(w, q)
			return
		}
		if err := s.take(principal, connections.Limit()); err != nil {
			w.Header().Set("Connection", "close")
			replyUnavailable(w, q, err.Error())
			return
		}
		defer s.release(principal)
		next.ServeHTTP(w, q)
	})
}

func (s *shares) take(principal auth.Principal, limit int) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if held := s.held[principal]; descriptors.HasItsShare(held, s.all, limit) {
		return fmt.Errorf("%s has %d requests in flight, its share of the %d HTTP connections that the node's limit of open files allows: "+
			"close streams, use another node, or raise the limit (ulimit -Hn, or LimitNOFILE in systemd)", principal, held, limit)
	}
	s.held[principal]++
	s.all++
	return nil
}

func (s *shares) release(principal auth.Principal) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.held[principal]--
	s.all--
	if s.held[principal] == 0 {
		delete(s.held, principal)
	}
}
