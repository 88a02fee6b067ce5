package http

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	stdlog "log"
	"net"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/actors/network/descriptors"
	"github.com/troupe/troupe/gateway/audit"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/gateway/broker/activity"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/http/console"
	"github.com/troupe/troupe/gateway/http/registry"
	"github.com/troupe/troupe/gateway/http/registry/serde"
	"github.com/troupe/troupe/gateway/http/rest"
	"github.com/troupe/troupe/gateway/http/session"
	"github.com/troupe/troupe/gateway/kafka/inprocess"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
	"github.com/troupe/troupe/gateway/ops/clusterhealth"
	"github.com/troupe/troupe/gateway/ops/redrive"
	"github.com/troupe/troupe/gateway/quota"
)

// Options configure a Server.
type Options struct {
	// Ready returns the reason why the node does not serve clients, or nil if it does.
	Ready func() error
	// InSync returns the reason why the node should not count on others being stopped, or nil if it is ready and all its
	// replicas are in sync.
	InSync func() error
	// Serves and CaughtUp are Ready and InSync about this node alone: partitions without a leader don't count.
	Serves, CaughtUp func() error
	// Linked returns the reason if the node lacks a link to another one that runs, for at most maxWait after its start.
	Linked func(maxWait time.Duration) error
	// ClusterInSync returns the reason if a node is down, if a replica of any node is not in sync, or if the cluster has more nodes
	// than a limit other than 0.
	ClusterInSync func(nodeLimit int) error
	// Starting reports whether the node may not know its users and ACLs yet. Nil means that it knows them.
	Starting func() bool
	// Faults returns those of the cluster, or nil while the node is starting. It may be nil.
	Faults func(sees func(topic string) bool) []clusterhealth.Fault
	// StopWarnings returns what the stop of a node, or with msg.NoNode of any node, costs although all replicas are in sync. It may be nil.
	StopWarnings func(node msg.NodeID, sees func(topic string) bool) []string
	// Limitations lists what operators should know of a ready node, a line each. Nil means nothing.
	Limitations func() []string
	// Metrics provides the metrics for /metrics.
	Metrics prometheus.Gatherer
	// NamedMetrics, unless it is nil, adds those that name topics and groups.
	NamedMetrics func(Scraper) ([]*dto.MetricFamily, error)
	// Admin returns the client for requests to the controller, or nil as long as Broker does. If the function
	// itself is nil, /admin is disabled. AdminAnywhere accepts admin requests from other machines, too.
	Admin         func() *admin.Client
	AdminAnywhere bool
	// ObjectStore is needed with Admin.
	ObjectStore ObjectStore
	// RecoverMetadata makes this node's replica of the metadata log the only one. It also works while the node can't
	// start because that log has lost its majority.
	RecoverMetadata func(context.Context) error
	// AnonymousRecovery lets this machine request that without credentials, while the node does not know its users.
	AnonymousRecovery bool
	// Restorer is only called once Admin has a result.
	Restorer func() TopicRestorer
	// VerifyLogs reads and checks the logs of this node, with at most rate bytes per second, and reports each.
	VerifyLogs func(ctx context.Context, rate int64, report func(Verified)) error
	// Links returns the manager of the links from other clusters, or nil while the node is starting.
	Links func() linkapi.Manager
	// Schemas is the state of the schema registry. Nil disables it.
	Schemas *registry.Store
	// SchemaLimits, SchemaShares, SchemaServer and Quotas are those of registry.Options.
	SchemaLimits func() (subjects, versions, memory int)
	SchemaShares func() configs.StateShares
	SchemaServer func() registry.Server
	Quotas       *quota.Quotas
	// Activity counts what clients do. It may be nil.
	Activity *activity.Monitor
	// Broker returns the API below the protocols, or nil while the node is starting. If the function itself is nil, the REST API is
	// disabled.
	Broker func() *broker.Broker
	// Kafka returns what connects the console to Kafka's protocol in the name of its users, or nil while the node is starting. If
	// the function itself is nil, there is no console.
	Kafka func() *inprocess.Dialer
	// Listeners returns how clients connect to this node, for the console.
	Listeners func() console.Listeners
	// makeAPIs sets these: the schema registry, what converts values with its schemas, and the REST API. Each is nil if it is disabled.
	schemas *registry.Registry
	serde   *serde.Serde
	rest    *rest.API
	// redrive is shared by /admin and the console. makeAPIs sets it, too.
	redrive *redrive.Sender
	// Hosts are the names of this node in URLs, beside those that nobody else can have.
	Hosts []string
	// Origins are web sites whose pages may send every request, as scheme://host[:port], beside the node's own. A proxy that passes
	// requests on under another name makes such a site.
	Origins []string
	// OpenID is a provider of identities at which people can log in, or nil.
	OpenID *session.OpenID
	// Pprof enables /debug/pprof.
	Pprof bool
	// Audit logs administrative changes. It may be nil.
	Audit *audit.Log
	// Authority verifies logins, and decides who gets details, metrics and administration. Nil allows everything.
	Authority *auth.Authority
	// Expansion is the memory for what requests expand to. Each request's context has a reservation. Nil means no limit.
	Expansion *budget.Budget
	// Descriptors counts the connections, and limits them. It may be nil.
	Descriptors *descriptors.Share
	// TLS holds the node's certificates. If it is set, the listener accepts connections with TLS, and those without, too.
	TLS *certificates.Store
	// RequireTLS rejects requests without TLS, except for /healthz and /readyz.
	RequireTLS bool
	Log        zerolog.Logger
	// Clock defaults to the machine's clock.
	Clock clock.Clock
}

// Server serves HTTP on one listener.
type Server struct {
	http        http.Server
	rest        *rest.API
	tls         *tls.Config
	log         zerolog.Logger
	descriptors *descriptors.Share
	idle        idleConnections
}

// Limits for requests, all of which are small, and for slow clients. Routes limit the writing of their responses, as
// taking a profile lasts as long as its request says.
const (
	maxHeaderBytes    = 16 << 10
	readHeaderTimeout = 5 * time.Second
	readTimeout       = 10 * time.Second
	idleTimeout       = time.Minute
)

// New creates a server. It does not listen until Serve is called.
func New(o Options) *Server {
	s := &Server{log: o.Log, descriptors: o.Descriptors, idle: idleConnections{clock: cmp.Or(o.Clock, clock.System())}}
	if o.TLS != nil {
		s.tls = o.TLS.Server(tls.VerifyClientCertIfGiven) // probes have none
	}
	o.makeAPIs()
	s.rest = o.rest
	s.http = http.Server{
		Handler:           newHandler(o),
		MaxHeaderBytes:    maxHeaderBytes,
		ReadHeaderTimeout: readHeaderTimeout,
		ReadTimeout:       readTimeout,
		IdleTimeout:       idleTimeout,
		ConnContext:       withConn,
		ConnState:         s.idle.track,
		ErrorLog:          stdlog.New(complaints{o.Log}, "", 0),
	}
	return s
}

// Serve handles requests until Shutdown is called, and then returns nil.
func (s *Server) Serve(l net.Listener) error {
	if err := s.http.Serve(newListener(l, s.tls, s.descriptors, &s.idle)); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serving HTTP on %s: %w", l.Addr(), err)
	}
	return nil
}

// CloseConsumers ends the consumers of the REST API, and the streams of events. Their groups go on without them.
func (s *Server) CloseConsumers(ctx context.Context) {
	if s.rest != nil {
		s.rest.Close(ctx)
	}
}

// HearMembers passes another node's hint about group members to the REST API.
func (s *Server) HearMembers(hint []byte) {
	if s.rest != nil {
		s.rest.Hear(hint)
	}
}

// Shutdown waits for the requests in progress until ctx ends, and then closes the remaining connections.
func (s *Server) Shutdown(ctx context.Context) error {
	if err := s.http.Shutdown(ctx); err != nil {
		return errors.Join(err, s.http.Close())
	}
	return nil
}

// complaints writes the log lines of net/http to the node's log.
type complaints struct{ log zerolog.Logger }

func (c complaints) Write(line []byte) (int, error) {
	c.log.Debug().Str("complaint", string(line)).Msg("http")
	return len(line), nil
}
