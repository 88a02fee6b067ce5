package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
)

// BrokerDifference is a broker config with another value in force here than in the source.
type BrokerDifference struct {
	Config string `json:"config"`
	Source string `json:"source"`
	Here   string `json:"here"`
	// Hidden is set if the source only tells that the config is set. Kafka does that for those of its authorizer, too.
	Hidden bool `json:"hidden,omitempty"`
	// Unsupported is set if the config has no effect here.
	Unsupported bool `json:"unsupported,omitempty"`
}

// String describes the difference for people.
func (d BrokerDifference) String() string {
	source, here := cmp.Or(d.Source, "not set"), cmp.Or(d.Here, "not set")
	switch {
	case d.Unsupported:
		return fmt.Sprintf("broker config %s is %s in the source, and has no effect here", d.Config, cmp.Or(d.Source, "set"))
	case d.Hidden:
		return fmt.Sprintf("broker config %s is set in the source, which hides the value, and %s here", d.Config, here)
	}
	return fmt.Sprintf("broker config %s is %s in the source, and %s here", d.Config, source, here)
}

// ownConfigs describe a cluster's machines, or tune work that no application sees. They differ between any two clusters.
var ownConfigs = []string{"*listeners", "listener.security.protocol.map", "broker.*", "node.id", "log.dirs", "config.providers",
	"ssl.keystore.*", "ssl.truststore.*", "offsets.topic.*", "transaction.state.log.*", "*.check.interval.*", "*.cleanup.interval.ms",
	"*.io.max.bytes.per.second", "*.throttled.rate", "log.cleaner.threads", "log.cleaner.backoff.ms", "log.cleaner.dedupe.buffer.size",
	"log.scrubber.*", "balancer.*", "auto.leader.rebalance.enable", "default.leader.racks", "link.*", "metrics.*"}

// missedConfigs have no effect here, and applications may depend on them.
var missedConfigs = []string{"*.policy.class.name", "principal.builder.class", "client.quota.callback.class",
	"sasl.server.callback.handler.class", "max.connections.per.ip.overrides", "transaction.two.phase.commit.enable",
	"unclean.leader.election.enable"}

const allowEveryone, superUsers = "allow.everyone.if.no.acl.found", "super.users"

func isAmong(patterns []string, name string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool { ok, _ := path.Match(pattern, name); return ok })
}

// CompareBrokers returns the broker configs that differ between a node of each cluster, and that applications can notice.
func (i *Importer) CompareBrokers(ctx context.Context) ([]BrokerDifference, error) {
	ctx, cancel := context.WithTimeout(ctx, i.Timeout)
	defer cancel()
	source, sourceErr := describeBroker(ctx, i.from, i.source)
	here, hereErr := describeBroker(ctx, i.to, i.target)
	if err := cmp.Or(sourceErr, hereErr); err != nil {
		return nil, fmt.Errorf("broker configs are not compared: %w", err)
	}
	return compareBrokers(source, here), nil
}

// describeBroker returns the configs of the first node that tells them.
func describeBroker(ctx context.Context, c *cluster, admin *kadm.Client) ([]kadm.Config, error) {
	nodes, failed := admin.ListBrokers(ctx)
	for _, id := range nodes.NodeIDs() {
		described, err := admin.DescribeBrokerConfigs(ctx, id)
		if err == nil && len(described) > 0 {
			err = described[0].Err
			if err == nil {
				return described[0].Configs, nil
			}
		}
		failed = err
		if isDenial(c.explain(err, "")) {
			break
		}
	}
	return nil, c.explain(cmp.Or(failed, errors.New("no node describes itself")), "DescribeConfigs on the cluster")
}

// brokerValues are the values in force at a node, in a form that is equal if their effect is.
type brokerValues struct {
	values map[string]string
	// hidden are set to an unknown value, and dynamic were set for all nodes at run time.
	hidden, dynamic map[string]bool
}

func valuesOf(described []kadm.Config) brokerValues {
	b := brokerValues{map[string]string{allowEveryone: "false"}, map[string]bool{}, map[string]bool{}}
	for _, c := range described {
		b.values[c.Key] = c.MaybeValue()
		b.hidden[c.Key] = c.Sensitive && c.Source != kmsg.ConfigSourceDefaultConfig
		b.dynamic[c.Key] = c.Source == kmsg.ConfigSourceDynamicDefaultBrokerConfig
	}
	b.values["authorizer.mode"] = string(auth.ModeIn(b.values))
	delete(b.values, "authorizer.class.name")
	for _, stem := range []string{"log.retention.", "log.roll."} {
		b.toMillis(stem+"minutes", stem+"ms", time.Minute)
		b.toMillis(stem+"hours", stem+"ms", time.Hour)
	}
	return b
}

// toMillis replaces a config with the one that overrides it.
func (b brokerValues) toMillis(from, to string, unit time.Duration) {
	if n, err := strconv.ParseInt(b.values[from], 10, 32); err == nil && b.values[to] == "" {
		b.values[to] = strconv.FormatInt(max(n*unit.Milliseconds(), -1), 10)
	}
	delete(b.values, from)
}

// valueOf returns the value of a config, which may be that of one listener.
func (b brokerValues) valueOf(name string, k *configs.Key) string {
	for _, name := range []string{name, k.Name} {
		if value, described := b.values[name]; described {
			return value
		}
	}
	return defaultOf(k)
}

func defaultOf(k *configs.Key) string {
	if k.Default == nil {
		return ""
	}
	return *k.Default
}

// keyOf returns the key of a config without the prefix of a listener and a mechanism, or nil.
func keyOf(name string) *configs.Key {
	name, ofListener := strings.CutPrefix(name, "listener.name.")
	for more := true; more; more = ofListener && name != "" {
		if ofListener {
			_, name, _ = strings.Cut(name, ".")
		}
		if k, known := configs.Lookup(msg.BrokerResource, name); known {
			return k
		}
	}
	return nil
}

func compareBrokers(from, to []kadm.Config) (all []BrokerDifference) {
	source, here := valuesOf(from), valuesOf(to)
	for _, name := range sortedKeys(source.values) {
		k := keyOf(name)
		if k == nil || k.Sensitive || isAmong(ownConfigs, k.Name) && !source.dynamic[name] {
			continue
		}
		d := BrokerDifference{Config: name, Source: k.Redact(source.values[name]), Here: k.Redact(here.valueOf(name, k)),
			Hidden: source.hidden[name], Unsupported: k.HasNoEffect()}
		if d.matters(k) {
			all = append(all, d)
		}
	}
	return all
}

func (d BrokerDifference) matters(k *configs.Key) bool {
	switch {
	case k.Name == configs.MinSchemaID: // a lower one would reuse the ids of schemas that the source has lost
		source, _ := strconv.Atoi(d.Source)
		here, _ := strconv.Atoi(d.Here)
		return source > here
	case d.Unsupported:
		return isAmong(missedConfigs, k.Name) && (d.Hidden || d.Source != "" && d.Source != defaultOf(k))
	case d.Hidden: // an operator who has set it here has looked it up, but every secured cluster has super users
		return d.Here == defaultOf(k) || k.Name == superUsers
	case k.Name == superUsers:
		return !includes(d.Here, d.Source, ";")
	case k.Name == "sasl.enabled.mechanisms": // Kafka's default enables all that a node here supports
		enabled := d.Here
		if enabled == defaultOf(k) {
			enabled = "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER"
		}
		return d.Source != defaultOf(k) && !includes(enabled, d.Source, ",")
	case k.Type == configs.List:
		return !includes(d.Here, d.Source, ",") || !includes(d.Source, d.Here, ",")
	case k.Type == configs.Boolean:
		return !strings.EqualFold(d.Source, d.Here)
	}
	return d.Source != d.Here
}

// includes reports whether a list has all elements of another one.
func includes(list, other, separator string) bool {
	has := map[string]bool{"": true}
	for element := range strings.SplitSeq(list, separator) {
		has[strings.TrimSpace(element)] = true
	}
	return !slices.ContainsFunc(strings.Split(other, separator), func(element string) bool { return !has[strings.TrimSpace(element)] })
}
