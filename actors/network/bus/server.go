package bus

import (
	"context"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/loglimit"
	"github.com/troupe/troupe/actors/msg"
)

const (
	// routesUser is the user name of routes; the password is the secret.
	routesUser = "troupe"
	// With routePing and routePingsOut a silent route is detected in three seconds.
	routePing     = time.Second
	routePingsOut = 2
	// writeDeadline is how long a peer or client may accept no bytes before it is disconnected. Without the write
	// timeout policies that are set with it, a client would have to read everything that is queued for it within that
	// time.
	writeDeadline = 2 * time.Second
	// MaxPayload is the maximum size of a message in bytes, which is NATS's default.
	MaxPayload = 1 << 20
	// MaxPending is the number of bytes that may be queued for one connection of this server before it is closed. From
	// three quarters of it on, the server slows down the connections that publish to it. Clients that publish by TCP
	// are stopped long before that (gateway/nats/server/pace.go).
	MaxPending = 16 << 20
	// reportEvery is the number of failed dials of a route (one a second) after which the failure is logged again.
	reportEvery = 300
	// Start checks every startPause, up to startTries times, whether the listeners are open.
	startPause = time.Millisecond
	startTries = 5000
	// trustedKey makes the server leave authentication to authenticator.Check when its options are reloaded, which
	// happens whenever the routes change. Without a trusted key it would close the connections of all clients that sent
	// a user name or an nkey that its options don't list. The key is the public half of a pair whose private half was
	// thrown away; nothing is ever verified with it.
	trustedKey = "OBVWPUIE4PUW6VDGLA7RH372QSGQ5YJDIHPDPNIWDYZDK375RRXQSIHF"
	// noPort is an invalid port, used if there is no client listener. With DontListen, this version of the server never
	// opens its route listener either, and then hangs in Shutdown. With an invalid port it reports an error
	// (serverLog.Fatalf) and goes on.
	noPort = 1 << 16
)

// Listeners are those of an embedded server for its clients.
type Listeners interface {
	// Listen is called before the server starts.
	Listen(*server.Server) error
	// IsListening reports whether the listeners are open.
	IsListening() bool
}

// StartServer starts an embedded server that was made with these options, and waits until its listeners are open. clients is nil if
// it has none for clients. Warnings of the server that contain one of the texts in unlogged are dropped.
func StartServer(s *server.Server, options *server.Options, clients Listeners, log zerolog.Logger, unlogged ...string) error {
	serverLog := &serverLog{log: log, limited: loglimit.New(log, nil), closed: options.Port == noPort, unlogged: unlogged}
	routed := options.Cluster.Port != 0
	s.SetLoggerV2(serverLog, false, false, false)
	if clients != nil {
		if err := clients.Listen(s); err != nil {
			return err
		}
	}
	s.Start()
	err := awaitListeners(serverLog, func() bool {
		return (!routed || s.ClusterAddr() != nil) && (clients == nil || clients.IsListening())
	})
	if err != nil {
		s.Shutdown()
	}
	return err
}

// awaitListeners waits until the listeners are open, or returns an error. It uses the machine's clock, as the server
// does.
func awaitListeners(log *serverLog, open func() bool) error {
	for range startTries {
		if err := log.startError(); err != nil {
			return err
		}
		if open() {
			return nil
		}
		clock.Sleep(context.Background(), clock.System(), startPause)
	}
	return fmt.Errorf("the listeners did not open within %v", startPause*startTries)
}

// BaseOptions returns the options that all embedded servers of a node have. They include no listener.
func BaseOptions(node msg.NodeID) *server.Options {
	return &server.Options{
		ServerName:             serverName(node),
		NoSigs:                 true,
		NoSystemAccount:        true,
		DisableJetStreamBanner: true,
		Port:                   noPort,
		MaxPayload:             MaxPayload,
		MaxPending:             MaxPending,
		WriteDeadline:          writeDeadline,
		WriteTimeout:           server.WriteTimeoutPolicyRetry,
		MaxClosedClients:       1,
	}
}

func serverOptions(o Options) (*server.Options, error) {
	options := BaseOptions(o.Node)
	options.ConnectErrorReports, options.ReconnectErrorReports = reportEvery, reportEvery
	options.Accounts = []*server.Account{server.NewAccount(busAccount), server.NewAccount(clientsAccount), server.NewAccount(localAccount)}
	options.TrustedKeys, options.CustomClientAuthentication = []string{trustedKey}, &authenticator{}
	if o.Clients != nil {
		if err := o.Clients.Configure(options); err != nil {
			return nil, err
		}
	}
	if o.Routes != "" {
		host, port, err := ListenAddress(o.Routes)
		if err != nil {
			return nil, err
		}
		options.Cluster = clusterOptions(o, host, port)
	}
	return options, nil
}

func serverName(node msg.NodeID) string { return fmt.Sprintf("node-%d", node) }

// nodeOfServer is the inverse of serverName.
func nodeOfServer(name string) (_ msg.NodeID, ok bool) {
	node, err := strconv.ParseInt(strings.TrimPrefix(name, "node-"), 10, 32)
	return msg.NodeID(node), err == nil
}

// noHost is the route address that a server tells the others if they can't dial it. They fail to resolve it, without a
// request to a name server.
const noHost = ":0"

func clusterOptions(o Options, host string, port int) server.ClusterOpts {
	advertise := o.RoutesAdvertise
	if o.Tunneled {
		advertise = noHost
	}
	return server.ClusterOpts{
		Name: o.Cluster, Host: host, Port: port, Advertise: advertise,
		Username: routesUser, Password: o.Secret,
		Permissions: &server.RoutePermissions{Import: routePermission(), Export: routePermission()},
		// Clients are not given the addresses of other nodes, whose client listeners may be closed.
		NoAdvertise:   true,
		PoolSize:      1,
		Compression:   server.CompressionOpts{Mode: server.CompressionOff},
		PingInterval:  routePing,
		MaxPingsOut:   routePingsOut,
		WriteDeadline: writeDeadline,
		WriteTimeout:  server.WriteTimeoutPolicyClose,
	}
}

// RoutedSubjects are the subjects that routes forward: the bus's own, answers, and those between clients and partition
// leaders. All other requests are answered by the node that the client is connected to: publishing to and reading from
// a topic, groups, and administration. If their subjects were forwarded, the server would choose any node among the
// members of a queue group. They are not excluded with a deny list, because "troupe.*.*" would also match tails.
var RoutedSubjects = []string{
	"troupe.news.>", "troupe.presence.>", "troupe.actor.>",
	"troupe.topic.>", "troupe.tail.>", "troupe.ascii.tail.>", "deliver.>", "_INBOX.>",
}

func routePermission() *server.SubjectPermission {
	return &server.SubjectPermission{Allow: RoutedSubjects}
}

// ListenAddress splits an address, and replaces port 0 by the constant that NATS uses for a free port.
func ListenAddress(address string) (host string, port int, err error) {
	host, port, err = splitAddress(address)
	if port == 0 {
		port = server.RANDOM_PORT
	}
	return host, port, err
}

// routeURL returns the URL with which a server dials another one's route listener.
func routeURL(address, secret string) *url.URL {
	return &url.URL{Scheme: "nats-route", Host: address, User: url.UserPassword(routesUser, secret)}
}
