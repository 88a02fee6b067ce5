package server

import (
	"strings"
	"sync"
	"sync/atomic"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe/troupe/actors/loglimit"
	"github.com/troupe/troupe/actors/network/bus/private"
)

// leaderSubjects have no subscriber during each election, which the clients that use them expect.
const leaderSubjects = "troupe.topic."

// usedSubjects are those to which a client has published. The server drops a message to which nobody subscribes, and has no hook for
// that. A wildcard for such subjects would also match those of the API. So this reads the server's cache of the client's permissions.
type usedSubjects struct {
	cache *sync.Map // subject → whether it is allowed
	size  *int32
	// checked is the greatest size so far. The cache holds about 128 subjects, which bounds the work for a connection.
	checked int32
	check   func(subject string)
}

// watchSubjects has the subjects of a client checked. The client must have its permissions.
func (s *NodeServer) watchSubjects(client server.ClientAuthentication) {
	address := client.RemoteAddress()
	u, open := s.pace.usages.all.Load(address)
	cache, size := permissionCache(client)
	if !open || cache == nil {
		return
	}
	u.(*usage).subjects.Store(&usedSubjects{cache: cache, size: size, check: func(subject string) {
		if !strings.HasPrefix(subject, leaderSubjects) && !s.HasClientSubscribers(subject) {
			s.limited.Warn("a NATS client publishes to a subject that no node serves, so its messages are discarded: "+
				"use troupe.TOPIC, with ~ for each dot in the topic's name", loglimit.Host(address.String()), subject).
				Stringer("address", address).Str("subject", subject[:min(len(subject), 300)]).Send()
		}
	}})
}

// permissionCache returns the cache of a client's permissions and its size, or nil if there is none.
func permissionCache(client server.ClientAuthentication) (*sync.Map, *int32) {
	private.Lock.Of(client).RLock() // a change of routes authenticates the client again, which replaces its permissions
	defer private.Lock.Of(client).RUnlock()
	permissions := private.Permissions.Of(client)
	if permissions.IsNil() {
		return nil, nil
	}
	return private.PermissionCache.Of(permissions.Interface()), private.PermissionCacheSize.Of(permissions.Interface())
}

// checkIfGrown checks the allowed subjects if there are new ones. The server itself logs the others. Only the client's reading goroutine
// calls it.
func (u *usedSubjects) checkIfGrown() {
	size := atomic.LoadInt32(u.size)
	if size <= u.checked {
		return
	}
	u.checked = size
	for key, value := range u.cache.Range {
		subject, _ := key.(string)
		if allowed, _ := value.(bool); allowed {
			u.check(subject)
		}
	}
}
