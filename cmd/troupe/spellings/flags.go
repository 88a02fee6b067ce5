package spellings

import (
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/input"
)

// spellingsOf returns the spellings that apply to a command. If two have the same name, the first counts.
func spellingsOf(c *cobra.Command) []spelling {
	path := cli.PathOf(c)
	if c.Hidden {
		path = c.Name()
	}
	all := slices.Clone(CommandSpellings[path])
	if c.Flags().Lookup("client-config") != nil {
		all = append(all, connectionSpellings...)
	}
	if c.Flags().Lookup("registry") != nil {
		all = append(all, registrySpellings...)
	}
	return slices.DeleteFunc(all, func(s spelling) bool { return s.Needs != "" && c.Flags().Lookup(s.Needs) == nil })
}

// connectionSpellings apply to all commands that connect to a cluster.
var connectionSpellings = []spelling{
	sameAs("bootstrap", "--bootstrap-server --bootstrap-servers --brokers --broker-list"),
	sameAs("client-config", "--command-config"),
	sameAs("tls-ca", "--tls-truststore"),
	sameAs("operator", "--api-urls"),
	translated("-X", translateOption),
	switchFor("yes=true", "--no-confirm"),
	{Names: "--format", Needs: "json", translate: func(format string) ([]string, error) {
		if format != "json" && format != "text" {
			return nil, errors.New("want json or text")
		}
		return map[string][]string{"json": {"json=true"}}[format], nil
	}},
	advised("--password", passwordAdvice),
	advised("--tls --tls-enabled", "--tls-ca FILE turns on TLS; --tls-ca system trusts the CAs of this machine"),
	advised("--sasl-mechanism", "the mechanism is negotiated; to choose one, set sasl.mechanism in the file of --client-config"),
	advised("-F --profile --config", "use --client-config FILE, with the properties of a Java client"),
	advised("--zookeeper --bootstrap-controller", "use --bootstrap with a Kafka listener of any node"),
}

const passwordAdvice = "other users can read arguments; use --password-file FILE, or set " + cli.PasswordVariable

// translateOption takes the -X KEY=VALUE of rpk and of kcat.
func translateOption(option string) ([]string, error) {
	key, value, _ := strings.Cut(option, "=")
	flag, known := map[string]string{
		"brokers": "bootstrap", "bootstrap.servers": "bootstrap", "metadata.broker.list": "bootstrap", "admin.hosts": "operator",
		"registry.hosts": "registry", "schema.registry.url": "registry",
		"user": "user", "sasl.username": "user", "tls.ca": "tls-ca", "ssl.ca.location": "tls-ca",
		"tls.cert": "tls-cert", "ssl.certificate.location": "tls-cert", "tls.key": "tls-key", "ssl.key.location": "tls-key",
	}[key]
	switch {
	case known:
		return []string{flag + "=" + value}, nil
	case key == "pass" || key == "sasl.password":
		return nil, errors.New(passwordAdvice)
	}
	return nil, errors.New("only addresses, the user and TLS files can be set this way; use the flags of --help, or --client-config FILE")
}

// actionAdvice is for Kafka's scripts, which take their action as a flag, and the connection before it.
func actionAdvice(actions, example string) []spelling {
	return []spelling{advised(actions+" --bootstrap-server --command-config", "the action is a subcommand, as in `troupe "+example+"`")}
}

var (
	topicArgument = asArgument("-t --topic")
	groupArgument = asArgument("-g --group")
	txnArgument   = asArgument("--transactional-id")
	regexAdvice   = advised("-r --regex", "patterns are not supported; name the topics, which `troupe topic list` shows")

	aclSpellings = []spelling{
		advised("--allow-principal --deny-principal --principal --operation --producer --consumer",
			"the principal and the operations are arguments, as in `troupe acl add ann read,write --topic orders`; --deny denies"),
		advised("--allow-host --deny-host", "use `troupe acl add --host ADDRESS`, with --deny to deny"),
		advised("--resource-pattern-type", "names are literal, or prefixes with --prefix"),
	}
	newPasswordSpellings = []spelling{
		advised("-p --password --new-password",
			"other users can read arguments; use --new-password-file FILE, or set "+cli.NewPasswordVariable),
		advised("--mechanism", "the user gets credentials for both SCRAM-SHA-256 and SCRAM-SHA-512"),
	}
)

// CommandSpellings has the spellings of each command, by its path.
var CommandSpellings = map[string][]spelling{
	"": {
		switchFor("version=true", "-V"),
		advised("-C -P -G -L -Q -b -t", "kcat's modes are commands: `troupe consume` (-C, -G), `troupe produce` (-P), "+
			"`troupe topic list` and `troupe topic describe` (-L, -Q)"),
	},
	"produce": produceSpellings,
	"consume": consumeSpellings,

	"topic": actionAdvice("--create --list --describe --alter --delete --topic", "topic list"),
	"topic create": {
		topicArgument,
		sameAs("set", "-c --config --topic-config"),
		sameAs("replication-factor", "--replicas"),
		switchFor("validate-only=true", "-d --dry --dry-run"),
		advised("--replica-assignment", "create the topic, and then place its replicas with `troupe cluster move`"),
	},
	"topic list": {switchFor("internal=true", "-i"), switchFor("internal=false", "--exclude-internal"), regexAdvice, describeAdvice,
		unhealthyAdvice},
	"topic describe": {topicArgument, switchFor("configs=true", "-a -c --all --print-all --print-configs"), describedAnyway, regexAdvice,
		unhealthyAdvice},
	"topic delete": {topicArgument, regexAdvice},
	"topic alter": {
		topicArgument,
		sameAs("set", "-s --config"),
		translated("-d --delete --delete-config", func(keys string) (flags []string, _ error) {
			for _, key := range input.Split(keys, ",") {
				flags = append(flags, "unset="+key)
			}
			return flags, nil
		}),
		advised("--add-config --append --subtract", "use --set KEY=VALUE with the whole value, once for each config"),
		advised("--entity-type --entity-name", "the topic is the argument, as in `troupe topic alter orders --set retention.ms=7d`"),
	},
	"topic restore": {sameAs("replication-factor", "-r --replicas")},

	"group": append(actionAdvice("--list --describe --delete --reset-offsets --group", "group describe billing"),
		advised("--delete-offsets", cli.DeleteOffsetsAdvice)),
	"group list": {sameAs("state", "-s --states")},
	"group describe": {
		groupArgument, implied("--offsets --members"),
		advised("--all-groups", "leave it out: without names, all groups are described"),
		advised("-s --print-summary --state -t --print-lag-per-topic -c --print-commits -v --verbose",
			"leave it out: the state, the members and the offsets are always shown; `troupe group list` has one line for each group"),
	},
	"group delete": {groupArgument, advised("--topic --delete-offsets", cli.DeleteOffsetsAdvice)},
	"group why":    {groupArgument},
	"group reset": {
		groupArgument,
		sameAs("topic", "--topics"),
		switchFor("to=start", "--to-earliest"),
		switchFor("to=end", "--to-latest"),
		sameAs("to", "--to-offset"),
		sameAs("by", "--shift-by"),
		switchFor("execute=false", "--dry-run"),
		advised("--to-datetime --by-duration",
			"use --to with a time and its zone, as in 2006-01-02T15:04:05Z, or a duration ago such as 15m"),
		advised("--all-topics", "leave it out: without --topic, all topics of the group are reset"),
		advised("--to-file", "use --from-file FILE"),
	},

	"perf": {
		sameAs("partitions", "-p"),
		sameAs("replication-factor", "-r --replicas"),
		advised("--num-records --messages", "a measurement lasts for --duration"),
		advised("--throughput", "--rate sets the records per second of the latency measurement"),
		advised("-t --topic", "perf creates and deletes a topic of its own; --topic-prefix sets the beginning of its name"),
	},

	"txn describe": {txnArgument},
	"txn abort":    {txnArgument},
	"txn why":      {txnArgument},

	"acl":           actionAdvice("--add --list --remove", "acl add ann read --topic orders"),
	"acl add":       aclSpellings,
	"acl list":      aclSpellings,
	"acl remove":    aclSpellings,
	"user add":      newPasswordSpellings,
	"user password": newPasswordSpellings,
}

var (
	describeAdvice  = advised("-d --detailed", "`troupe topic describe TOPIC` shows the partitions")
	unhealthyAdvice = advised("--under-replicated-partitions --unavailable-partitions --under-min-isr-partitions --at-min-isr-partitions",
		"`troupe cluster status` reports under-replicated partitions, and `troupe topic describe TOPIC` shows each leader and ISR")
	describedAnyway = implied("-p -s --print-partitions --print-summary")
)
