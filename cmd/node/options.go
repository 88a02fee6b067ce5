package node

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/logqueue"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/cmd/node/datadir"
	"github.com/troupe/troupe/cmd/node/restore"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/http/session"
	"github.com/troupe/troupe/gateway/ops/doctor"
	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/objects"
)

// Options configure a Node. Only Dir and Kafka are required.
type Options struct {
	// ID is Kafka's node.id, 0 or greater.
	ID msg.NodeID
	// Dir is the data directory. It is created if it does not exist. OtherDirs are more of them, on other disks, among which
	// the partitions are spread. Dir also has the node's identity and the cluster's metadata.
	Dir       string
	OtherDirs []string
	// ObjectStore holds the records of tiered topics, and must be the same for all nodes. Nil means none.
	ObjectStore objects.Store
	// RestoreFrom, unless it is zero, is the restore point in ObjectStore with which a new cluster begins, without the topics RestoreSkip.
	RestoreFrom restore.Source
	RestoreSkip []string
	// RestoreAllowGaps and RestoreReadOnly are AllowGaps and ReadOnly of restore.ClusterOptions.
	RestoreAllowGaps, RestoreReadOnly bool
	// Kafka holds the listeners for Kafka clients, at least one.
	Kafka []Listener
	// HTTP is the HOST:PORT of the HTTP listener for operators, "" for none. Pprof enables profiles there.
	// AdminAnywhere accepts requests that change the cluster from other machines, too, while ACLs are not enforced.
	HTTP          string
	Pprof         bool
	AdminAnywhere bool
	Rack          string
	// AnonymousRecovery lets this machine call RecoverMetadata over HTTP without credentials, while the node does not know its users.
	AnonymousRecovery bool

	// Peer is the HOST:PORT of the listener for other nodes, "" for none: then the node stays alone. PeerAdvertise is
	// the address that other nodes are given. "" means the address of the listener, and port 0 the port of the
	// listener. A listener on all addresses is advertised with the machine's name.
	Peer, PeerAdvertise string
	// Routes is the HOST:PORT of the route listener of the embedded NATS server, "" for none: then requests between
	// nodes go over the links only. RoutesAdvertise is the address that other nodes are given.
	Routes, RoutesAdvertise string
	// NATS is the HOST:PORT of the listener for NATS clients by TCP, NATSWebSocket that for clients by WebSocket. ""
	// means none; NATSWebSocket needs NATS. NATSConnections is the maximum number of connected clients; 0 means 10 000.
	// It is reduced if the process may open only few files.
	NATS, NATSWebSocket string
	NATSConnections     int
	// NATSLogin says whether NATS clients have to log in. "" means LoginRequired if a listener for Kafka clients requires a
	// login or a certificate, and otherwise LoginOff. NATSOrigins are the web sites, as scheme://host[:port], whose pages may
	// connect by WebSocket when clients log in; without any, only pages from the WebSocket listener's own address may.
	NATSLogin   LoginMode
	NATSOrigins []string
	// HTTPHosts are names of this node in URLs of the HTTP listener, beside those of its listeners. One of the form
	// scheme://host[:port] is a web site that is this node behind a proxy, so that its pages may send requests.
	HTTPHosts []string
	// OpenID is a provider of identities at which people can log in with their browser, or nil.
	OpenID *session.OpenID
	// Seeds holds the HOST:PORT of other nodes' Peer listeners. The node joins their cluster, or founds one with them.
	// An empty node without seeds founds a cluster of its own.
	Seeds []string
	// Discovered returns further such addresses, which may change. The node looks for its cluster there, but founds none with them.
	// It must not block, and may be nil.
	Discovered func() []string

	// TLS holds the node's certificates, for all listeners and for connections to other nodes. Nil means no TLS. The caller
	// closes it after the node has stopped.
	TLS *certificates.Store
	// PeerTLS says whether connections to other nodes use TLS.
	PeerTLS PeerTLS
	// HTTPTLS says whether HTTP clients have to use TLS.
	HTTPTLS HTTPTLS

	// Users reads the first users of a new cluster, at most MaxUsers; nil means none. All founders need the same. They are also
	// added to an existing cluster that does not enforce ACLs, if no client of this node could authenticate. An error keeps a node
	// from starting if it needs the users, and, unless it is fs.ErrNotExist, if the node belongs to no cluster yet.
	Users func() ([]User, error)
	// ManagesUsers has the cluster follow changes of the managed ones among Users, also the removal of all. See package declared.
	ManagesUsers bool
	// NoSuperGuests keeps super.users from applying to HTTP clients without credentials, if a Kafka listener authenticates. In a config
	// that was written for Kafka, User:ANONYMOUS stands for a private listener's clients.
	NoSuperGuests bool

	// Static holds the broker configs from flags, environment and file, by Kafka's names. Configs that other options
	// set (OwnConfigs) are not allowed.
	Static map[string]string
	Log    zerolog.Logger
	// SetLogLevel lets operators change the level of Log, and RecentLog has its last lines for a bundle. Both may be nil.
	SetLogLevel func(zerolog.Level)
	RecentLog   *doctor.RecentLog
	// LogQueue is what Log leads to, and AuditOutput replaces the output of Log for audit lines. Both are nil if Log writes directly.
	LogQueue    *logqueue.Queue
	AuditOutput io.Writer
	// Collectors are added to the metrics that /metrics returns.
	Collectors []prometheus.Collector
	// Version and Revision are those of the program.
	Version, Revision string

	// Memory is the maximum memory of the process in bytes, 0 if unknown. If it is small, budgets are reduced.
	Memory int64
	// TailMemory, SegmentBytes, CommitLogBytes and Reserve are passed to the store (wal.Options). 0 means a default.
	TailMemory     int64
	CommitLogBytes int64
	SegmentBytes   int64
	Reserve        int64
	// LeaderTimeout is how long Start waits until all partitions of this node have a leader; 0 means 30 s. Partitions
	// without one by then, because of damage for example, are logged, and the others are served.
	LeaderTimeout time.Duration

	// IdleAfter is how long nobody has to write to a partition until the node closes its log, or only the log's files if
	// there are other replicas. The next request that needs them opens them again. 0 means 30 s.
	IdleAfter time.Duration

	// The node's environment. The defaults are the machine's; a simulation sets its own.
	Clock      clock.Clock
	Random     io.Reader
	Dispatcher actors.Dispatcher
	Listen     func(network, address string) (net.Listener, error)
	Dial       peerlink.Dial
	Lookup     func(ctx context.Context, host string) ([]string, error)
	// DialAddress returns the address at which to dial an address that another node, or the source of a cluster link, advertises.
	// It is for networks with address translation. Nil means the advertised address.
	DialAddress func(address string) string
	Disk        wal.Disk
	// Go starts a job that blocks in calls of ObjectStore, and nowhere else.
	Go func(job func())
	// Boot identifies the boot of the machine. "" means the kernel's boot id.
	Boot string
	// Fatal is called once when a sync has failed, or when the node needs a restart. The process must then end before it answers any
	// further request. By default it exits with ExitStorage after a failed sync, and otherwise with 1.
	Fatal func(error)
}

// ExitStorage is the exit code of a process that failed to sync data to disk.
const ExitStorage = 3

// Listener is a listener for Kafka clients.
type Listener struct {
	// Name is Kafka's listener name, such as PLAINTEXT.
	Name string
	// Bind is the HOST:PORT to listen on. Port 0 picks a free port.
	Bind string
	// Advertise is the HOST:PORT that clients are given. "" means the address of the listener, or localhost if Bind has
	// that host. Port 0 means the port of the listener. A listener on all addresses is advertised with the machine's
	// name.
	Advertise string
	// Protocol says whether clients use TLS and log in with SASL. "" means Kafka's default for the listener's name.
	Protocol auth.Protocol
}

const (
	defaultLedWithin = 30 * time.Second
	defaultIdleAfter = 30 * time.Second
)

// OwnConfigs maps the broker configs that are set by other options to the flags for these options.
var OwnConfigs = map[string]string{
	"node.id": "--node-id", "broker.id": "--node-id", "broker.rack": "--rack",
	"log.dir": "--data", "log.dirs": "--data",
	"listeners": "--kafka", "advertised.listeners": "--kafka-advertise", openListenersConfig: "--kafka, --nats, --http and --peer",
}

func (o Options) withDefaults() Options {
	if o.TailMemory == 0 {
		o.TailMemory = budgetsFor(o.Memory).tails
	}
	if o.IdleAfter == 0 {
		o.IdleAfter = defaultIdleAfter
	}
	if o.LeaderTimeout == 0 {
		o.LeaderTimeout = defaultLedWithin
	}
	if o.Clock == nil {
		o.Clock = clock.System()
	}
	if o.Random == nil {
		o.Random = rand.Reader
	}
	if o.Go == nil {
		o.Go = func(job func()) { go job() }
	}
	if o.Listen == nil {
		o.Listen = net.Listen
	}
	if o.Fatal == nil {
		o.Fatal = func(err error) { os.Exit(exitCode(err)) }
	}
	return o
}

// Check returns all errors in the options.
func (o Options) Check() error {
	var errs []error
	if o.ID < 0 {
		errs = append(errs, fmt.Errorf("node id %d: node ids begin at 0", o.ID))
	}
	if o.Dir == "" {
		errs = append(errs, errors.New("no data directory is given"))
	}
	dirs := map[string]bool{absolute(o.Dir): true}
	for _, dir := range o.OtherDirs {
		if dirs[absolute(dir)] {
			errs = append(errs, fmt.Errorf("data directory %s is given twice", dir))
		}
		dirs[absolute(dir)] = true
	}
	for _, dir := range slices.Sorted(maps.Keys(dirs)) {
		errs = append(errs, datadir.CheckNotOfKafka(dir))
	}
	if !utf8.ValidString(o.Rack) {
		errs = append(errs, fmt.Errorf("rack %q is not valid UTF-8: write it in UTF-8", o.Rack))
	}
	if len(o.Kafka) == 0 {
		errs = append(errs, errors.New("no listener for Kafka clients is given"))
	}
	names := map[string]bool{}
	for _, l := range o.Kafka {
		if names[l.Name] {
			errs = append(errs, fmt.Errorf("two listeners are named %s", l.Name))
		}
		names[l.Name] = true
		errs = append(errs, l.check(), o.checkProtocol(l))
	}
	errs = append(errs, o.checkListeners(), o.checkPeerTLS(), o.checkHTTPTLS(), o.checkRestore(), o.checkSecurity())
	return errors.Join(append(errs, CheckStatic(o.Static))...)
}

// checkListeners checks the addresses of all listeners except Kafka's.
func (o Options) checkListeners() error {
	var errs []error
	for name, address := range map[string]string{
		"the HTTP listener": o.HTTP, "the peer listener": o.Peer, "the advertised address of the peer listener": o.PeerAdvertise,
		"the route listener": o.Routes, "the advertised address of the route listener": o.RoutesAdvertise, "the NATS listener": o.NATS,
		"the WebSocket listener": o.NATSWebSocket,
	} {
		if address != "" {
			errs = append(errs, checkAddress(name, address))
		}
	}
	for _, seed := range o.Seeds {
		errs = append(errs, checkAddress("seed", seed))
	}
	if len(o.Seeds) > 0 && o.Peer == "" {
		errs = append(errs, errors.New("seeds are given, but the peer listener is disabled: enable it with --peer"))
	}
	errs = append(errs, o.checkNATSLogin(), o.checkHTTPHosts())
	if o.OpenID != nil {
		errs = append(errs, o.OpenID.Check())
	}
	if o.NATSWebSocket != "" && o.NATS == "" {
		errs = append(errs, errors.New("the WebSocket listener needs the NATS listener, which is disabled: enable it with --nats"))
	}
	return errors.Join(errs...)
}

func (l Listener) check() error {
	if l.Name == "" || strings.Trim(l.Name, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-") != "" {
		return fmt.Errorf("listener name %q: letters, digits, _ and - are allowed", l.Name)
	}
	err := checkAddress("listener "+l.Name, l.Bind)
	if l.Advertise != "" {
		err = errors.Join(err, checkAddress("the advertised address of listener "+l.Name, l.Advertise))
	}
	return err
}

func checkAddress(name, address string) error {
	_, port, err := net.SplitHostPort(address)
	if err != nil {
		return fmt.Errorf("%s: %q is not HOST:PORT", name, address)
	}
	if _, err := strconv.ParseUint(port, 10, 16); err != nil {
		return fmt.Errorf("%s: %q is not a port; ports are numbers from 0 to 65535", name, port)
	}
	return nil
}

// CheckStatic returns an error for each static broker config that does not exist or does not parse, with a hint on how
// to fix it.
func CheckStatic(static map[string]string) error {
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(static)) {
		if flag, own := OwnConfigs[name]; own {
			errs = append(errs, fmt.Errorf("config %s: set it with %s", name, flag))
			continue
		}
		if strings.HasPrefix(name, configs.BoundsPrefix) { // any node may become the controller, so they are stored in the cluster
			errs = append(errs, fmt.Errorf("config %s: set it with `troupe bounds set` while the cluster runs", name))
			continue
		}
		key, ok := configs.Lookup(msg.BrokerResource, name)
		if !ok {
			errs = append(errs, unknownConfig(name))
			continue
		}
		if err := key.Parse(static[name]); err != nil {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// unknownConfig returns an error that suggests a broker config: the default for the topic config of that name, or one
// with a similar name.
func unknownConfig(name string) error {
	if topic, ok := configs.Lookup(msg.TopicResource, name); ok && topic.Synonym != "" {
		return fmt.Errorf("%s is a topic config; set its default for all topics with %s", name, topic.Synonym)
	}
	var similar []string
	for _, k := range configs.Keys(msg.BrokerResource) {
		if strings.Contains(k.Name, name) || strings.HasSuffix(name, "."+k.Name) {
			similar = append(similar, k.Name)
		}
	}
	if len(similar) > 0 {
		return fmt.Errorf("there is no broker config %s; similar ones are %s", name, strings.Join(similar[:min(len(similar), 5)], ", "))
	}
	return fmt.Errorf("there is no broker config %s; `troupe config --all` lists all", name)
}

// configs returns the node as the owner of its configs.
func (n *Node) configs() configs.Node { return configs.Node{ID: n.o.ID, Static: n.o.Static} }

// static returns the static configs as DescribeConfigs shows them, including those that other options set.
func (n *Node) static() map[string]string {
	all := maps.Clone(n.o.Static)
	if all == nil {
		all = map[string]string{}
	}
	id := strconv.Itoa(int(n.o.ID))
	all["node.id"], all["broker.id"] = id, id
	all["log.dir"], all["log.dirs"] = absolute(n.o.Dir), absolute(n.o.Dir)
	for _, dir := range n.o.OtherDirs {
		all["log.dirs"] += "," + absolute(dir)
	}
	if n.o.Rack != "" {
		all["broker.rack"] = n.o.Rack
	}
	var bound, advertised, protocols []string
	for _, l := range n.listeners.kafka {
		protocols = append(protocols, l.name+":"+string(l.protocol))
		switch len(l.sockets) {
		case 0:
		case 1:
			bound = append(bound, l.name+"://"+l.address())
		default:
			bound = append(bound, l.name+"://"+withHost("localhost", l.address()))
		}
		advertised = append(advertised, fmt.Sprintf("%s://%s", l.name,
			net.JoinHostPort(l.advertised.Host, strconv.Itoa(int(l.advertised.Port)))))
	}
	all["listener.security.protocol.map"] = strings.Join(protocols, ",")
	all["listeners"], all["advertised.listeners"] = strings.Join(bound, ","), strings.Join(advertised, ",")
	n.showOpenListeners(all)
	return all
}
