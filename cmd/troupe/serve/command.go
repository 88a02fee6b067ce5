package serve

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/rs/zerolog"
	"github.com/spf13/cobra"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/cmd/node"
	"github.com/troupe/troupe/cmd/node/datadir"
	"github.com/troupe/troupe/cmd/node/restore"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/dropin"
	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/cmd/troupe/version"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/ops/configcheck"
	"github.com/troupe/troupe/gateway/ops/doctor"
)

// StopWithin is how long a node may take to stop after a signal, besides the time for closing its replicas.
const StopWithin = 30 * time.Second

func Command(s cli.Shell) *cobra.Command {
	var set settings
	c := &cobra.Command{
		Use:   "serve",
		Short: "Run a node",
		Long: "serve runs a node until it is interrupted. With an empty data directory, it founds a cluster of one node, or with\n" +
			"--seeds joins the cluster of the seeds. If the seeds are all empty and were given the same list, they found a cluster\n" +
			"together. Every flag is also an environment variable, such as TROUPE_NODE_ID for --node-id, and a key of the YAML file\n" +
			"that --config names. When the node serves clients, it prints one line, `ready kafka=HOST:PORT data=DIR …`, on standard\n" +
			"output. Its log goes to standard error.",
		Args: cli.Arguments(cobra.NoArgs),
	}
	set.declare(c.Flags())
	c.RunE = func(c *cobra.Command, _ []string) error {
		if err := set.resolve(c.Flags(), s.Lookup); err != nil {
			return err
		}
		strange, err := checkVariables(c.Flags(), s.Variables)
		if err != nil {
			return err
		}
		set.ofKafka = slices.DeleteFunc(slices.Sorted(slices.Values(s.Variables)), func(v string) bool { return !dropin.IsVariable(v) })
		ctx, release := surviveHangups(c.Context())
		defer release()
		err = run(ctx, &set, strange, s.Lookup, c.OutOrStdout(), c.ErrOrStderr())
		return datadir.ExplainUnwritable(err, set.directories()...)
	}
	return c
}

// run runs a node until ctx ends or a signal arrives. strange are environment variables that look like settings but
// are not.
func run(ctx context.Context, set *settings, strange []string, lookup func(string) (string, bool), out, logs io.Writer) error {
	// Only the first signal is handled: a second one has its usual effect, and kills the process.
	ctx, restoreSignals := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer restoreSignals()
	o, err := set.node(logs)
	if err != nil {
		return cli.Misuse(err)
	}
	// Every part of the node has its own copy of the logger, so only the level of the process can change later.
	zerolog.SetGlobalLevel(o.Log.GetLevel())
	o.Log, o.SetLogLevel = o.Log.Level(zerolog.TraceLevel), zerolog.SetGlobalLevel
	for _, note := range set.fileNotes {
		o.Log.Info().Str("file", set.file).Msg(note)
	}
	for _, warning := range set.warnings() {
		o.Log.Warn().Msg(warning)
	}
	if len(strange) > 0 {
		o.Log.Warn().Strs("variables", strange).Msg("ignoring environment variables that are not settings")
	}
	if len(set.ofKafka) > 0 {
		o.Log.Warn().Strs("variables", set.ofKafka).
			Msg("ignoring Kafka's variables: they apply in the drop-in image; see docs/start/drop-in.md")
	}
	makeRoomForSyncs(lookup)
	if o.Memory, err = set.availableMemory(); err != nil {
		return cli.Misuse(err)
	}
	keeper, err := set.limitMemory(lookup, o.Log)
	if err != nil {
		return cli.Misuse(err)
	}
	defer keeper.Stop()
	if o.TLS != nil {
		defer o.TLS.Close()
	}
	o.Collectors = append(lostLineCounters(o.LogQueue), keeper)
	o.Version, o.Revision = version.ThisBuild().Version, version.ThisBuild().Revision
	for _, dir := range set.directories() {
		if warning := volumeWarning(dir); warning != "" {
			o.Log.Warn().Str("data", dir).Msg(warning)
		}
	}
	manager := newSupervisor(lookup, o.Log)
	n, err := node.Start(ctx, o)
	switch {
	case err != nil && ctx.Err() != nil:
		o.Log.Info().Err(err).Msg("stopped before the node was ready")
		return nil
	case errors.Is(err, node.ErrNoAuthorizerMode):
		return cli.Misuse(err)
	case err != nil:
		return err
	}
	rereadOnHangup(ctx, n.RereadCertificates, o.Log)
	printReady(out, readyLine(n, set), logs, o.Log)
	if set.container != nil {
		set.container.CreateTopics(ctx, n.CreateTopic, o.Log)
		printReady(out, dropin.ReadyLine(set.nodeID), logs, o.Log)
	}
	manager.notify(stateReady)
	<-ctx.Done()
	restoreSignals()
	manager.notify(stateStopping)
	o.Log.Info().AnErr("cause", context.Cause(ctx)).Msg("stopping; a second signal kills the process")
	within := StopWithin + n.ClosingTime()
	manager.extendTimeout(within)
	stop, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	return n.Stop(stop)
}

// readyLine returns the line with the node's addresses: `ready kafka=HOST:PORT data=DIR http=HOST:PORT node=ID
// cluster=ID`, and kafka.NAME=HOST:PORT for each listener after the first.
func readyLine(n *node.Node, set *settings) string {
	var b strings.Builder
	fmt.Fprintf(&b, "ready kafka=%s data=%s", n.KafkaAddr(), Quoted(strings.Join(set.directories(), ",")))
	if http := n.HTTPAddr(); http != "" {
		fmt.Fprintf(&b, " http=%s", http)
	}
	if peer := n.PeerAddr(); peer != "" {
		fmt.Fprintf(&b, " peer=%s", peer)
	}
	fmt.Fprintf(&b, " node=%d cluster=%s", set.nodeID, n.ClusterID())
	addrs := n.KafkaAddrs()
	for _, name := range cli.SortedKeys(addrs) {
		if addrs[name] != n.KafkaAddr() {
			fmt.Fprintf(&b, " kafka.%s=%s", name, addrs[name])
		}
	}
	return b.String()
}

// Quoted returns text, in quotes if it would otherwise break a line of KEY=VALUE.
func Quoted(text string) string {
	if strings.ContainsAny(text, " \"") || cli.Printable(text, "") != text {
		return fmt.Sprintf("%q", text)
	}
	return text
}

// node converts the settings into options of a node.
func (s *settings) node(logs io.Writer) (node.Options, error) {
	recent, queue := &doctor.RecentLog{}, queueOf(logs)
	log, err := s.newLog(queue, recent)
	if err != nil {
		return node.Options{}, err
	}
	s.seeds = input.Split(strings.Join(s.seeds, ","), ",") // also accepts spaces: a:9093, b:9093
	o := s.options()
	o.Log, o.RecentLog = log, recent
	o.LogQueue, o.AuditOutput = queue, io.MultiWriter(recent, s.formatLog(queue, queue.Audit()))
	if err := advertiseListeners(o.Kafka, s.advertise); err != nil {
		return o, err
	}
	if o.ObjectStore, err = OpenObjectStore(s.objectStore, s.lookup); err != nil {
		return o, err
	}
	if s.restoreFrom != "" {
		if o.RestoreFrom, err = restore.ParseSource(s.restoreFrom); err != nil {
			return o, fmt.Errorf("invalid --restore-from: %w", err)
		}
	}
	o.RestoreSkip, o.RestoreAllowGaps, o.RestoreReadOnly = input.Split(s.restoreSkip, ","), s.restoreAllowGaps, s.restoreReadOnly
	if o.CommitLogBytes, err = parseCommitLogSize(s.commitLogSize); err != nil {
		return o, err
	}
	if s.tls != "" {
		if o.TLS, err = certificates.Open(certificates.InDirectory(s.tls), clock.System(), log); err != nil {
			return o, fmt.Errorf("tls %s: %w; `troupe cert` makes the files", s.tls, err)
		}
	} else if s.container != nil && s.container.Certificates != nil {
		if o.TLS, err = certificates.Open(*s.container.Certificates, clock.System(), log); err != nil {
			return o, err
		}
	}
	s.closeUnusedPeerPorts(&o)
	s.chooseHTTPTLS(&o)
	return o, s.withUnresolved(errors.Join(o.Check(), checkPasswords(o.Users)))
}

// warnings returns a line for each setting that a node accepts, but that does not do what it says.
func (s *settings) warnings() (lines []string) {
	for _, err := range s.unresolved {
		lines = append(lines, cli.Printable(err.Error(), ""))
	}
	for _, u := range auth.FindUnenforced(s.kafkaConfig) {
		lines = append(lines, cli.Printable(u.String(), ""))
	}
	// Files and containers are often those of a Kafka broker, with dozens of such configs.
	typed := slices.DeleteFunc(cli.SortedKeys(s.kafkaConfig), func(key string) bool {
		return s.container != nil || s.origins["set."+key] == fromFile(s.file)
	})
	for _, warning := range configcheck.Static(typed) {
		lines = append(lines, cli.Printable(warning, ""))
	}
	return lines
}

// options returns those options of a node whose conversion can't fail.
func (s *settings) options() node.Options {
	var listeners []node.Listener
	for _, text := range s.kafka {
		name, address := named(text)
		listeners = append(listeners, node.Listener{Name: name, Bind: address, Protocol: s.protocolOf(text)})
	}
	dirs := s.directories()
	o := node.Options{
		ID: s.nodeID, Dir: dirs[0], OtherDirs: dirs[1:], Kafka: listeners, HTTP: s.http, Pprof: s.pprof, AdminAnywhere: s.adminAnywhere,
		AnonymousRecovery: s.openRecovery, Rack: s.rack, Static: s.kafkaConfig,
		Peer: s.peer, PeerAdvertise: s.peerAdv, Routes: s.routes, RoutesAdvertise: s.routesAdv, NATS: s.nats, NATSWebSocket: s.natsWS,
		NATSConnections: s.natsMax, NATSLogin: node.LoginMode(strings.TrimPrefix(s.natsAuth, "auto")), NATSOrigins: s.natsOrigins,
		HTTPHosts: s.httpHosts, OpenID: s.openID(),
		Seeds: s.seeds, Users: s.firstUsers(), PeerTLS: node.PeerTLS(s.peerTLS), HTTPTLS: node.HTTPTLS(s.httpTLS),
		ManagesUsers: s.container != nil && s.users == "" && !s.container.UsersUnread, NoSuperGuests: s.container != nil,
	}
	if s.container != nil && s.container.Broker != nil {
		o.Discovered = s.container.Broker.Discovered
	}
	for _, address := range []*string{&o.HTTP, &o.Peer, &o.Routes, &o.NATS, &o.NATSWebSocket} {
		if strings.EqualFold(*address, "off") {
			*address = ""
		}
	}
	return o
}

// directories returns the data directories. A comma separates two of them, unless a directory with that name exists.
func (s *settings) directories() []string {
	var all []string
	for _, text := range s.data {
		if info, err := os.Stat(text); err == nil && info.IsDir() {
			all = append(all, text)
		} else {
			all = append(all, input.Split(text, ",")...)
		}
	}
	if len(all) == 0 {
		return []string{""} // which the node refuses
	}
	return all
}

// advertiseListeners gives the Kafka listeners the addresses that are advertised for them.
func advertiseListeners(all []node.Listener, advertise []string) error {
	for _, text := range advertise {
		name, address := named(text)
		found := false
		for i := range all {
			if all[i].Name == name {
				all[i].Advertise, found = address, true
			}
		}
		if !found {
			return fmt.Errorf("kafka-advertise %s: there is no listener %s", text, name)
		}
	}
	return nil
}

// named splits [NAME=]HOST:PORT. The default name is PLAINTEXT, as in Kafka.
func named(text string) (name, address string) {
	if name, address, ok := strings.Cut(text, "="); ok {
		return name, address
	}
	return "PLAINTEXT", text
}
