package bus

import (
	"cmp"
	"fmt"
	"net"
	"net/url"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe/troupe/actors/clock"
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
	// maxPending is the number of bytes that may be queued for one connection of this server before it is closed. From
	// three quarters of it on, the server slows down the connections that publish to it. Clients that publish by TCP
	// are stopped long before that (pace.go).
	maxPending = 16 << 20
	// maxClients is the default for Options.Connections. ownConnections are added to it for the node's own.
	maxClients     = 10_000
	ownConnections = 8
	// maxSubscriptions is the limit per connection. The server has one limit for all of them, and the node's internal
	// connections need two subscriptions for each partition that is led here.
	maxSubscriptions = 50_000
	// maxSubjectTokens limits the tokens of a subject that is subscribed to. The server allocates several maps for each.
	maxSubjectTokens = 128
	// With clientPing and clientPingsOut a dead client is detected within a minute and a half.
	clientPing     = 30 * time.Second
	clientPingsOut = 2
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

// startServer starts the embedded server and waits until its listeners are open. webSocket is the address of the
// WebSocket listener, "" if there is none.
func startServer(o Options, p *pace, log *serverLog) (s *server.Server, webSocket string, err error) {
	options, err := serverOptions(o)
	if err != nil {
		return nil, "", err
	}
	if s, err = server.NewServer(options); err != nil {
		return nil, "", err
	}
	options.CustomClientAuthentication.(*authenticator).accounts = s.LookupAccount
	s.SetLoggerV2(log, false, false, false)
	if o.Clients != "" {
		if err := listenFor(s, o.Clients, o.Accepts, paceClient(p)); err != nil {
			return nil, "", err
		}
	}
	s.Start()
	if webSocket, err = awaitListeners(s, o, log); err != nil {
		s.Shutdown()
		return nil, "", err
	}
	return s, webSocket, nil
}

// listeners is what a server tells about its listeners.
type listeners interface {
	Addr() net.Addr
	ClusterAddr() *net.TCPAddr
	// PortsInfo may return nil at any time, as it does whenever its goroutine does not run within maxWait.
	PortsInfo(maxWait time.Duration) *server.Ports
}

// awaitListeners waits until the listeners are open, or returns an error. It uses the machine's clock, as the server
// does.
func awaitListeners(s listeners, o Options, log *serverLog) (webSocket string, err error) {
	for range startTries {
		if err := log.startError(); err != nil {
			return "", err
		}
		if (o.Routes == "" || s.ClusterAddr() != nil) && (o.Clients == "" || s.Addr() != nil) {
			if address, open := webSocketAddress(s, o); open {
				return address, nil
			}
		}
		passed := make(chan struct{})
		clock.System().AfterFunc(startPause, func() { close(passed) })
		<-passed
	}
	return "", fmt.Errorf("the listeners did not open within %v", startPause*startTries)
}

// webSocketAddress returns the address of the WebSocket listener, with the actual port if port 0 was asked for. It returns false
// if that listener is not known to be open yet.
func webSocketAddress(s listeners, o Options) (address string, open bool) {
	if o.WebSocket == "" {
		return "", true
	}
	ports := s.PortsInfo(startPause)
	if ports == nil || len(ports.WebSocket) == 0 {
		return "", false
	}
	host, _, _ := splitAddress(o.WebSocket) // Options.check has validated it
	at, err := url.Parse(ports.WebSocket[0])
	if err != nil {
		return o.WebSocket, true
	}
	return net.JoinHostPort(host, at.Port()), true
}

func serverOptions(o Options) (*server.Options, error) {
	options := &server.Options{
		ServerName:                 serverName(o),
		NoSigs:                     true,
		NoSystemAccount:            true,
		DisableJetStreamBanner:     true,
		Port:                       noPort,
		MaxPayload:                 MaxPayload,
		MaxPending:                 maxPending,
		WriteDeadline:              writeDeadline,
		WriteTimeout:               server.WriteTimeoutPolicyRetry,
		MaxClosedClients:           1,
		MaxConn:                    cmp.Or(o.Connections, maxClients) + ownConnections,
		MaxSubs:                    maxSubscriptions,
		MaxSubTokens:               maxSubjectTokens,
		PingInterval:               clientPing,
		MaxPingsOut:                clientPingsOut,
		ConnectErrorReports:        reportEvery,
		ReconnectErrorReports:      reportEvery,
		Accounts:                   []*server.Account{server.NewAccount(busAccount), server.NewAccount(clientsAccount)},
		TrustedKeys:                []string{trustedKey},
		CustomClientAuthentication: &authenticator{admits: o.Admits},
	}
	if o.Clients != "" {
		host, port, err := listenAddress(o.Clients)
		if err != nil {
			return nil, err
		}
		options.Host, options.Port = host, port
		options.TLSConfig, options.AllowNonTLS = o.ClientTLS, true
		options.TLSTimeout = loginTimeout.Seconds()
	}
	if o.WebSocket != "" {
		host, port, err := listenAddress(o.WebSocket)
		if err != nil {
			return nil, err
		}
		options.Websocket = server.WebsocketOpts{Host: host, Port: port, NoTLS: o.ClientTLS == nil, TLSConfig: o.ClientTLS,
			Compression: true}
	}
	if o.Routes != "" {
		host, port, err := listenAddress(o.Routes)
		if err != nil {
			return nil, err
		}
		options.Cluster = clusterOptions(o, host, port)
	}
	return options, nil
}

func serverName(o Options) string { return fmt.Sprintf("node-%d", o.Node) }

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
	"troupe.topic.>", "troupe.tail.>", "deliver.>", "_INBOX.>",
}

func routePermission() *server.SubjectPermission {
	return &server.SubjectPermission{Allow: RoutedSubjects}
}

// listenAddress splits an address, and replaces port 0 by the constant that NATS uses for a free port.
func listenAddress(address string) (host string, port int, err error) {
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
