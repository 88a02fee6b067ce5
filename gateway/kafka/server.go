package kafka

import (
	"context"
	"math"
	"net"
	"sync/atomic"

	"github.com/troupe/troupe/actors/loglimit"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/kafka/conn"
	"github.com/troupe/troupe/gateway/validate"
)

// Server serves Kafka clients. Create it with New, add listeners with Serve, and stop it with Shutdown.
type Server struct {
	Options
	connections       *conn.Server
	requestBudget     *budget.Budget
	fetchBudget       *budget.Budget
	waitingFetches    *budget.Budget
	configs           *validate.Configs
	sessions          *sessionCache
	shareSessions     shareSessions
	rackBytes         rackBytes
	offline           offlinePartitions
	foundCoordinators foundCoordinators
	// rightsVersion counts the changes of clients' rights.
	rightsVersion atomic.Uint64

	// rawLogin handles login messages without headers. refusedLogins is the log of logins that failed, which is
	// rate-limited. rechecking is set while a check of all sessions is due.
	rawLogin      *conn.API
	refusedLogins *loglimit.Limiter
	rechecking    atomic.Bool
}

// New creates a server without listeners.
func New(o Options) *Server {
	if o.Expansion == nil {
		o.Expansion = budget.New(256 << 20)
	}
	o.Limits = o.Limits.withDefaults()
	s := &Server{Options: o, refusedLogins: loglimit.New(o.Log, o.Clock)}
	s.rawLogin = s.newRawLogin()
	s.requestBudget = budget.New(2 * s.Limits.BytesInFlight)
	s.fetchBudget = budget.New(2 * s.Limits.FetchBytes)
	s.waitingFetches = budget.New(2 * maxWaitingFetchBytes)
	s.configs = validate.NewConfigs(o.Node, o.Static)
	s.sessions = newSessionCache(s.Limits.FetchSessions, o.Random)
	s.shareSessions = shareSessions{memory: budget.New(2 * maxShareSessionBytes), all: map[shareMember]*shareSession{},
		slots: budget.New(2 * s.configs.BrokerNumber(metadata.Empty(), "group.share.max.share.sessions"))}
	s.connections = conn.New(conn.Options{
		APIs: s.bindAPIs(), Requests: s.requestBudget, Expansion: s.Expansion,
		MaxConnections: s.maxConnections, Descriptors: o.Descriptors, MaxRequestBytes: s.Limits.MaxRequestBytes,
		IdleTimeout: s.Limits.IdleTimeout, StallTimeout: s.Limits.StallTimeout,
		NewState: func() any { return new(connectionState) }, Closed: s.endShareSessions,
		Admit: s.admit, Logins: s.logins(), Meter: meter{o.Quotas}, AllowConnection: o.Quotas.AllowConnection,
		Clock: o.Clock, Log: o.Log, Registerer: o.Registerer, Activity: o.Activity,
	})
	s.registerMetrics()
	o.Authority.OnChange(s.wakeFetches)
	s.Authority.OnChange(s.closeInvalidSoon)
	return s
}

// maxConnections returns how many connections may be open, and how many of them from one address.
func (s *Server) maxConnections() (all, perIP int) {
	image := s.Image()
	return minLimit(s.Limits.Connections, s.configs.BrokerNumber(image, "max.connections")),
		minLimit(s.Limits.ConnectionsPerIP, s.configs.BrokerNumber(image, "max.connections.per.ip"))
}

// minLimit returns the smaller of two limits, where 0 means unlimited.
func minLimit(a, b int) int {
	if a == 0 {
		a = math.MaxInt
	}
	if b == 0 {
		b = math.MaxInt
	}
	return min(a, b)
}

// Serve accepts connections on a listener until that is closed. After Shutdown it returns nil. It closes the listener
// when it returns.
func (s *Server) Serve(l net.Listener, of conn.Listener) error { return s.connections.Serve(l, of) }

// Converse begins a conversation, for simulations.
func (s *Server) Converse(o conn.ConversationOptions) *conn.Conversation {
	return s.connections.Converse(o)
}

// Draining reports whether Shutdown has been called.
func (s *Server) Draining() bool { return s.connections.Draining() }

// Shutdown stops accepting connections and requests, waits until requests in flight are answered, and closes each
// connection after that. When ctx ends, it closes the remaining connections at once, and returns the context's error.
func (s *Server) Shutdown(ctx context.Context) error {
	return s.connections.Shutdown(ctx)
}
