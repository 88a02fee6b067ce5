package node

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/netip"
	"net/url"
	"slices"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/nats/access"
	"github.com/troupe/troupe/gateway/validate"
)

// LoginMode says whether clients have to log in.
type LoginMode string

const (
	LoginOff LoginMode = "off"
	// LoginOptional lets clients without credentials in as auth.Anonymous.
	LoginOptional LoginMode = "optional"
	LoginRequired LoginMode = "on"
)

// natsLogin returns whether NATS clients have to log in.
func (o *Options) natsLogin() LoginMode {
	if o.NATSLogin != "" {
		return o.NATSLogin
	}
	if o.needsLogin() {
		return LoginRequired
	}
	return LoginOff
}

// checkNATSLogin checks the options for logins of NATS clients.
func (o *Options) checkNATSLogin() error {
	if !slices.Contains([]LoginMode{"", LoginOff, LoginOptional, LoginRequired}, o.NATSLogin) {
		return fmt.Errorf("authentication of NATS clients %q: want on, optional, off or auto", o.NATSLogin)
	}
	for _, origin := range o.NATSOrigins {
		if u, err := url.Parse(origin); err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
			return fmt.Errorf("web site %q, whose pages may connect by WebSocket: want https://HOST or https://HOST:PORT", origin)
		}
	}
	return nil
}

// natsTLS returns the TLS configuration for NATS clients, nil if there is none.
func (n *Node) natsTLS() *tls.Config {
	if n.o.TLS == nil {
		return nil
	}
	return n.o.TLS.Server(tls.VerifyClientCertIfGiven)
}

// admitsAnonymous reports whether NATS clients may use a listener without logins. Nothing on it tells them apart, so they are
// refused once rights are enforced, or may be without this node knowing.
func (n *Node) admitsAnonymous() bool {
	return n.authority.Mode() != auth.On && n.authority.Stale() == nil
}

// serveLogins serves NATS clients that log in. The other parts of the NATS gateway must run.
func (n *Node) serveLogins(context.Context) error {
	mode := n.o.natsLogin()
	if n.o.NATS == "" || mode == LoginOff {
		return nil
	}
	consumers, operators := n.gateways.consumers.Load(), n.gateways.operators
	logins, err := access.Open(access.Options{
		Node: n.o.ID, Clients: n.o.NATS, WebSocket: n.o.NATSWebSocket, Origins: n.o.NATSOrigins, TLS: n.natsTLS(),
		Connections: n.o.NATSConnections, Descriptors: n.descriptors.NATS,
		Anonymous: mode == LoginOptional, Authority: n.authority, Quotas: n.quotas, Activity: n.activity, Accepts: n.acceptsNATSClients(),
		Audit: n.audit, Certificates: n.o.TLS,
		Dial: n.deps.nats.InProcessConn, Token: bus.RelayToken, Image: n.image.Load, Memory: n.o.Memory,
		CreatesTopics: validate.NewConfigs(n.o.ID, n.static()).CreatesTopics,
		Group:         consumers.ReceiveRequest, Fetch: consumers.ReceiveFetch, Admin: operators.Receive,
		Divert:    consumers.Divert,
		Leader:    n.leaderOfPartition,
		Revoked:   n.gateways.broker.Load().Groups().EndRevoked,
		Discards:  n.gateways.publishers.Load().Discards,
		Published: func(done func()) { (*n.gateways.published.Load())(done) }, Clock: n.o.Clock, Log: n.log, Random: n.o.Random,
	})
	if err != nil {
		return fmt.Errorf("%w; if another process has a port, choose others with --nats and --nats-websocket", err)
	}
	n.gateways.logins.Store(logins)
	n.meter.Logins.Set(logins.Stats)
	return nil
}

func (n *Node) leaderOfPartition(topic string, partition int32) msg.NodeID {
	t, exists := n.image.Load().Topic(topic)
	if !exists {
		return msg.NoNode
	}
	return n.gateways.broker.Load().Leadership(msg.TopicPartition{Topic: t.ID, Partition: partition}).Leader
}

// acceptsNATSClients returns a function that reports whether an address may open another connection for a NATS client.
func (n *Node) acceptsNATSClients() func(netip.Addr) bool {
	return func(address netip.Addr) bool {
		allowed := n.quotas.AllowConnection(address)
		if !allowed {
			n.limited.Warn("rejecting a NATS client: its address opens more connections than its quota allows (connection_creation_rate)",
				address.String(), "").Stringer("client", address).Send()
		}
		return allowed && n.authority.Stale() == nil
	}
}

// pacePublishers limits NATS clients to the speed at which flush tells that their messages are processed.
func (n *Node) pacePublishers(flush func(done func())) {
	n.deps.nats.Pace(flush)
	n.gateways.published.Store(&flush)
}
