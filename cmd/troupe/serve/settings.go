package serve

import (
	"errors"
	"io"
	"strings"

	"github.com/spf13/pflag"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/configflag"
	"github.com/troupe/troupe/cmd/troupe/dropin"
	"github.com/troupe/troupe/cmd/troupe/flagcheck"
	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/cmd/troupe/providers"
	"github.com/troupe/troupe/cmd/troupe/settingsfile"
)

// settings are all settings of serve. Each is a flag, an environment variable TROUPE_NAME and a key of the YAML file,
// with the same name. A flag overrides the environment, which overrides the file, which overrides the default. For
// --set this applies to each Kafka config separately. A variable must not weaken the file's security (settings_protections.go).
type settings struct {
	file          string
	nodeID        int32
	data          []string
	kafka         []string // [NAME=]HOST:PORT
	advertise     []string // [NAME=]HOST:PORT
	http          string   // "off" disables it
	pprof         bool
	adminAnywhere bool
	openRecovery  bool
	rack          string
	peer          string // "off" disables it
	peerAdv       string
	nats          string // "off" disables it
	natsWS        string // "off" disables it
	natsMax       int
	natsAuth      string
	natsOrigins   []string
	httpHosts     []string
	openIDIssuer  string // "" for no provider of identities
	openIDClient  string
	openIDSecret  string // a file
	openIDScopes  []string
	routes        string // "off" disables it
	routesAdv     string
	seeds         []string
	tls           string // a directory, "" for none
	peerTLS       string
	httpTLS       string
	logLevel      string
	logFormat     string
	memory        string
	memoryLimit   string
	commitLogSize string
	objectStore   string
	restoreFrom   string
	restoreSkip   string

	restoreAllowGaps, restoreReadOnly bool

	superUsers  string
	users       string
	kafkaConfig map[string]string

	// origins holds the source of each setting in force. The names of Kafka configs are prefixed with "set.".
	origins map[string]cli.Origin
	// lookup reads the environment, which has the credentials of the object store.
	lookup func(string) (string, bool)
	// fileNotes explain how the file was read.
	fileNotes []string
	// resolver has the config providers, and unresolved are the warnings about placeholders that stay as text.
	resolver   providers.Resolver
	unresolved []error
	// container is set if the settings are those of a Kafka container. Otherwise ofKafka are the variables that only it would use.
	container *dropin.Plan
	ofKafka   []string
}

const (
	fromFlag    cli.Origin = "flag"
	fromDefault cli.Origin = "default"
)

func fromFile(path string) cli.Origin { return cli.Origin("file " + path) }

const HTTPTLSUsage = "TLS on the HTTP listener: accept (also requests without it), or require (for all but /healthz and /readyz)"

const httpUsage = "listener for /metrics, /healthz, /readyz, /admin, the REST API and the schema registry, `HOST:PORT` or off"

// declare adds a flag for each setting, with its default.
func (s *settings) declare(f *pflag.FlagSet) {
	f.StringVar(&s.file, "config", "", "YAML `file` with settings, whose keys are the names of these flags; or Kafka's server.properties")
	f.Int32Var(&s.nodeID, "node-id", 1, "this node's id, Kafka's node.id")
	f.StringArrayVar(&s.data, "data", []string{"./data"},
		"data `directory`; repeat it, or separate several with commas, for JBOD, as Kafka's log.dirs; the first one also has the "+
			"node's identity")
	f.StringArrayVar(&s.kafka, "kafka", []string{"localhost:9092"},
		"listener for Kafka clients, `[NAME=]HOST:PORT`; repeat for more listeners (default name: PLAINTEXT)")
	f.StringArrayVar(&s.advertise, "kafka-advertise", nil,
		"address that is advertised to clients, `[NAME=]HOST:PORT` (default: the address of the listener; this machine's name if that "+
			"is 0.0.0.0)")
	f.StringVar(&s.http, "http", "127.0.0.1:8080", httpUsage)
	f.BoolVar(&s.pprof, "pprof", false, "also serve /debug/pprof on --http")
	f.BoolVar(&s.adminAnywhere, "admin-anywhere", false,
		"accept /admin requests on --http from other machines, too, while ACLs are not enforced")
	f.BoolVar(&s.openRecovery, "anonymous-recovery", false,
		"accept troupe cluster recover from this machine without credentials, while the node does not know its users")
	f.StringVar(&s.rack, "rack", "", "the node's rack, Kafka's broker.rack")
	f.StringVar(&s.peer, "peer", "127.0.0.1:9093", "listener for other nodes, `HOST:PORT` or off")
	f.StringVar(&s.peerAdv, "peer-advertise", "",
		"address of --peer that is advertised to other nodes, `HOST:PORT` (default: as for --kafka-advertise)")
	f.StringVar(&s.routes, "nats-routes", "127.0.0.1:6222",
		"listener for routes between the nodes' embedded NATS servers, `HOST:PORT` or off")
	f.StringVar(&s.routesAdv, "nats-routes-advertise", "",
		"address of --nats-routes that is advertised to other nodes, `HOST:PORT` (default: as for --kafka-advertise)")
	f.StringVar(&s.nats, "nats", "127.0.0.1:4222", "listener for NATS clients, `HOST:PORT` or off")
	f.StringVar(&s.natsWS, "nats-websocket", "off", "listener for NATS clients over WebSocket, `HOST:PORT` or off")
	f.IntVar(&s.natsMax, "nats-connections", 10000,
		"maximum number of connected NATS clients; it is lower if the process may open only few files")
	f.StringVar(&s.natsAuth, "nats-auth", "auto",
		"whether NATS clients must authenticate: on, optional (those that don't are User:ANONYMOUS), off, or auto: on if a listener of "+
			"--kafka requires SASL or mutual TLS")
	f.StringSliceVar(&s.natsOrigins, "nats-origins", nil,
		"origins that are allowed on --nats-websocket when clients authenticate, `https://HOST,…` (default: only pages from its own "+
			"address)")
	f.StringSliceVar(&s.httpHosts, "http-hosts", nil,
		"names by which clients may reach the schema registry and the REST API, `HOST,…`, beside private ones and those that --kafka "+
			"advertises; other Host headers are rejected, to prevent DNS rebinding; https://HOST is a site that a proxy makes "+
			"of this node")
	s.declareOpenID(f)
	f.StringSliceVar(&s.seeds, "seeds", nil,
		"--peer addresses of nodes of the cluster to join, `HOST:PORT,…`; empty nodes with the same seeds found a cluster together "+
			"(default: an empty node founds a cluster of its own)")
	f.StringVar(&s.tls, "tls", "",
		"`directory` with ca.pem, node.pem and node.key, as 'troupe cert' writes them: secures all listeners and the connections to "+
			"other nodes")
	f.StringVar(&s.peerTLS, "peer-tls", "",
		"TLS between nodes: off (for a trusted network), accept (also nodes without it), or require (default: require with --tls; without "+
			"it, off, which must be given explicitly where clients authenticate)")
	f.StringVar(&s.httpTLS, "http-tls", "",
		HTTPTLSUsage+" (default: require with --tls if every Kafka listener uses TLS and authenticates, else accept)")
	f.StringVar(&s.users, "users", "",
		"`FILE` with the first users of a new cluster, a line NAME:PASSWORD for each; it is not needed any more once the cluster exists")
	f.StringVar(&s.superUsers, "super-users", "",
		"`users` who have all permissions, regardless of ACLs, separated by semicolons: Kafka's super.users")
	f.StringVar(&s.logLevel, "log-level", "info", "trace, debug, info, warn or error")
	f.StringVar(&s.logFormat, "log-format", "auto", "console, json, or auto: console on a terminal")
	f.StringVar(&s.memory, "memory", "auto",
		"memory that the node has, such as 1GiB; it sizes the budgets for requests, and the heap stays below it; auto is that of the "+
			"machine or container")
	f.StringVar(&s.memoryLimit, "memory-limit", defaultMemoryLimit,
		"soft limit of the heap, such as 128MiB, or off; auto follows the live heap, up to the memory of the machine or container "+
			"(GOMEMLIMIT applies if this is not given)")
	f.StringVar(&s.commitLogSize, "commit-log-size", "auto",
		"`size` to which the commit log of each data directory may grow, such as 1GiB; auto is 256MiB or 2% of the disk, whichever is "+
			"less; off syncs each partition's file instead")
	s.declareStore(f)
	f.Var(configflag.Assignments{Values: &s.kafkaConfig}, "set", "a Kafka broker config, `KEY=VALUE`; repeat for more")
	flagcheck.DecimalFlags(f)
	f.VisitAll(func(flag *pflag.Flag) { flag.Annotations = map[string][]string{flagcheck.LayeredAnnotation: nil} })
}

// settingNames returns the names of the settings, in the order in which they are shown.
func settingNames(f *pflag.FlagSet) []string {
	var names []string
	f.VisitAll(func(flag *pflag.Flag) {
		if flag.Name != "help" && flag.Name != "json" && flag.Name != "all" {
			names = append(names, flag.Name)
		}
	})
	return names
}

// resolve sets the settings that were not given as flags, from the environment or else from the file, and records the
// source of each value. The flags must have been parsed.
func (s *settings) resolve(f *pflag.FlagSet, lookup func(string) (string, bool)) error {
	s.origins = map[string]cli.Origin{}
	if err := s.take(f, "config", nil, lookup); err != nil {
		return err
	}
	var file settingsfile.File
	if s.file != "" {
		var err error
		overrides := providers.Resolver{Configs: overridingConfigs(s.kafkaConfig, lookup), LookupEnv: lookup}
		if file, err = settingsfile.Read(s.file, settingNames(f), overrides); err != nil {
			return cli.Misuse(err)
		}
	}
	return s.resolveWith(f, file, lookup)
}

// resolveWith is resolve for a file that has been read.
func (s *settings) resolveWith(f *pflag.FlagSet, file settingsfile.File, lookup func(string) (string, bool)) error {
	from := sources{parsed: *s, flags: f, file: file.Values, lookup: lookup}
	s.unresolved = file.Unresolved
	if err := s.merge(f, file.Values, lookup); err != nil {
		return s.withUnresolved(err)
	}
	s.notePlaceholdersOfSettings(f)
	if err := flagcheck.CheckPathFlags(f, s.origins); err != nil {
		return err
	}
	if file.NeedsSeeds && len(s.seeds) == 0 {
		return cli.Misusef("%s describes a node of a Kafka cluster, and each such node would found a cluster of its own: give --seeds and "+
			"--peer, or for a single node remove process.roles, controller.quorum.* and zookeeper.connect", s.file)
	}
	s.fileNotes, s.lookup = file.Notes, lookup
	s.yieldPeerPort()
	return from.checkProtections(s)
}

// merge resolves all settings other than config.
func (s *settings) merge(f *pflag.FlagSet, file map[string][]string, lookup func(string) (string, bool)) error {
	for _, name := range settingNames(f) {
		if name == "config" || name == "set" {
			continue
		}
		if err := s.take(f, name, file, lookup); err != nil {
			return err
		}
	}
	given := s.kafkaConfig
	s.kafkaConfig = map[string]string{}
	if err := s.takeKafkaConfig(given, file["set"], lookup); err != nil {
		return err
	}
	// All steps run despite an error, since resolveWithout compares the listeners also if an overridden secret can't be resolved.
	return errors.Join(s.resolvePlaceholders(lookup), s.useSuperUsers(), s.useKafkaListeners())
}

// take resolves one setting, other than set.
func (s *settings) take(f *pflag.FlagSet, name string, file map[string][]string, lookup func(string) (string, bool)) error {
	s.origins[name] = fromDefault
	flag := f.Lookup(name)
	if flag.Changed {
		s.origins[name] = fromFlag
		return nil
	}
	values, from := file[name], fromFile(s.file)
	if text, ok := lookup(cli.Variable(name)); ok && text != "" {
		// A file of variables may have ended the line with a carriage return.
		values, from = []string{strings.TrimSpace(text)}, cli.FromEnvironment(name)
	}
	if values == nil {
		return nil
	}
	if _, list := flag.Value.(pflag.SliceValue); list && name != "data" { // see directories
		values = input.Split(strings.Join(values, ","), ",")
	}
	for _, v := range values {
		err := flag.Value.Set(v)
		if err != nil && flag.Value.Type() == "bool" {
			return cli.Misusef("invalid %s from %s: got %q, want true or false", name, from, v)
		}
		if err != nil {
			return cli.Misusef("invalid %s from %s: got %q: %w", name, from, v, err)
		}
	}
	s.origins[name] = from
	return nil
}

// takeKafkaConfig merges the Kafka configs of the file, the environment and the flags. Later ones override earlier
// ones.
func (s *settings) takeKafkaConfig(flags map[string]string, file []string, lookup func(string) (string, bool)) error {
	text, _ := lookup(cli.Variable("set"))
	layers := []struct {
		from  cli.Origin
		pairs []string
	}{
		{fromFile(s.file), file},
		{cli.FromEnvironment("set"), splitConfigs(text)},
		{fromFlag, configflag.Pairs(flags)},
	}
	for _, layer := range layers {
		for _, pair := range layer.pairs {
			key, value, ok := strings.Cut(pair, "=")
			if _, known := configs.Lookup(msg.BrokerResource, pair); !ok && known {
				return cli.Misusef("set from %s: %q is not KEY=VALUE", layer.from, pair)
			}
			if !ok {
				return cli.Misusef("set from %s: a part is not KEY=VALUE", layer.from) // it may be one of a password
			}
			key = strings.TrimSpace(key)
			s.kafkaConfig[key] = value
			s.origins["set."+key] = layer.from
		}
	}
	return nil
}

// splitConfigs splits the configs of a variable at semicolons and line ends, except for
// semicolons in quotes, which a password in sasl.jaas.config may have.
func splitConfigs(text string) []string {
	if strings.Count(text, `"`)%2 != 0 {
		return input.Split(text, ";\n")
	}
	const inQuotes = "\x00" // no variable can have it
	parts := strings.Split(text, `"`)
	for i := 1; i < len(parts); i += 2 {
		parts[i] = strings.ReplaceAll(parts[i], ";", inQuotes)
	}
	all := input.Split(strings.Join(parts, `"`), ";\n")
	for i := range all {
		all[i] = strings.ReplaceAll(all[i], inQuotes, ";")
		if key, _, _ := strings.Cut(all[i], "="); strings.HasSuffix(strings.TrimSpace(key), "sasl.jaas.config") {
			all[i] += ";" // its value ends with one
		}
	}
	return all
}

func (s *settings) declareStore(f *pflag.FlagSet) {
	f.StringVar(&s.objectStore, "object-store", "", ObjectStoreUsage)
	f.StringVar(&s.restoreFrom, "restore-from", "",
		"begin a new cluster with a restore point in --object-store, `ID[@POINT]`: a storage id, and a point's id or its latest time")
	f.StringVar(&s.restoreSkip, "restore-skip", "", "the topics that --restore-from leaves out, `TOPIC,…`")
	f.BoolVar(&s.restoreAllowGaps, "restore-allow-gaps", false,
		"if objects are missing, or those of untiered topics are corrupt, restore the other records, and log the gaps")
	f.BoolVar(&s.restoreReadOnly, "restore-read-only", false,
		"change nothing in the object store, as for a rehearsal; a running original may then delete objects that the cluster needs")
}

// CheckConfigs checks the values of --set before any node starts, and shows what the nodes would write only to their logs.
func CheckConfigs(set map[string]string, lookup func(string) (string, bool), warnings io.Writer) error {
	s := settings{kafkaConfig: map[string]string{}, origins: map[string]cli.Origin{}}
	if err := s.takeKafkaConfig(set, nil, lookup); err != nil {
		return err
	}
	if file, _ := lookup(cli.Variable("config")); file == "" { // otherwise only the nodes know the providers
		if err := s.resolvePlaceholders(lookup); err != nil {
			return err
		}
	}
	cli.PrintWarnings(warnings, s.warnings())
	return nil
}
