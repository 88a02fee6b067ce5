package configs

import (
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/msg"
)

// listenerPrefix is the prefix of configs for a single listener: listener.name.NAME.KEY, or
// listener.name.NAME.MECHANISM.KEY for a single SASL mechanism (KIP-103, KIP-255).
const listenerPrefix = "listener.name."

// listenerKeys can be set for a single listener, in addition to the per-node configs for TLS, SASL and principals.
var listenerKeys = []string{
	"connections.max.reauth.ms", "max.connection.creation.rate", "max.connections", "num.network.threads",
	"sasl.server.max.receive.size", "ssl.principal.mapping.rules",
}

// mechanismKeys can be set for a single SASL mechanism of a listener.
var mechanismKeys = []string{
	"connections.max.reauth.ms", "sasl.jaas.config", "sasl.login.callback.handler.class", "sasl.login.class",
	"sasl.server.callback.handler.class",
}

const sameOnAllListeners = "Accepted; has no effect here: the node's setting applies to all of its listeners."

// listenerKey returns the key for a config of a single listener. Type, default and rules come from the config for all
// listeners.
func listenerKey(name string) (*Key, bool) {
	rest, ok := strings.CutPrefix(name, listenerPrefix)
	if !ok {
		return nil, false
	}
	listener, base, _ := strings.Cut(rest, ".")
	mechanism, mechanismBase, _ := strings.Cut(base, ".")
	if listener == "" {
		return nil, false
	}
	if k, ok := byName[msg.BrokerResource][base]; ok && ofListener(k) {
		return k.forListener(name), true
	}
	if k, ok := byName[msg.BrokerResource][mechanismBase]; ok && strings.EqualFold(mechanism, "oauthbearer") && ofOAuth(k) {
		return k.forListener(name), true
	}
	if mechanism != "" && slices.Contains(mechanismKeys, mechanismBase) {
		return byName[msg.BrokerResource][mechanismBase].forListener(name), true
	}
	return nil, false
}

// ofListener reports whether a config can be set for a single listener.
func ofListener(k *Key) bool {
	if slices.Contains(listenerKeys, k.Name) || ofOAuth(k) {
		return true
	}
	about := strings.HasPrefix(k.Name, "ssl.") || strings.HasPrefix(k.Name, "sasl.") || strings.HasPrefix(k.Name, "principal.")
	return k.PerNode && about
}

func ofOAuth(k *Key) bool {
	return strings.HasPrefix(k.Name, "sasl.oauthbearer.") || strings.HasPrefix(k.Name, "sasl.login.")
}

// forListener returns the key with a listener's name. As in Kafka, all of them are read-only.
func (k *Key) forListener(name string) *Key {
	one := *k
	one.Name, one.base, one.Default = name, k.Name, nil
	one.ReadOnly, one.PerNode = true, true
	if !strings.HasPrefix(k.Name, "ssl.") && !strings.HasPrefix(k.Name, "sasl.") && k.Name != "connections.max.reauth.ms" ||
		k.Name == "ssl.principal.mapping.rules" {
		one.Effect = sameOnAllListeners
	}
	return &one
}
