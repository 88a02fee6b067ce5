package node

import (
	"context"
	"math"
	"net"
	"strconv"
	"time"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/http"
	"github.com/troupe/troupe/gateway/http/registry"
	"github.com/troupe/troupe/gateway/kafka"
	"github.com/troupe/troupe/gateway/kafka/inprocess"
	"github.com/troupe/troupe/partitions"
)

// serveHTTP serves the HTTP listener for operators. It is served first, so that /readyz can report what the node is
// waiting for.
func (n *Node) serveHTTP(context.Context) error {
	n.meter.Register()
	n.meter.Registry.MustRegister(n.o.Collectors...)
	if n.listeners.http == nil {
		return nil
	}
	n.gateways.http = http.New(n.httpOptions())
	n.serve(n.listeners.http, n.gateways.http.Serve)
	return nil
}

func (n *Node) httpOptions() http.Options {
	return http.Options{
		Ready: n.Ready, InSync: n.InSync, Serves: n.Serves, CaughtUp: n.CaughtUp, ClusterInSync: n.ClusterInSync, Linked: n.Linked,
		Limitations: n.Limitations, Metrics: n.meter.Registry, NamedMetrics: n.meter.GatherNamed, Admin: n.gateways.admin.Load,
		StopWarnings: n.stopWarnings, Descriptors: n.descriptors.HTTP,
		ObjectStore: http.ObjectStore{Describe: n.objects.Describe, Replace: n.objects.Replace, CheckDeletion: n.objects.CheckDeletion,
			CheckAdoption: n.objects.CheckAdoption},
		RecoverMetadata: n.RecoverMetadata, AnonymousRecovery: n.o.AnonymousRecovery, Restorer: n.topicRestorer,
		VerifyLogs: n.verifyLogs, AdminAnywhere: n.o.AdminAnywhere, Pprof: n.o.Pprof, Authority: n.authority, TLS: n.o.TLS,
		Schemas: n.schemas, Expansion: n.expansion, SchemaLimits: n.schemaLimits, SchemaServer: n.schemaServer, Quotas: n.quotas,
		Broker: n.gateways.broker.Load, Kafka: n.gateways.inside.Load, Listeners: n.clientListeners, Links: n.linkManager,
		Hosts: n.names(), Origins: n.sites(), OpenID: n.o.OpenID, RequireTLS: n.o.HTTPTLS == HTTPTLSRequire,
		Log: n.log, Clock: n.o.Clock, Activity: n.activity, Faults: n.faults, Audit: n.audit, SchemaShares: n.stateShares,
		Starting: func() bool { return n.gateways.admin.Load() == nil }, // it is set after a restore, and after the first users were added
	}
}

func (n *Node) schemaLimits() (subjects, versions, memory int) {
	return configs.SchemaLimits(configs.Node{ID: n.o.ID, Static: n.static()}.Broker(n.image.Load()))
}

func (n *Node) stateShares() configs.StateShares {
	return configs.StateSharesIn(n.image.Load().Overrides(msg.BrokerResource, ""))
}

func (n *Node) schemaServer() registry.Server {
	return registry.Server{ClusterID: n.image.Load().ClusterID(), Version: n.o.Version, Revision: n.o.Revision}
}

// serveKafka serves the listeners for Kafka clients.
func (n *Node) serveKafka(context.Context) error {
	n.openBroker()
	server := n.newKafka(logDirs{n.directories})
	n.gateways.kafka.Store(server)
	inside := []actors.Spec{
		server.Readers(), server.Relay(), n.meter.Reporter(), partitions.LogReporter(n.o.ID, n.actors.host), n.activityReporter(),
		partitions.TimestampReader(n.o.ID, n.actors.host), n.gateways.broker.Load().DeletionReporter(),
	}
	for _, actor := range inside {
		if _, err := n.actors.system.Spawn(actor); err != nil {
			return err
		}
	}
	n.gateways.inside.Store(&inprocess.Dialer{Node: n.o.ID, Server: server, At: n.actors.system.At})
	for _, k := range n.listeners.kafka {
		for _, s := range k.sockets {
			n.serve(s, func(l net.Listener) error {
				return server.Serve(l, k.served)
			})
		}
	}
	return nil
}

// newKafka returns the server for Kafka clients.
func (n *Node) newKafka(dirs kafka.LogDirs) *kafka.Server {
	return kafka.New(kafka.Options{
		Node: n.o.ID, Image: n.image.Load, Directory: n.actors.host, At: n.actors.system.At, Clock: n.o.Clock,
		Lost: n.network.announcer.LostSince, Reaches: n.network.announcer.Reaches, Silent: n.network.announcer.Silent,
		Broker: n.gateways.broker.Load(), Leaders: n.network.announcer.Watch, Quiet: n.actors.host.Quiet,
		FallsBehind: n.fallsBehind, Overloaded: n.monitor.Overloaded, SetLogLevel: n.o.SetLogLevel, Report: n.doctorReport,
		Static: n.static(), LogDirs: dirs, Authority: n.authority, Quotas: n.quotas, Expansion: n.expansion, Activity: n.activity,
		Schemas: n.schemas, SchemaPage: n.schemas.ReadPage, Log: n.log, Random: n.o.Random, Registerer: n.meter.Registry,
		Limits: n.limits(), Descriptors: n.descriptors.Kafka,
	})
}

// serve runs answer for a listener on a new goroutine, until the listener is closed.
func (n *Node) serve(l net.Listener, answer func(net.Listener) error) {
	n.lifetime.served.Add(1)
	go func() {
		defer n.lifetime.served.Done()
		if err := answer(l); err != nil {
			n.log.Error().Err(err).Str("listener", l.Addr().String()).
				Msg("a listener failed; it accepts no more clients until the node is restarted")
		}
	}()
}

// limits returns the limits for Kafka clients.
func (n *Node) limits() kafka.Limits {
	budgets := budgetsFor(n.o.Memory)
	return kafka.Limits{
		MaxRequestBytes: int(n.intConfig("socket.request.max.bytes")),
		BytesInFlight:   int(budgets.requests),
		FetchBytes:      int(budgets.fetches),
		FetchMaxBytes:   int(n.intConfig("fetch.max.bytes")),
		IdleTimeout:     n.durationConfig("connections.max.idle.ms"),
		FetchSessions:   int(n.intConfig("max.incremental.fetch.session.cache.slots")),
	}
}

// intConfig returns a numeric broker config with its value at the start. It is only used for configs that can't change
// later.
func (n *Node) intConfig(name string) int64 {
	v := configs.Resolve(msg.BrokerResource, name, configs.Layers{Static: n.o.Static})
	parsed, err := strconv.ParseInt(*v.Value, 10, 64)
	if err != nil {
		panic("node: broker config " + name + " is not a number: " + *v.Value) // Check has validated it
	}
	return parsed
}

func (n *Node) durationConfig(name string) time.Duration {
	return time.Duration(min(n.intConfig(name), math.MaxInt64/int64(time.Millisecond))) * time.Millisecond
}
